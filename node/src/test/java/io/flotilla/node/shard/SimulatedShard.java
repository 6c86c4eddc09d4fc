package io.flotilla.node.shard;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.MetadataGroup.Outcome;
import io.flotilla.node.metadata.MetadataLeaderTasks;
import io.flotilla.node.metadata.NodeCondition;
import io.flotilla.node.metadata.ShardMetadataSync;
import io.flotilla.node.shard.RaftModel.Member;
import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.hooks.EntryBudgets;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.node.shard.readindex.ReadIndexRequest;
import io.flotilla.node.shard.readindex.ReadIndexTransport;
import io.flotilla.node.shard.readindex.TermCheckRequest;
import io.flotilla.node.shard.readindex.TermCheckResponse;
import io.flotilla.node.timing.MajorityClock;
import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Endpoint;
import io.flotilla.proto.metadata.FormCluster;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.SlotRange;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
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
 * Simulates a shard of three to five real replicas on the Raft model, each with many pipelining
 * connections, plus the metadata group that forms the cluster and syncs metadata to the shard.
 * Injects message loss, partitions, elections, voter changes, and clock skew and jumps.
 *
 * <p>Every choice is drawn from a {@link Tape}, so the same tape gives the same run.
 */
final class SimulatedShard {
  private static final GroupId METADATA = new GroupId(new UUID(0, 8));

  /** Step limit for quiescing; a few thousand steps usually suffice. */
  private static final int MAX_QUIESCE_STEPS = 60_000;

  /** Time per fault-free step, large enough that a deadline is not thousands of steps away. */
  private static final int FAULT_FREE_STEP_NANOS = 80_000;

  /**
   * Speedup for the metadata's periodic tasks, which count in seconds while a run lasts
   * milliseconds.
   */
  private static final int PERIODIC_TASK_SPEEDUP = 1_000;

  private static final long EPOCH_MILLIS = 1_700_000_000_000L;

  private static final byte[] KEY = bytes("k");
  static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final Command APPEND = requireNonNull(TABLE.find(argv("APPEND", "k", "v")));
  private static final Command SET = requireNonNull(TABLE.find(argv("SET", "k", "v")));
  static final Command GET = requireNonNull(TABLE.find(argv("GET", "k")));

  /** A read that counts as costly, so that a batch may write it to the log. */
  private static final byte[][] READ_ALL = argv("GETRANGE", "k", "0", "-1");

  private static final Command GETRANGE = requireNonNull(TABLE.find(READ_ALL));

  final Tape random;
  final SimulatedBug bug;
  final RaftModel model;
  final RaftModel metadata;
  final FormationPlan plan;
  final List<SettingChange> settingChanges = new ArrayList<>();
  final int jumps;

  /** Whether only the first nodes' clocks are wrong, and the others are exact. */
  final boolean hasWrongMinority;

  /** Whether any clock may jump, and leaders reset the shard's clock. */
  final boolean resetsClock;

  final Map<NodeId, Node> nodes = new HashMap<>();
  final List<Node> order = new ArrayList<>();
  final List<Sent> sent = new ArrayList<>();
  final List<String> traceLines = new ArrayList<>();
  final int stepNanos;
  final boolean automaticWindow;

  /** Whether many connections send few requests each, over a round trip of 3 ms. */
  final boolean distant;

  final EntryBudgets budgets;

  /** The keys that a {@link SimulatedLocker} on each node locks; empty if it does nothing. */
  List<String> lockedKeys = List.of();

  long nanos = 1_000_000_000;
  int tokens;
  int clocksSet;
  private int clockExchanges;
  boolean sending = true;

  SimulatedShard(Tape tape, SimulatedBug bug) {
    this(tape, bug, FeatureLevel.FIRST);
  }

