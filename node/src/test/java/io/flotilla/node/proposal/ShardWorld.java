package io.flotilla.node.proposal;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.metadata.MetadataDriver;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.MetadataGroup.Outcome;
import io.flotilla.node.metadata.ShardFeeder;
import io.flotilla.node.proposal.RaftModel.Member;
import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.metadata.Endpoint;
import io.flotilla.proto.metadata.FormCluster;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.SlotRange;
import io.flotilla.statemachine.apply.ShardMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A shard of three to five whole replicas over the model of Raft, with many pipelining connections
 * on every one of them, beside the metadata group that forms the cluster and feeds the shard, under
 * lost messages, cuts, elections, changes of voters and clocks that are skewed and jump.
 *
 * <p>Everything that happens is drawn from a {@link Tape}: the same tape is the same world.
 */
final class ShardWorld {
  private static final GroupId METADATA = new GroupId(new UUID(0, 8));

  /** So many, and all must have come to its end; usually it has after some thousand. */
  private static final int CALM_STEPS_MAX = 60_000;

  /** In calm, what only waits for its deadline does not take thousands of steps to reach it. */
  private static final int CALM_TEMPO_NANOS = 80_000;

  /** The metadata's chores look at seconds, a run is milliseconds long. */
  private static final int CHORES_TEMPO = 1_000;

  private static final byte[] KEY = bytes("k");
  static final CommandTable TABLE = new CommandTable(Families.ALL);
  private static final Command APPEND = requireNonNull(TABLE.find(argv("APPEND", "k", "v")));
  private static final Command SET = requireNonNull(TABLE.find(argv("SET", "k", "v")));
  static final Command GET = requireNonNull(TABLE.find(argv("GET", "k")));

  /** A read that counts as costly, so that a batch may have it in the log. */
  private static final byte[][] READ_ALL = argv("GETRANGE", "k", "0", "-1");

  private static final Command GETRANGE = requireNonNull(TABLE.find(READ_ALL));

  final Tape random;
  final Sabotage sabotage;
  final RaftModel model;
  final RaftModel metadata;
  final FormationPlan plan;
  final List<Asking> asked = new ArrayList<>();
  final int jumps;
  final Map<NodeId, Node> nodes = new HashMap<>();
  final List<Node> order = new ArrayList<>();
  final List<Sent> sent = new ArrayList<>();
  final List<String> told = new ArrayList<>();
  final int tempoNanos;
  final EntryBudgets budgets;
  long nanos = 1_000_000_000;
  int tokens;
  int clocksSet;
  boolean sending = true;

  ShardWorld(Tape tape, Sabotage sabotage) {
    this.random = tape;
    this.sabotage = sabotage;
    this.jumps = random.nextInt(3) == 0 ? 1 + random.nextInt(10) : 0;
    this.tempoNanos = 5_000 << random.nextInt(5);
    int size = 3 + random.nextInt(2) * random.nextInt(3);
    this.model = new RaftModel(RaftModel.GROUP, size, 3, random, null);
    this.metadata = new RaftModel(METADATA, size, 3, random, model);
    this.plan = plan(model, 1 + random.nextInt(FeatureLevel.NEWEST));
    this.budgets = random.nextInt(4) == 0 ? EntryBudgets.UNLIMITED : tinyBudgets(random);
    ProposalSettings settings =
        new ProposalSettings(
            1 + random.nextInt(4),
            random.nextInt(3) * 100_000L,
            1 + random.nextInt(40),
            2000,
            100_000,
            3000,
            1000,
            random.nextInt(4) == 0 ? 6000 : 1_000_000,
            12_000_000,
            8_000_000,
            random.nextInt(2) * 100_000L,
            4_000_000,
            600_000,
            9_000_000,
            3_000_000,
            10);
    for (int i = 0; i < size; i++) {
      Node node = new Node(this, model.members.get(i), metadata.members.get(i), settings);
      nodes.put(node.member.id, node);
      order.add(node);
    }
  }

  /** Budgets that a few commands use up. */
  private static EntryBudgets tinyBudgets(Random random) {
    return EntryBudgets.fixed(
        new EntryBudget(1 << 20, 1 << 20, 64 << random.nextInt(8), 50L * random.nextInt(8)));
  }

  void step() {
    random.step();
    nanos += random.nextInt(sending ? tempoNanos : CALM_TEMPO_NANOS);
    model.step();
    if (!sending || random.nextInt(3) == 0) {
      metadata.step();
    }
    Node node = order.get(random.nextInt(order.size()));
    switch (random.nextInt(8)) {
      case 0, 1, 2 -> node.pass();
      case 3, 4 -> node.loop.pass();
      case 5 -> node.chores();
      default -> {}
    }
    if (sending && random.nextInt(1000) >= 1000 - jumps) {
      node.skewMillis = random.nextInt(4_000_000) - 2_000_000L;
      clocksSet++;
      model.trace.accept(
          RaftModel.brief(node.member.id) + "'s clock is set to " + node.skewMillis + " ms");
    }
  }

  void calm(boolean isCalm) {
    random.calm(isCalm);
    model.calm(isCalm);
    metadata.calm(isCalm);
    sending = !isCalm;
  }

  /** In one line, how much happened. */
  String size() {
    return "%d draws in %d pieces, %d steps, %d elections, %d cuts, %d messages lost, %d doubled, %d late, %d changes of voters, %d clocks set, %d requests"
        .formatted(
            random.size(),
            random.drawn().length,
            model.steps + metadata.steps,
            model.elections + metadata.elections,
            model.cutsMade,
            model.lost + metadata.lost,
            model.doubled + metadata.doubled,
            model.delayed + metadata.delayed,
            model.configurationsMade + metadata.configurationsMade,
            clocksSet,
            sent.size());
  }

  /** Lets all that is under way come to its end, with a leader of each group where none is left. */
  void settle() {
    for (int i = 0; i < CALM_STEPS_MAX && (i % 8 != 0 || !isQuiet()); i++) {
      if (i % 500 == 0) {
        model.standIfNobodyLeads();
        metadata.standIfNobodyLeads();
      }
      step();
    }
  }

  boolean isQuiet() {
    if (!isAllApplied()) {
      return false;
    }
    for (Node node : order) {
      for (Connection c : node.connections) {
        if (c.open > 0) {
          return false;
        }
      }
      MetadataState state = node.metadata.state();
      if (state.getClusterId().isEmpty()
          || !node.serves()
          || node.look(ShardMachine::settingsVersion) < state.getSettingsVersion()) {
        return false;
      }
    }
    // A look lets the loop do what waits there, which may have proposed something.
    return isAllApplied();
  }

  private boolean isAllApplied() {
    for (Node node : order) {
      if (!node.member.hasAppliedAll(model.committedSize())
          || !node.metadataMember.hasAppliedAll(metadata.committedSize())) {
        return false;
      }
    }
    return true;
  }