  /** Creates a shard at a random feature level, which is at least the given one. */
  SimulatedShard(Tape tape, SimulatedBug bug, int minLevel) {
    this.random = tape;
    this.bug = bug;
    this.jumps = random.nextInt(3) == 0 ? 1 + random.nextInt(10) : 0;
    this.hasWrongMinority = jumps % 2 == 1;
    this.resetsClock = jumps > 0 && !hasWrongMinority;
    int window = random.nextInt(5);
    this.automaticWindow = window == ProposalSettings.AUTOMATIC;
    this.distant = automaticWindow && minLevel == FeatureLevel.FIRST;
    // An automatic window opens only if entries take longer than the network delay.
    this.stepNanos = distant ? 20_000 : automaticWindow ? 100_000 : 5_000 << random.nextInt(5);
    int size = 3 + random.nextInt(2) * random.nextInt(3);
    this.model = new RaftModel(RaftModel.GROUP, size, 3, random, null);
    this.metadata = new RaftModel(METADATA, size, 3, random, model);
    // Another bound would change the runs of the recorded seeds.
    int level = Math.max(minLevel, 1 + random.nextInt(FeatureLevel.CROSS_SHARD_TRANSACTIONS));
    this.plan = plan(model, automaticWindow || resetsClock ? FeatureLevel.NEWEST : level);
    if (minLevel == FeatureLevel.FIRST
        && plan.getCluster().getFeatureLevel() >= FeatureLevel.CROSS_SHARD_TRANSACTIONS
        && random.nextInt(3) == 2) {
      lockedKeys = List.of("k", "t");
    }
    this.budgets =
        random.nextInt(4) == 0 ? EntryBudgets.UNLIMITED : tinyBudgets(random, distant ? 64 : 1);
    ProposalSettings settings =
        new ProposalSettings(
            window,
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
    if (jumps > 0 && bug != SimulatedBug.LEADER_USES_OWN_CLOCK) {
      order.forEach(Node::joinMajorityClock);
    }
    for (int i = 0; resetsClock && i < size * size; i++) {
      exchangeClocks(); // Otherwise an early jump could leave an even number of nodes tied forever.
    }
    if (hasWrongMinority) {
      order.forEach(node -> node.skewMillis = 0);
      order.stream().filter(this::mayJump).forEach(this::jump);
    }
  }

  long trueMillis() {
    return EPOCH_MILLIS + nanos / 1_000_000;
  }

  private boolean mayJump(Node node) {
    return !hasWrongMinority || order.indexOf(node) < (order.size() - 1) / 2;
  }

  private void jump(Node node) {
    long millis = random.nextInt(4_000_000) - 2_000_000L;
    node.skewMillis = millis + (millis < 0 ? -2 : 2) * MajorityClock.SKEW_ALARM_MILLIS;
    clocksSet++;
    model.trace.accept(
        RaftModel.brief(node.member.id) + "'s clock is set to " + node.skewMillis + " ms");
  }

  /** One node reads the clock of another, and every pair gets its turn. */
  private void exchangeClocks() {
    Node from = order.get(clockExchanges % order.size());
    // The right clocks come first: a minority that has heard only itself would lead no shard.
    Node to = order.reversed().get(clockExchanges++ / order.size() % order.size());
    from.shards.majority.record(to.member.id, nanos, to.shards.majority.read());
  }

  /** Budgets that a few commands use up, times a scale that lets some chains complete. */
  private static EntryBudgets tinyBudgets(Random random, long scale) {
    return EntryBudgets.fixed(
        new EntryBudget(
            1 << 21, 1 << 20, scale * (64 << random.nextInt(8)), scale * 50 * random.nextInt(8)));
  }

  void step() {
    random.step();
    nanos += random.nextInt(sending ? stepNanos : FAULT_FREE_STEP_NANOS);
    model.step();
    if (!sending || random.nextInt(3) == 0) {
      metadata.step();
    }
    Node node = order.get(random.nextInt(order.size()));
    switch (random.nextInt(8)) {
      case 0, 1, 2 -> node.pass();
      case 3, 4 -> node.loop.pass();
      case 5 -> node.runPeriodicTasks();
      default -> {}
    }
    if (jumps > 0) {
      exchangeClocks();
    }
    if (sending && random.nextInt(1000) >= 1000 - jumps && mayJump(node)) {
      jump(node);
    }
    if (sending && resetsClock && node.member.leads() && random.nextInt(30) == 29) {
      var unused = node.shard.resetClock();
    }
  }

  void faultFree(boolean enabled) {
    random.faultFree(enabled);
    model.faultFree(enabled);
    metadata.faultFree(enabled);
    sending = !enabled;
    model.roundTripSteps = distant && sending ? 300 : 0;
  }

  /** One-line summary of the run's size. */
  String size() {
    return ("%d draws in %d segments, %d steps, %d elections, %d partitions, %d messages"
            + " lost, %d duplicated, %d delayed, %d voter changes, %d clock jumps, %d"
            + " requests")
        .formatted(
            random.size(),
            random.drawn().length,
            model.steps + metadata.steps,
            model.elections + metadata.elections,
            model.partitions,
            model.lost + metadata.lost,
            model.duplicated + metadata.duplicated,
            model.delayed + metadata.delayed,
            model.configurationsMade + metadata.configurationsMade,
            clocksSet,
            sent.size());
  }

  /** Runs until all pending work is done, electing a leader in any group that has none. */
  void quiesce() {
    for (int i = 0; i < MAX_QUIESCE_STEPS && (i % 8 != 0 || !isQuiet()); i++) {
      if (i % 500 == 0) {
        model.campaignIfLeaderless();
        metadata.campaignIfLeaderless();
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
      if (!node.locker.isQuiet()) {
        return false;
      }
      MetadataState state = node.metadata.state();
      if (state.getClusterId().isEmpty()
          || !node.serves()
          || node.query(ShardStateMachine::settingsVersion) < state.getSettingsVersion()) {
        return false;
      }
    }
    // Querying a node runs the tasks queued on its loop, which may have proposed something.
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

  static byte[][] argv(String... args) {
    byte[][] argv = new byte[args.length][];
    for (int i = 0; i < args.length; i++) {
      argv[i] = bytes(args[i]);
    }
    return argv;
  }

  /** A proposed setting change and its outcome. */
  static final class SettingChange {
    final MetadataEntry entry;
    @Nullable Outcome outcome;

    SettingChange(MetadataEntry entry) {
      this.entry = entry;
    }
  }

  /** A faulty state machine that periodically skips an entry. */
  private record SkippingMachine(ReplicatedStateMachine machine, int every)
      implements ReplicatedStateMachine {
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
    public PendingSnapshot beginSnapshot() {
      return machine.beginSnapshot();
    }

    @Override
    public void restore(LogPosition position, InputStream snapshot) throws IOException {
      machine.restore(position, snapshot);
    }
  }

  /** A node built from the real components, on manual loops and the model's log. */
  static final class Node implements ReadIndexTransport, RaftModel.Driven {
    final SimulatedShard world;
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
    final MetadataLeaderTasks driver;
    final ShardMetadataSync metadataSync;
    final SimulatedLocker locker = new SimulatedLocker(this);
    long skewMillis;
    private boolean serves;
    private long syncedTerm;

    /** Rounds that began while the previous one had no response and had not timed out. */
    int overlappingRounds;

    private long lastRound;
    private long lastRoundNanos;
    private long lastRespondedRound;

    Node(SimulatedShard world, Member member, Member metadataMember, ProposalSettings settings) {
      this.world = world;
      this.member = member;
      this.metadataMember = metadataMember;
      this.metadataLoop = new ManualShardLoop(() -> world.random.nextBoolean());
      LeaderHints hints = new LeaderHints();
      this.metadata =
          new MetadataGroup(
              metadataMember,
              new ClusterViews(),
              hints,
              (checkId, index, digest) -> {},
              Membership::getDefaultInstance);
      metadataMember.driven = new Metadata();
      this.driver = new MetadataLeaderTasks(metadata, hints, node -> NodeCondition.FIT, world.plan);
      this.metadataSync = new ShardMetadataSync(metadata);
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
              new Clocks(() -> world.nanos, () -> world.trueMillis() + skewMillis),
              HeapPlan.ofProcess());
      shards.setBudgets(world.budgets);
      shards.setNetworkDelays(peer -> world.distant ? 3_000_000 : 1_000_000);
      member.driven = this;
      this.shard = shards.open(member, loop, TABLE, (group, check) -> {});
      shards.start();
      int count = (world.distant ? 4 : 1) + world.random.nextInt(3);
      for (int i = 0; i < count; i++) {
        connections.add(new Connection(this, i % 2 == 0 ? home : second));
      }
    }

    void joinMajorityClock() {
      MajorityClock clock = new MajorityClock(shards.clocks.nanoTime(), shards.clocks.wallMillis());
      clock.setPeers(world.nodes.keySet().stream().filter(id -> !id.equals(member.id)).toList());
      shards.setMajorityClock(clock);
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
      if (!world.lockedKeys.isEmpty()) {
        locker.sendSome();
      }
      member.busy = true;
      home.pass();
      second.pass();
      member.busy = false;
    }

    private final class Metadata implements RaftModel.Driven {
      private final ReplicatedStateMachine machine =
          world.bug == SimulatedBug.METADATA_REPLICA_SKIPS_ENTRY && isLast()
              ? new SkippingMachine(metadata, 3)
              : metadata;

      @Override
      public ReplicatedStateMachine machine() {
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

    /**
     * Runs the node's periodic tasks: the metadata leader's tasks, and the shard leader's metadata
     * sync.
     */
    void runPeriodicTasks() {
      metadataLoop.pass();
      shard.updateNetworkDelay();
      shard
          .queue()
          .setNetworkDelay(Integer.MAX_VALUE); // Slow rounds overlap, whatever delays them.
      driver.tick(world.nanos * PERIODIC_TASK_SPEEDUP);
      ShardLog.LeaderHint leader = member.leader();
      long term = leader == null ? -1 : leader.term();
      if (world.bug != SimulatedBug.METADATA_SYNC_RUNS_ONCE_PER_TERM || syncedTerm < term) {
        metadataSync.tick(shards.shards(), world.nanos * PERIODIC_TASK_SPEEDUP);
        syncedTerm = shard.isLeading() ? term : syncedTerm;
      }
      if (world.sending && metadataMember.isLeaderReady() && world.random.nextInt(8) == 7) {
        SettingChange change =
            new SettingChange(
                MetadataEntry.newBuilder()
                    .setPutSetting(
                        PutSetting.newBuilder()
                            .setName("set-max-intset-entries")
                            .setValue(Integer.toString(world.tokens++)))
                    .build());
        world.settingChanges.add(change);
        metadata.propose(change.entry, outcome -> change.outcome = outcome);
      }
    }

    /** Whether this replica of the shard has received its slots, which it never loses. */
    boolean serves() {
      serves =
          serves
              || (query(ShardStateMachine::isInitialized)
                  && !query(ShardStateMachine::owned).isEmpty());
      return serves;
    }

    /** Queries the shard's state machine after running all tasks queued on its loop. */
    <T> T query(ShardReplica.StateQuery<T> query) {
      CompletableFuture<T> seen = shard.onLoop(query);
      loop.pass();
      return seen.join();
    }

    @Override
    public void sendTermCheck(NodeId to, TermCheckRequest request) {
      if (request.round() > lastRound) {
        if (request.round() == lastRound + 1
            && lastRespondedRound < lastRound
            && world.nanos - lastRoundNanos < shards.settings.roundDeadlineNanos()) {
          overlappingRounds++;
        }
        lastRound = request.round();
        lastRoundNanos = world.nanos;
      }
      if (world.bug == SimulatedBug.VOTERS_ALWAYS_CONFIRM) {
        TermCheckResponse yes =
            new TermCheckResponse(request.incarnation(), request.round(), request.groups());
        home.execute(() -> shards.onTermCheckResponse(to, yes));
        return;
      }
      Node peer = requireNonNull(world.nodes.get(to));
      world.model.post(
          member.id,
          to,
          () -> {
            TermCheckResponse response = peer.shards.onTermCheck(request);
            lastRespondedRound = Math.max(lastRespondedRound, request.round());
            world.model.post(
                to, member.id, () -> home.execute(() -> shards.onTermCheckResponse(to, response)));
          });
    }

    @Override
    public void requestReadIndex(NodeId to, ReadIndexRequest request) {
      Node peer = requireNonNull(world.nodes.get(to));
      world.model.post(
          member.id,
          to,
          () ->
              peer.home.execute(() ->
                  peer.shards.onReadIndexRequest(
                      request,
                      response ->
                          world.model.post(
                              to,
                              member.id,
                              () -> home.execute(() -> shards.onReadIndexResponse(response))))));
    }

    @Override
    public void flush() {}

    @Override
    public ReplicatedStateMachine machine() {
      return world.bug == SimulatedBug.REPLICA_SKIPS_ENTRY && isLast()
          ? new SkippingMachine(shard, 7)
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

    @Override
    public boolean isOnLoop() {
      return loop.isRunning();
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
     * A client that writes to a partitioned leader blocks there and would not observe its stale
     * reads.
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
          node.world.bug == SimulatedBug.READS_BYPASS_WRITE_BATCH
              ? node.shard.strand(loop, this)
              : strand;
    }

    void sendSome() {
      Random random = node.world.random;
      // A non-leader rejects most requests immediately, which needs little coverage.
      boolean sends = node.world.sending && (node.member.leads() || random.nextInt(4) == 0);
      int count = sends ? random.nextInt(node.world.distant ? 2 : 6) : 0;
      for (int i = 0; i < count && mayRead && open < 12; i++) {
        Request.Kind kind =
            switch (random.nextInt(onlyReads ? 5 : node.world.distant ? 30 : 9)) {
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
        int ttl = 1 + node.world.random.nextInt(20);
        return kind == Request.Kind.WRITE
            ? new Sent(this, kind, SET, argv("SET", "t", value, "PX", "" + ttl), "")
                .withTtl(value, ttl)
            : new Sent(this, kind, GET, argv("GET", "t"), "").withTtl(null, 0);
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
              this, new BatchItem.Transaction(List.of(), List.of(append, argv("GET", "k"))), token)
          : new Sent(this, Request.Kind.WRITE, APPEND, append, token);
    }

    void completed() {
      open--;
      completedSinceSettled++;
    }

    @Override
    public void onRequestsCompleted() {
      if (!loop.isOnLoop()) {
        throw new AssertionError("settled off the loop");
      }
      if (completedSinceSettled == 0) {
        throw new AssertionError("settled without a completion");
      }
      completedSinceSettled = 0;
    }

    @Override
    public void onBackpressureReleased() {
      mayRead = true;
    }

    @Override
    public void whenDrained(Runnable task) {
      suspensions++;
      loop.schedule(task, node.world.random.nextInt(4) * 300_000L);
    }
  }

  /** A request and its outcome. */
  static final class Sent extends Request {
    final Connection connection;
    final String token;
    final Kind requestedKind;
    final long sentAt;
    long completedAt = -1;
    long completedMillis;

    /** The true time before which its value must not expire. */
    long liveUntilMillis;

    /** Whether it accesses the key with a TTL, and the value that it sets there. */
    boolean hasTtl;

    @Nullable String value;
    @Nullable Reply reply;
    @Nullable Failure failure;

    Sent(Connection connection, Kind kind, Command command, byte[][] argv, String token) {
      super(kind, command, argv);
      this.connection = connection;
      this.requestedKind = kind;
      this.token = token;
      this.sentAt = connection.node.world.model.steps;
    }

    Sent(Connection connection, BatchItem.Transaction transaction, String token) {
      super(transaction);
      this.connection = connection;
      this.requestedKind = Kind.WRITE;
      this.token = token;
      this.sentAt = connection.node.world.model.steps;
    }

    Sent withTtl(@Nullable String set, int ttlMillis) {
      liveUntilMillis = connection.node.world.trueMillis() + ttlMillis;
      hasTtl = true;
      value = set;
      return this;
    }

    /** Occasionally the client has no capacity until its loop runs again. */
    @Override
    protected ReplyCapacity replyCapacity() {
      SimulatedShard world = connection.node.world;
      return world.bug == SimulatedBug.NONE && world.random.nextInt(8) == 7
          ? ReplyCapacity.NONE
          : ReplyCapacity.ANY;
    }

    @Override
    protected void onReply(Reply got) {
      complete();
      reply = got;
    }

    @Override
    protected void failed(Failure cause) {
      complete();
      failure =
          connection.node.world.bug == SimulatedBug.UNKNOWN_REPORTED_AS_NOT_APPLIED
                  && cause instanceof Failure.Unknown
              ? new Failure.NotLeader(null)
              : cause;
    }

    private void complete() {
      if (reply != null || failure != null) {
        throw new AssertionError("completed twice: " + this);
      }
      if (!connection.loop.isOnLoop()) {
        throw new AssertionError("completed off the loop: " + this);
      }
      completedAt = connection.node.world.model.steps;
      completedMillis = connection.node.world.trueMillis();
      connection.completed();
    }

    boolean isWrite() {
      return requestedKind == Kind.WRITE;
    }

    boolean isLinearizableRead() {
      return requestedKind == Kind.READ || requestedKind == Kind.REPLICA_READ;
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
      return connection.node.member.id.hex().substring(38)
          + " "
          + requestedKind
          + " "
          + token
          + " ["
          + sentAt
          + ", "
          + completedAt
          + "] "
          + (reply == null
              ? failure
              : isWrite()
                  ? "length " + lengthAfter()
                  : "length " + String.valueOf(seen()).length());
    }
  }
}