  /** One shard on the first three nodes, which owns all slots. */
  private static FormationPlan plan(RaftModel model, int featureLevel) {
    FormCluster.Builder cluster =
        FormCluster.newBuilder()
            .setClusterId("c".repeat(40))
            .setFeatureLevel(featureLevel)
            .setHashKey0(1)
            .setHashKey1(2);
    Shard.Builder shard =
        Shard.newBuilder().setId("5".repeat(40)).setGroupId(model.group.toString());
    for (Member member : model.members) {
      String id = member.id.hex();
      Endpoint endpoint = Endpoint.newBuilder().setHost("127.0.0.1").setPort(1).build();
      cluster.addNodes(
          io.flotilla.proto.metadata.Node.newBuilder()
              .setId(id)
              .setName(RaftModel.brief(member.id))
              .setClient(endpoint)
              .setRaft(endpoint)
              .setPeer(endpoint)
              .setAdmin(endpoint)
              .setHttp(endpoint)
              .setFeatureLevel(featureLevel)
              .setMetadataVoter(shard.getReplicasCount() < 3));
      if (shard.getReplicasCount() < 3) {
        shard.addReplicas(id);
      }
    }
    shard.setPreferredLeader(shard.getReplicas(0));
    return FormationPlan.newBuilder()
        .setMetadataGroupId(METADATA.toString())
        .setCluster(
            cluster
                .addShards(shard)
                .addSlots(
                    OwnedSlots.newBuilder()
                        .setRange(SlotRange.newBuilder().setFirst(0).setLast(16_383))))
        .build();
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.ISO_8859_1);
  }

  static byte[][] argv(String... words) {
    byte[][] argv = new byte[words.length][];
    for (int i = 0; i < words.length; i++) {
      argv[i] = bytes(words[i]);
    }
    return argv;
  }

  /** A setting that somebody wanted to change, and what came of it. */
  static final class Asking {
    final MetadataEntry entry;
    @Nullable Outcome outcome;

    Asking(MetadataEntry entry) {
      this.entry = entry;
    }
  }

  /** A machine that leaves out an entry now and then, as no replica may. */
  private record Forgetful(ReplicatedMachine machine, int every) implements ReplicatedMachine {
    @Override
    public void apply(long term, long index, ByteBuffer entry, @Nullable Proposal own) {
      if (index % every == 0) {
        machine.pass(term, index);
      } else {
        machine.apply(term, index, entry, own);
      }
    }

    @Override
    public void pass(long term, long index) {
      machine.pass(term, index);
    }

    @Override
    public void leaderChanged(ShardLog.@Nullable LeaderHint leader, boolean selfIsLeader) {
      machine.leaderChanged(leader, selfIsLeader);
    }

    @Override
    public SnapshotCut beginSnapshot() {
      return machine.beginSnapshot();
    }

    @Override
    public void restore(LogPosition position, InputStream snapshot) throws IOException {
      machine.restore(position, snapshot);
    }
  }

  /** A node: the real parts, over loops without threads and a log that is the model's. */
  static final class Node implements ConfirmationPeers, RaftModel.Driven {
    final ShardWorld world;
    final Member member;
    final ManualLoop home;
    final ManualLoop second;
    final ManualShardLoop loop;
    final LocalShards shards;
    final ShardReplica shard;
    final List<Connection> connections = new ArrayList<>();
    final MetadataGroup metadata;
    final Member metadataMember;
    final ManualShardLoop metadataLoop;
    final MetadataDriver driver;
    final ShardFeeder feeder;
    long skewMillis;
    private boolean serves;
    private long fedTerm;

    Node(ShardWorld world, Member member, Member metadataMember, ProposalSettings settings) {
      this.world = world;
      this.member = member;
      this.metadataMember = metadataMember;
      this.metadataLoop = new ManualShardLoop(() -> world.random.nextBoolean());
      LeaderHints hints = new LeaderHints();
      this.metadata =
          new MetadataGroup(
              metadataMember, new ClusterViews(), hints, (checkId, index, digest) -> {});
      metadataMember.driven = new Metadata();
      this.driver = new MetadataDriver(metadata, hints, node -> true, world.plan);
      this.feeder = new ShardFeeder(metadata);
      this.home = new ManualLoop(() -> world.nanos);
      this.second = new ManualLoop(() -> world.nanos);
      this.loop = new ManualShardLoop(() -> world.random.nextBoolean());
      this.skewMillis = world.random.nextInt(1000);
      this.shards =
          new LocalShards(
              member.id,
              77,
              home,
              this,
              settings,
              new Clocks(
                  () -> world.nanos,
                  () -> 1_700_000_000_000L + skewMillis + world.nanos / 1_000_000));
      shards.limitBy(world.budgets);
      member.driven = this;
      this.shard = shards.open(member, loop, TABLE, (group, check) -> {});
      shards.start();
      int count = 1 + world.random.nextInt(3);
      for (int i = 0; i < count; i++) {
        connections.add(new Connection(this, i % 2 == 0 ? home : second));
      }
    }

    void pass() {
      member.busy = true;
      home.pass();
      second.pass();
      member.busy = false;
      for (Connection c : connections) {
        if (world.random.nextInt(3) == 0) {
          c.loop.now(c::sendSome);
        }
      }
      member.busy = true;
      home.pass();
      second.pass();
      member.busy = false;
    }

    private final class Metadata implements RaftModel.Driven {
      private final ReplicatedMachine machine =
          world.sabotage == Sabotage.A_METADATA_REPLICA_LEAVES_OUT_AN_ENTRY && isLast()
              ? new Forgetful(metadata, 3)
              : metadata;

      @Override
      public ReplicatedMachine machine() {
        return machine;
      }

      @Override
      public void onLoop(Runnable task) {
        metadataLoop.execute(task);
      }

      @Override
      public void onLoopNow(Runnable task) {
        metadataLoop.runNow(task);
      }
    }

    private boolean isLast() {
      return member.equals(world.model.members.getLast());
    }

    /** What a node does every so often: the metadata's leader drives, a shard's leader feeds. */
    void chores() {
      metadataLoop.pass();
      driver.tick(world.nanos * CHORES_TEMPO);
      ShardLog.LeaderHint leader = member.leader();
      long term = leader == null ? -1 : leader.term();
      if (world.sabotage != Sabotage.THE_FEEDER_LOOKS_ONCE_A_TERM || fedTerm < term) {
        feeder.tick(shards.shards(), world.nanos * CHORES_TEMPO);
        fedTerm = shard.isLeading() ? term : fedTerm;
      }
      if (world.sending && metadataMember.isLeaderReady() && world.random.nextInt(8) == 7) {
        Asking asking =
            new Asking(
                MetadataEntry.newBuilder()
                    .setPutSetting(
                        PutSetting.newBuilder()
                            .setName("set-max-intset-entries")
                            .setValue(Integer.toString(world.tokens++)))
                    .build());
        world.asked.add(asking);
        metadata.propose(asking.entry, outcome -> asking.outcome = outcome);
      }
    }

    /** Whether the shard has been given its slots here, which it keeps. */
    boolean serves() {
      serves = serves || (look(ShardMachine::hasBegun) && !look(ShardMachine::owned).isEmpty());
      return serves;
    }

    /** What a look at the shard's machine shows, when all that waits on its loop has been done. */
    <T> T look(ShardReplica.Look<T> look) {
      CompletableFuture<T> seen = shard.onLoop(look);
      loop.pass();
      return seen.join();
    }

    @Override
    public void confirm(NodeId to, Confirm question) {
      if (world.sabotage == Sabotage.EVERY_VOTER_SAYS_YES) {
        Confirmed yes = new Confirmed(question.incarnation(), question.round(), question.groups());
        home.execute(() -> shards.onConfirmed(to, yes));
        return;
      }
      Node peer = requireNonNull(world.nodes.get(to));
      world.model.post(
          member.id,
          to,
          () -> {
            Confirmed answer = peer.shards.onConfirm(question);
            world.model.post(
                to, member.id, () -> home.execute(() -> shards.onConfirmed(to, answer)));
          });
    }

    @Override
    public void askIndex(NodeId to, ReadIndexRequest question) {
      Node peer = requireNonNull(world.nodes.get(to));
      world.model.post(
          member.id,
          to,
          () ->
              peer.home.execute(() ->
                  peer.shards.onIndexAsked(
                      question,
                      answer ->
                          world.model.post(
                              to,
                              member.id,
                              () -> home.execute(() -> shards.onIndexAnswered(answer))))));
    }

    @Override
    public void flush() {}

    @Override
    public ReplicatedMachine machine() {
      return world.sabotage == Sabotage.A_REPLICA_LEAVES_OUT_AN_ENTRY && isLast()
          ? new Forgetful(shard, 7)
          : shard;
    }

    @Override
    public void onLoop(Runnable task) {
      loop.execute(task);
    }

    @Override
    public void onLoopNow(Runnable task) {
      loop.runNow(task);
    }
  }

  /** A pipelining client and its session in one. */
  static final class Connection implements ConnectionListener {
    final Node node;
    final ManualLoop loop;
    final Strand strand;
    final Strand readStrand;
    final List<Sent> sent = new ArrayList<>();

    /**
     * Who writes to a leader that is cut off waits for it, and does not see what it tells others.
     */
    private final boolean onlyReads;

    int suspensions;
    private boolean mayRead = true;
    private int open;
    private int completedSinceSettled;

    Connection(Node node, ManualLoop loop) {
      this.node = node;
      this.loop = loop;
      this.onlyReads = node.world.random.nextInt(3) == 2;
      this.strand = node.shard.strand(loop, this);
      this.readStrand =
          node.world.sabotage == Sabotage.READS_DO_NOT_RIDE
              ? node.shard.strand(loop, this)
              : strand;
    }

    void sendSome() {
      Random random = node.world.random;
      // Where nobody leads most is refused at once, which is soon tried enough.
      boolean sends = node.world.sending && (node.member.leads() || random.nextInt(4) == 0);
      int count = sends ? random.nextInt(6) : 0;
      for (int i = 0; i < count && mayRead && open < 12; i++) {
        Request.Kind kind =
            switch (random.nextInt(onlyReads ? 5 : 9)) {
              case 0, 1, 2 -> Request.Kind.READ;
              case 3 -> Request.Kind.REPLICA_READ;
              case 4 -> Request.Kind.STALE_READ;
              default -> Request.Kind.WRITE;
            };
        Sent request = next(kind, random.nextInt(6) == 0);
        sent.add(request);
        node.world.sent.add(request);
        open++;
        mayRead = (request.isWrite() ? strand : readStrand).submit(request);
      }
    }

    private Sent next(Request.Kind kind, boolean transaction) {
      if (node.world.random.nextInt(4) == 0) {
        String value = "v" + node.world.tokens++;
        String ttl = String.valueOf(1 + node.world.random.nextInt(20));
        return kind == Request.Kind.WRITE
            ? new Sent(this, kind, SET, argv("SET", "t", value, "PX", ttl), "").ofPassing(value)
            : new Sent(this, kind, GET, argv("GET", "t"), "").ofPassing(null);
      }
      if (kind != Request.Kind.WRITE) {
        return node.world.random.nextInt(3) == 2
            ? new Sent(this, kind, GETRANGE, READ_ALL, "")
            : new Sent(this, kind, GET, argv("GET", "k"), "");
      }
      String token = node.world.tokens++ + ";";
      byte[][] append = {bytes("APPEND"), KEY, bytes(token)};
      return transaction
          ? new Sent(
              this, new Item.Transaction(List.of(), List.of(append, argv("GET", "k"))), token)
          : new Sent(this, Request.Kind.WRITE, APPEND, append, token);
    }

    void completed() {
      open--;
      completedSinceSettled++;
    }

    @Override
    public void settled() {
      if (!loop.isOnLoop()) {
        throw new AssertionError("settled off the loop");
      }
      if (completedSinceSettled == 0) {
        throw new AssertionError("settled without a completion");
      }
      completedSinceSettled = 0;
    }

    @Override
    public void relieved() {
      mayRead = true;
    }

    @Override
    public void whenDrained(Runnable task) {
      suspensions++;
      loop.schedule(task, node.world.random.nextInt(4) * 300_000L);
    }
  }

  /** A request, and what became of it. */
  static final class Sent extends Request {
    final Connection by;
    final String token;
    final Kind asked;
    final long askedAt;
    long answeredAt = -1;

    /** Whether it is of the key whose values pass away, and the value that it sets there. */
    boolean passing;

    @Nullable String value;
    @Nullable Reply reply;
    @Nullable Failure failure;

    Sent(Connection by, Kind kind, Command command, byte[][] argv, String token) {
      super(kind, command, argv);
      this.by = by;
      this.asked = kind;
      this.token = token;
      this.askedAt = by.node.world.model.steps;
    }

    Sent(Connection by, Item.Transaction transaction, String token) {
      super(transaction);
      this.by = by;
      this.asked = Kind.WRITE;
      this.token = token;
      this.askedAt = by.node.world.model.steps;
    }

    Sent ofPassing(@Nullable String set) {
      passing = true;
      value = set;
      return this;
    }

    /** Now and then the client has no room, until its loop gets to it. */
    @Override
    protected ReplyRoom room() {
      ShardWorld world = by.node.world;
      return world.sabotage == Sabotage.NONE && world.random.nextInt(8) == 7
          ? ReplyRoom.NONE
          : ReplyRoom.ANY;
    }

    @Override
    protected void answered(Reply got) {
      complete();
      reply = got;
    }

    @Override
    protected void failed(Failure why) {
      complete();
      failure =
          by.node.world.sabotage == Sabotage.UNKNOWN_IS_SAID_TO_BE_NOT_DONE
                  && why instanceof Failure.Unknown
              ? new Failure.NotLeader(null)
              : why;
    }

    private void complete() {
      if (reply != null || failure != null) {
        throw new AssertionError("completed twice: " + this);
      }
      if (!by.loop.isOnLoop()) {
        throw new AssertionError("completed off the loop: " + this);
      }
      answeredAt = by.node.world.model.steps;
      by.completed();
    }

    boolean isWrite() {
      return asked == Kind.WRITE;
    }

    boolean isLinearizableRead() {
      return asked == Kind.READ || asked == Kind.REPLICA_READ;
    }

    /** The string that a read saw, or the one after a transaction. */
    @Nullable String seen() {
      return switch (reply) {
        case Reply.Bulk bulk -> Ascii.text(bulk.bytes());
        case Reply.Nil nil -> "";
        case Reply.Array array when array.elements().getLast() instanceof Reply.Bulk bulk ->
            Ascii.text(bulk.bytes());
        case null, default -> null;
      };
    }

    /** The length after a write. */
    int lengthAfter() {
      return switch (reply) {
        case Reply.Int length -> (int) length.value();
        case Reply.Array array when array.elements().getFirst() instanceof Reply.Int length ->
            (int) length.value();
        case null, default -> -1;
      };
    }

    @Override
    public String toString() {
      return by.node.member.id.hex().substring(38)
          + " "
          + asked
          + " "
          + token
          + " ["
          + askedAt
          + ", "
          + answeredAt
          + "] "
          + (reply == null
              ? failure
              : isWrite()
                  ? "length " + lengthAfter()
                  : "length " + String.valueOf(seen()).length());
    }
  }
}
