package io.flotilla.node.shard;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.GroupTerm;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ProposalException;
import io.flotilla.node.consensus.ReplicatedStateMachine.PendingSnapshot;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.node.consensus.SnapshotSupersededException;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.hooks.EntryBudgets;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.node.shard.readindex.ReadIndexRequest;
import io.flotilla.node.shard.readindex.ReadIndexResponse;
import io.flotilla.node.shard.readindex.ReadIndexTransport;
import io.flotilla.node.shard.readindex.TermCheckRequest;
import io.flotilla.node.shard.readindex.TermCheckResponse;
import io.flotilla.node.timing.MajorityClock;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.statemachine.apply.ConsistencyCheckResult;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestTimeouts;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests one replica on a scripted log: each row of the table in
 * docs/internals/replication.md#writes, per-connection ordering, limits, time, and the number of
 * wakeups per batch.
 */
final class ShardReplicaTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final NodeId SELF = new NodeId("%040x".formatted(1));
  private static final NodeId OTHER = new NodeId("%040x".formatted(2));
  private static final GroupId GROUP = new GroupId(new UUID(0, 1));
  private static final long INCARNATION = 9;
  private static final long MILLI = 1_000_000;

  private long nanos = 5_000_000_000L;
  private int clockReads;
  private long wallMillis = 1_700_000_000_000L;
  private final ManualLoop home = new ManualLoop(() -> nanos);
  private final ManualShardLoop loop = new ManualShardLoop(() -> true);
  private final ScriptedLog log = new ScriptedLog(GROUP, SELF);
  private final List<TermCheckRequest> termChecks = new ArrayList<>();
  private final List<ReadIndexRequest> readIndexRequests = new ArrayList<>();
  private final List<ConsistencyCheckResult> checks = new ArrayList<>();
  private LocalShards shards = shards(settings());
  private ShardReplica shard = open();
  private long index = -1;

  private static ProposalSettings settings() {
    return ProposalSettings.defaults();
  }

  private LocalShards shards(ProposalSettings settings) {
    return new LocalShards(
        SELF,
        INCARNATION,
        home,
        new ReadIndexTransport() {
          @Override
          public void sendTermCheck(NodeId to, TermCheckRequest request) {
            termChecks.add(request);
          }

          @Override
          public void requestReadIndex(NodeId to, ReadIndexRequest request) {
            readIndexRequests.add(request);
          }

          @Override
          public void flush() {}
        },
        settings,
        new Clocks(this::readClock, () -> wallMillis),
        HeapPlan.ofProcess());
  }

  private long readClock() {
    clockReads++;
    return nanos;
  }

  private ShardReplica open() {
    return shards.open(log, loop, TABLE, (group, check) -> checks.add(check));
  }

  private void with(ProposalSettings settings) {
    shards = shards(settings);
    shard = open();
  }

  // ------------------------------------------------------------------------------ fixtures

  private void advance(long millis) {
    nanos += millis * MILLI;
    wallMillis += millis;
  }

  /** Elects this replica, initializes the shard and assigns it all slots. */
  private void lead() {
    log.lead(log.term + 1);
    log.hint = new LeaderHint(log.term, SELF);
    loop.runNow(() -> shard.leaderChanged(log.hint, true));
    loop.runNow(() -> shard.pass(log.term, ++index));
    committed();
    CompletableFuture<LogPosition> genesis =
        shard.propose(timestamp -> new LogEntry.Genesis(timestamp, new SipHash(1, 2)));
    apply();
    CompletableFuture<LogPosition> own =
        shard.propose(
            timestamp -> new LogEntry.Own(timestamp, List.of(new LogEntry.SlotRange(0, 16383, 1))));
    apply();
    assertThat(genesis).isCompleted();
    assertThat(own).isCompleted();
  }

  private void committed() {
    log.committed = index;
    log.applied = new LogPosition(log.term, index);
  }

  /** Commits and applies the oldest proposal. */
  private LogEntry apply() {
    Proposal proposal = log.proposed.removeFirst();
    LogEntry entry = EntryCodec.decode(proposal.entry().duplicate());
    loop.runNow(() -> shard.apply(log.term, ++index, proposal.entry().duplicate(), proposal));
    committed();
    return entry;
  }

  private void confirmRound() {
    TermCheckRequest request = termChecks.removeLast();
    home.now(() ->
        shards.onTermCheckResponse(
            OTHER,
            new TermCheckResponse(request.incarnation(), request.round(), request.groups())));
  }

  private void threeVoters() {
    log.voters = new Voters(Set.of(SELF, OTHER, new NodeId("%040x".formatted(3))), Set.of());
  }

  private class Client implements ConnectionListener {
    final Strand strand = shard.strand(home, this);
    final List<String> received = new ArrayList<>();
    Runnable onSettled = () -> {};
    int settled;
    int relieved;
    boolean canKeepReading = true;
    boolean closed;
    boolean gaveUp;
    @Nullable Request last;

    Client send(Request.Kind kind, String... args) {
      home.now(() -> submit(kind, args));
      return this;
    }

    void submit(Request.Kind kind, String... args) {
      byte[][] argv = argv(args);
      last =
          new Request(kind, requireNonNull(TABLE.find(argv)), argv) {
            @Override
            protected void onReply(Reply reply) {
              received.add(args[0] + " " + show(reply));
            }

            @Override
            protected void failed(Failure failure) {
              received.add(args[0] + " " + failure.getClass().getSimpleName());
            }

            @Override
            protected ReplyCapacity replyCapacity() {
              return closed ? ReplyCapacity.CLOSED : ReplyCapacity.ANY;
            }

            @Override
            protected boolean isAbandoned() {
              return gaveUp;
            }
          };
      canKeepReading = strand.submit(last);
    }

    void withdraw() {
      home.now(() -> strand.withdraw(requireNonNull(last)));
    }

    Client set(String key, String value) {
      return send(Request.Kind.WRITE, "SET", key, value);
    }

    Client get(String key) {
      return send(Request.Kind.READ, "GET", key);
    }

    @Override
    public void onRequestsCompleted() {
      settled++;
      onSettled.run();
    }

    @Override
    public void onBackpressureReleased() {
      relieved++;
      canKeepReading = true;
    }

    @Override
    public boolean readsSocket() {
      return !closed;
    }
  }

  private static byte[][] argv(String... args) {
    byte[][] argv = new byte[args.length][];
    for (int i = 0; i < args.length; i++) {
      argv[i] = args[i].getBytes(StandardCharsets.ISO_8859_1);
    }
    return argv;
  }

  private static String show(@Nullable Reply reply) {
    return switch (reply) {
      case Reply.Simple simple -> simple.text();
      case Reply.Bulk bulk -> Ascii.text(bulk.bytes());
      case Reply.Nil nil -> "nil";
      case Reply.Int number -> String.valueOf(number.value());
      case Reply.Error error -> error.text();
      case Reply.Array array ->
          array.elements().stream().map(ShardReplicaTest::show).toList().toString();
      case null, default -> String.valueOf(reply);
    };
  }

  private Client client() {
    return new Client();
  }

  private static List<BatchItem> items(LogEntry entry) {
    return ((LogEntry.Batch) entry).items();
  }

  // ------------------------------------------------------------------------------ paused reads

  private static final int MIB = 1 << 20;

  /** A client whose reply capacity the test controls. Records long strings by their length. */
  private final class Reader extends Client {
    final List<Runnable> waitingForCapacity = new ArrayList<>();
    ReplyCapacity replyCapacity = ReplyCapacity.ANY;
    int made;

    Reader read(Request.Kind kind, boolean inTransaction, int count, String... args) {
      byte[][] argv = argv(args);
      home.now(() -> {
        for (int i = 0; i < count; i++) {
          strand.submit(new Read(kind, argv, inTransaction && i > 0));
        }
      });
      return this;
    }

    Reader get(int count, String key) {
      return read(Request.Kind.READ, false, count, "GET", key);
    }

    void setCapacity(ReplyCapacity newCapacity) {
      replyCapacity = newCapacity;
      List<Runnable> tasks = List.copyOf(waitingForCapacity);
      waitingForCapacity.clear();
      home.now(() -> tasks.forEach(Runnable::run));
      runLoops();
    }

    private final class Read extends Request {
      private final boolean continues;

      Read(Kind kind, byte[][] argv, boolean continues) {
        super(kind, requireNonNull(TABLE.find(argv)), argv);
        this.continues = continues;
      }

      @Override
      protected ReplyCapacity replyCapacity() {
        return replyCapacity;
      }

      @Override
      protected void whenCapacityAvailable(Runnable task) {
        waitingForCapacity.add(task);
      }

      @Override
      protected void onReplyBuilt(Reply value, long replyBytes) {
        made++;
      }

      @Override
      protected boolean continuesTransaction() {
        return continues;
      }

      @Override
      protected void onReply(Reply reply) {
        String shown = show(reply);
        received.add(shown.length() < 1000 ? shown : shown.length() + " bytes");
      }

      @Override
      protected void failed(Failure failure) {
        received.add(failure.getClass().getSimpleName());
      }
    }
  }

  private void runLoops() {
    for (int i = 0; i < 3; i++) {
      home.pass();
      loop.pass();
    }
  }

  private void leadWithLargeValue() {
    lead();
    client().send(Request.Kind.WRITE, "SETRANGE", "large", "" + (MIB - 1), "x").set("small", "s");
    home.pass();
    apply();
    runLoops();
  }

  @Test
  void readPassStopsAtByteBudgetAndContinuesLater() {
    leadWithLargeValue();
    Reader reader = new Reader().get(20, "large");
    home.pass();
    assertThat(reader.made).isEqualTo(4);
    List<Integer> madeBeforeOtherTask = new ArrayList<>();
    loop.execute(() -> madeBeforeOtherTask.add(reader.made));
    runLoops();
    assertThat(madeBeforeOtherTask).containsExactly(8);
    assertThat(reader.received).hasSize(20).containsOnly(MIB + " bytes");
  }

  /** A socket's thread also carries the Raft heartbeats of every group of its node. */
  @ParameterizedTest
  @EnumSource(names = {"READ", "STALE_READ"})
  void slowReadsNeverRunOnEventLoop(Request.Kind kind) {
    leadWithLargeValue();
    Reader quick = new Reader().read(kind, false, 1, "GET", "small");
    home.pass();
    assertThat(quick.made).isEqualTo(1);

    for (String command : List.of("KEYS sm*", "RANDOMKEY")) {
      Reader slow = new Reader().read(kind, false, 1, command.split(" ", -1));
      home.pass();
      assertThat(slow.made).as(command).isZero();
      runLoops();
      assertThat(slow.received).singleElement().isIn("[small]", "small", "large");
    }
  }

  @Test
  void readsThatMayHideExpiredFieldsDoNotRunOnEventLoop() {
    leadWithLargeValue();
    client()
        .send(Request.Kind.WRITE, "HSET", "h", "f", "1", "g", "2")
        .send(Request.Kind.WRITE, "HPEXPIRE", "h", "5", "FIELDS", "1", "f");
    home.pass();
    apply();
    runLoops();
    Reader before = new Reader().read(Request.Kind.STALE_READ, false, 1, "HGET", "h", "g");
    home.pass();
    assertThat(before.made).isEqualTo(1);

    advance(10);
    Reader after = new Reader().read(Request.Kind.STALE_READ, false, 1, "HGET", "h", "g");
    home.pass();
    assertThat(after.made).isZero();
    runLoops();
    assertThat(after.received).containsExactly("2");
  }

  @Test
  void queuedSlowReadsShareOnePassWithoutBlockingQuickReads() {
    leadWithLargeValue();
    loop.execute(() -> {}); // the batches queue up behind this
    List<Reader> slow = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      slow.add(
          new Reader().read(Request.Kind.STALE_READ, false, 1, "GETRANGE", "large", "0", "-1"));
      home.pass();
    }
    Reader quick = new Reader().read(Request.Kind.STALE_READ, false, 1, "GET", "small");
    home.pass();
    List<Integer> made = new ArrayList<>();
    loop.execute(() -> {
      made.add(slow.stream().mapToInt(each -> each.made).sum());
      made.add(quick.made);
    });
    runLoops();
    assertThat(made).containsExactly(4, 1);
    assertThat(slow).allMatch(each -> each.received.size() == 1);
  }

  @Test
  void pausedReadsHaveNoDeadlineAndDoNotBlockOtherClients() {
    leadWithLargeValue();
    Reader stalled = new Reader();
    stalled.replyCapacity = ReplyCapacity.NONE;
    stalled.get(1, "large");
    Reader other = new Reader().get(1, "small");
    runLoops();
    assertThat(other.received).containsExactly("s");
    advance(60_000);
    home.now(() -> shard.tick(nanos));
    stalled.setCapacity(ReplyCapacity.NONE);
    assertThat(stalled.received).isEmpty();
    stalled.setCapacity(ReplyCapacity.ANY);
    assertThat(stalled.received).containsExactly(MIB + " bytes");
  }

  @Test
  void laterRequestsStayBehindPausedReads() {
    leadWithLargeValue();
    for (Request.Kind kind : List.of(Request.Kind.STALE_READ, Request.Kind.READ)) {
      Reader reader = new Reader();
      reader.replyCapacity = ReplyCapacity.NONE;
      reader.read(kind, false, 1, "GET", "large");
      runLoops();
      reader.replyCapacity = ReplyCapacity.ANY;
      reader.read(kind, false, 1, "GET", "small");
      runLoops();
      reader.set("small", "s");
      runLoops();
      assertThat(reader.received).isEmpty();
      assertThat(log.proposed).isEmpty();
      reader.setCapacity(ReplyCapacity.ANY);
      apply();
      runLoops();
      assertThat(reader.received).containsExactly(MIB + " bytes", "s", "SET OK");
    }
  }

  @Test
  void pausedReadsCauseNoBackpressure() {
    leadWithLargeValue();
    Reader stalled = new Reader();
    stalled.replyCapacity = ReplyCapacity.NONE;
    for (long sent = 0; sent <= settings().queuedBytesMax(); sent += MIB) {
      stalled.get(1, "k".repeat(MIB));
      runLoops();
    }
    assertThat(shard.hasBackpressure()).isFalse();
    assertThat(stalled.received).isEmpty();
  }

  @Test
  void fullNodeDelaysOnlyLargeReplies() {
    leadWithLargeValue();
    Reader reader = new Reader();
    reader.replyCapacity = ReplyCapacity.SMALL;
    reader.get(1, "small").get(1, "large");
    runLoops();
    assertThat(reader.received).containsExactly("s");
    reader.setCapacity(ReplyCapacity.ANY);
    assertThat(reader.received).containsExactly("s", MIB + " bytes");
  }

  @Test
  void pausedReadsEndWhenConnectionOrReplicaCloses() {
    leadWithLargeValue();
    Reader gone = new Reader();
    Reader staying = new Reader();
    gone.replyCapacity = ReplyCapacity.NONE;
    staying.replyCapacity = ReplyCapacity.NONE;
    gone.get(10, "large");
    staying.get(1, "large");
    runLoops();
    gone.setCapacity(ReplyCapacity.CLOSED);
    assertThat(gone.strand.isIdle()).isTrue();
    assertThat(gone.made).isZero();
    shard.close();
    staying.setCapacity(ReplyCapacity.ANY);
    assertThat(staying.received).containsExactly("NotReady");
  }

  @Test
  void replicaTransactionRunsInOnePassUnderOneLimit() {
    leadWithLargeValue();
    shards.setBudgets(EntryBudgets.fixed(new EntryBudget(0, 0, 6 * MIB, 0)));
    Reader reader = new Reader().read(Request.Kind.STALE_READ, true, 8, "GET", "large");
    home.pass();
    assertThat(reader.received).hasSize(8);
    assertThat(reader.received.subList(0, 6)).containsOnly(MIB + " bytes");
    assertThat(reader.received.subList(6, 8)).allMatch(each -> each.startsWith("OOM"));
  }

  // ------------------------------------------------------------------------------ eviction

  /** Leads a cache shard with capacity for one 6000-byte value, and writes two. */
  private Client overfill() {
    lead();
    long max = shard.size().bytes() + 10_000;
    var unused = shard.propose(timestamp -> new LogEntry.Raise(timestamp, 2));
    apply();
    unused =
        shard.propose(timestamp ->
            new LogEntry.Settle(
                timestamp, 1, Map.of("maxmemory", "" + max, "maxmemory-policy", "allkeys-lru")));
    apply();
    Client writer = client();
    for (String key : List.of("old", "new")) {
      writer.set(key, "x".repeat(6000));
      home.pass();
      apply();
      home.pass();
    }
    return writer;
  }

  @Test
  void writesDoNotOutrunEviction() {
    overfill().set("further", "x");
    home.pass();
    assertThat(log.proposed).hasSize(1);
    assertThat(((LogEntry.Evict) apply()).keys())
        .extracting(each -> Ascii.text(each.key()))
        .containsExactly("old");
    assertThat(items(apply())).hasSize(1);
    assertThat(log.proposed).isEmpty();
    assertThat(shards.counters().evictedKeys()).isOne();
  }

  @Test
  void lostEvictionUnblocksWritesAndIsRetried() {
    overfill().set("further", "x");
    home.pass();
    loop.runNow(() -> log.proposed.removeFirst().unknown("lost"));
    assertThat(apply()).isInstanceOf(LogEntry.Batch.class);
    assertThat(apply()).isInstanceOf(LogEntry.Evict.class);
  }

  // ------------------------------------------------------------------------------ budgets

  /** Leads a shard whose entries end after 10 000 bytes of growth or of replies. */
  private void leadWithBudget(int level) {
    shards.setBudgets(EntryBudgets.fixed(new EntryBudget(1 << 30, 80_000, 80_000, 1 << 30)));
    lead();
    var unused = shard.propose(timestamp -> new LogEntry.Raise(timestamp, level));
    apply();
  }

  /** A client whose socket accepts replies only when the test drains it. */
  private final class SlowClient extends Client {
    final List<Runnable> waitingForCapacity = new ArrayList<>();

    @Override
    public void whenDrained(Runnable task) {
      waitingForCapacity.add(task);
    }

    void drain() {
      List<Runnable> tasks = List.copyOf(waitingForCapacity);
      waitingForCapacity.clear();
      home.now(() -> tasks.forEach(Runnable::run));
    }
  }

  /** Sends commands in one pass; those in lower case are reads. */
  private void pipeline(Client client, String... lines) {
    for (String line : lines) {
      boolean reads = Character.isLowerCase(line.charAt(0));
      client.submit(reads ? Request.Kind.READ : Request.Kind.WRITE, line.split(" "));
    }
  }

  /** Applies entries until none is proposed; returns how many were applied. */
  private int applyAll() {
    for (int entries = 0; ; entries++) {
      for (int round = 0; round < 3 && log.proposed.isEmpty(); round++) {
        home.pass();
        loop.pass();
        advance(10);
      }
      if (log.proposed.isEmpty()) {
        return entries;
      }
      apply();
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void commandsBeyondBudgetRunInNextEntry(int level) {
    leadWithBudget(level);
    Client costly = client();
    Client other = client();
    home.now(() -> {
      pipeline(costly, "SETRANGE a 20000 x", "SETRANGE b 90000 x");
      pipeline(other, "INCR n", "get n", "INCR n");
    });

    assertThat(applyAll()).isGreaterThan(1);

    assertThat(other.received).containsExactly("INCR 1", "get 1", "INCR 2");
    assertThat(costly.received).hasSize(2).contains("SETRANGE 20001");
    assertThat(costly.received).anyMatch(reply -> reply.startsWith("SETRANGE OOM"));
    assertThat(shard.queuedBytes()).isZero();
  }

  @Test
  void costlyPipelineYieldsAndResumesAsClientReads() {
    leadWithBudget(3);
    SlowClient costly = new SlowClient();
    Client other = client();
    home.now(() -> {
      pipeline(costly, "SETRANGE a 20000 x", "INCR n", "SETRANGE b 20000 x");
      pipeline(other, "INCR n");
    });
    applyAll();
    home.now(() -> pipeline(costly, "INCR n"));
    applyAll();
    assertThat(other.received).containsExactly("INCR 1");
    assertThat(costly.received).containsExactly("SETRANGE 20001");
    assertThat(shard.queuedBytes()).as("a suspended connection causes no backpressure").isZero();

    costly.drain();
    applyAll();
    assertThat(costly.received).hasSize(3);
    costly.drain();
    applyAll();

    assertThat(costly.received)
        .containsExactly("SETRANGE 20001", "INCR 2", "SETRANGE 20001", "INCR 3");
    assertThat(shard.queuedBytes()).isZero();
  }

  @Test
  void commandsOfAClientThatHasGivenUpDoNotRun() {
    leadWithBudget(3);
    Client costly = client();
    Client impatient = client();
    home.now(() -> {
      pipeline(costly, "SETRANGE a 20000 x");
      pipeline(impatient, "INCR n", "get n", "INCR n");
    });
    home.pass();
    impatient.gaveUp = true;
    applyAll();
    home.now(() -> pipeline(costly, "INCR n"));
    applyAll();

    assertThat(impatient.received).hasSize(3).allMatch(reply -> reply.endsWith("was not run"));
    assertThat(costly.received).containsExactly("SETRANGE 20001", "INCR 1");
    assertThat(shard.queuedBytes()).isZero();
  }

  /** The shard serves one client in each step, while three arrive. They wait for ten steps. */
  @ParameterizedTest
  @EnumSource(names = {"WRITE", "STALE_READ"})
  void overloadedShardAnswersInTimeAndServesAPatientClient(Request.Kind kind) {
    boolean writes = kind == Request.Kind.WRITE;
    if (writes) {
      leadWithBudget(3);
    } else {
      lead();
      client().send(Request.Kind.WRITE, "SETRANGE", "large", "" + 4 * MIB, "x");
      applyAll();
    }
    int steps = 200;
    int patient = 3 * 20 + 1;
    List<Client> clients = new ArrayList<>();
    int answered = 0;
    for (int step = 0; step < steps; step++) {
      for (int i = 0; i < 3; i++) {
        String line = writes ? "SETRANGE k" + clients.size() + " 20000 x" : "GETRANGE large 0 -1";
        clients.add(client().send(kind, line.split(" ")));
      }
      home.pass();
      advance(20);
      if (writes && !log.proposed.isEmpty()) {
        apply();
      } else {
        loop.runQueued();
      }
      home.pass();
      for (int i = 3 * (step - 10); i >= 0 && i < 3 * (step - 9); i++) {
        Client client = clients.get(i);
        client.gaveUp = i != patient;
        answered += client.received.size();
        assertThat(i != patient || client.received.isEmpty()).as("it has to wait").isTrue();
      }
    }

    assertThat(answered).isBetween(steps * 3 / 4, steps + 10);
    assertThat(clients.get(patient).received).hasSize(1);
  }

  @Test
  void suspendedCommandsFailWhenLeadershipIsLost() {
    leadWithBudget(3);
    SlowClient costly = new SlowClient();
    home.now(() -> pipeline(costly, "SETRANGE a 20000 x", "INCR n"));
    applyAll();

    loop.runNow(() -> shard.leaderChanged(null, false));
    costly.drain();

    assertThat(applyAll()).isZero();
    assertThat(costly.received).containsExactly("SETRANGE 20001", "INCR NotLeader");
    assertThat(shard.queuedBytes()).isZero();
  }

  @Test
  void deferredCommandIsNotOvertakenWithSeveralEntriesInFlight() {
    with(settings().withEntriesInFlight(4));
    leadWithBudget(3);
    Client client = client();
    home.now(() -> pipeline(client, "SETRANGE a 20000 x", "APPEND s 1"));
    home.pass();
    home.now(() -> pipeline(client, "APPEND s 22"));

    applyAll();

    assertThat(client.received).containsExactly("SETRANGE 20001", "APPEND 1", "APPEND 3");
  }

  @Test
  void deferredCommandFailsIfItMayBeOvertaken() {
    leadWithBudget(3);
    Client client = client();
    home.now(() -> pipeline(client, "SETRANGE a 20000 x", "APPEND s 1"));
    home.pass();
    loop.runNow(() -> log.proposed.getFirst().unknown("slow"));
    home.now(() -> pipeline(client, "APPEND s 22"));
    home.pass();

    applyAll();

    assertThat(client.received).containsExactly("SETRANGE 20001", "APPEND Overloaded", "APPEND 2");
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void largeReadsBehindWriteWaitForClient(int level) {
    leadWithBudget(level);
    SlowClient client = new SlowClient();
    home.now(() -> pipeline(client, "SET k " + "x".repeat(20_000), "get k", "get k", "strlen k"));

    applyAll();
    assertThat(client.received).hasSize(2);
    client.drain();
    applyAll();
    assertThat(client.received).hasSize(3);
    client.drain();
    applyAll();
    assertThat(client.received).hasSize(4).endsWith("strlen 20000");
  }

  @Test
  void largeReadsBetweenWritesSucceedInOrder() {
    leadWithBudget(3);
    Client client = client();
    home.now(() -> {
      for (int i = 0; i < 3; i++) {
        pipeline(client, "RPUSH l " + "x".repeat(20_000), "lrange l 0 -1", "lrange l 0 -1");
      }
      pipeline(client, "DEL l");
    });

    applyAll();

    assertThat(client.received)
        .extracting(reply -> reply.length() / 20_000)
        .containsExactly(0, 1, 1, 0, 2, 2, 0, 3, 3, 0);
  }

  @Test
  void blockedClientsBeyondTheBudgetAreServedByLaterEntries() {
    leadWithBudget(3);
    List<Client> workers = List.of(client(), client(), client());
    home.now(() -> workers.forEach(worker -> pipeline(worker, "BLMOVE q q LEFT RIGHT 0")));
    applyAll();
    String job = "x".repeat(20_000);

    client().send(Request.Kind.WRITE, "RPUSH", "q", job);

    assertThat(applyAll()).isEqualTo(3);
    assertThat(workers)
        .allSatisfy(each -> assertThat(each.received).containsExactly("BLMOVE " + job));
    assertThat(shard.blockedBytes()).isZero();
    assertThat(shard.queuedBytes()).isZero();
  }

  /** Leaves the second worker's command queued behind a write pause, and one job in the list. */
  private Client deferSecondWorker(String command) {
    client().send(Request.Kind.WRITE, "BLPOP", "q", "0");
    applyAll();
    Client second = client().send(Request.Kind.WRITE, command.split(" "));
    applyAll();
    client().send(Request.Kind.WRITE, "RPUSH", "q", "x".repeat(20_000), "job");
    home.pass();
    assertThat(shard.pauseWrites(7, 500 * MILLI)).isEqualTo(log.term);
    apply();
    home.pass();
    return second;
  }

  @Test
  void throttledWriteWaitsForTheBacklogButNotForever() {
    lead();
    Client client = client().send(Request.Kind.WRITE, "INCR", "n");
    applyAll();
    boolean[] backlog = {true};
    shard.writeThrottle().engageWhile(() -> backlog[0]);
    client.send(Request.Kind.WRITE, "INCR", "n");
    runLoops();
    advance(400);
    applyAll();
    assertThat(client.received).hasSize(1);
    advance(101);
    applyAll();
    assertThat(client.received).hasSize(2);
    client.send(Request.Kind.WRITE, "INCR", "n");
    runLoops();
    backlog[0] = false;
    advance(3);
    applyAll();
    assertThat(client.received).hasSize(3);
  }

  @Test
  void importWaitsForTheBacklogUpToItsOwnLimit() {
    lead();
    boolean[] backlog = {true};
    shard.writeThrottle().engageWhile(() -> backlog[0]);
    var brief = shard.writeThrottle().delay("", Duration.ofSeconds(2).toNanos());
    var patient = shard.writeThrottle().delay("", Duration.ofSeconds(9).toNanos());
    advance(1900);
    runLoops();
    assertThat(brief).isNotDone();
    advance(101);
    runLoops();
    assertThat(brief).isCompleted();
    assertThat(patient).isNotDone();
    backlog[0] = false;
    advance(3);
    runLoops();
    assertThat(patient).isCompleted();
  }

  @Test
  void backlogDelaysASlotMoveOnlyUntilItsSlotsAreFrozen() {
    lead();
    client().send(Request.Kind.WRITE, "SETRANGE", "k", "900000", "x");
    applyAll();
    shard.writeThrottle().engageWhile(() -> true);
    assertThat(commitFirstCopyStep()).isNotDone();

    MoveStep.Builder freeze = MoveStep.newBuilder().setNumber(1);
    freeze.getFreezeBuilder().addAllSlots(EntryCodec.ranges(SlotSet.ALL));
    var unused = shard.commitMoveStep(freeze.build());
    applyAll();
    assertThat(commitFirstCopyStep()).isCompleted();
  }

  /** The shard stands in for the destination, and its state machine ignores the step. */
  private CompletableFuture<?> commitFirstCopyStep() {
    CompletableFuture<?> committed =
        shard
            .onLoop(machine -> machine.moves().beginExport(1, SlotSet.ALL).next(1024))
            .thenCompose(shard::commitMoveStep);
    applyAll();
    return committed;
  }

  @Test
  void withdrawnDeferredBlockedClientPopsNothing() {
    leadWithBudget(3);
    Client second = deferSecondWorker("BLPOP q 0");

    second.withdraw();
    advance(500);
    applyAll();

    assertThat(second.received).containsExactly("BLPOP " + Reply.NIL_ARRAY);
    Client reader = client().send(Request.Kind.READ, "LLEN", "q");
    runLoops();
    assertThat(reader.received).containsExactly("LLEN 1");
    assertThat(shard.queuedBytes()).isZero();
  }

  @Test
  void oversizedDeferredBlockingCommandIsRetryable() {
    shards.setMaxCommandBytes(4 * MIB);
    leadWithBudget(3);
    Client second = deferSecondWorker("BLPOP q " + "k".repeat(2 * MIB) + " 0");

    advance(500);
    home.pass();

    assertThat(log.proposed).isEmpty();
    assertThat(second.received).containsExactly("BLPOP NotReady");
    assertThat(shard.queuedBytes()).isZero();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void suspendedBlockingCommandRunsUnlessConnectionClosed(boolean closes) {
    leadWithBudget(3);
    SlowClient client = new SlowClient();
    home.now(() -> pipeline(client, "RPUSH q job", "SETRANGE a 20000 x", "BLPOP q 0"));
    applyAll();

    client.withdraw();
    client.closed = closes;
    client.drain();
    applyAll();

    Client reader = client().send(Request.Kind.READ, "LLEN", "q");
    runLoops();
    assertThat(reader.received).containsExactly(closes ? "LLEN 1" : "LLEN 0");
    assertThat(client.strand.isIdle()).isTrue();
    assertThat(shard.queuedBytes()).isZero();
  }

  @Test
  void blockedClientIsFoundAfterDeferredReadInItsBatchIsLogged() {
    with(settings().withBatching(1, Duration.ZERO));
    leadWithBudget(3);
    Client reader = client();
    Client worker = client();
    home.now(() -> {
      pipeline(reader, "SET k " + "x".repeat(20_000), "get k", "lrange l 0 -1");
      pipeline(worker, "BLPOP q 0");
    });
    home.pass();
    reader.send(Request.Kind.WRITE, "RPUSH", "q", "job");
    home.pass();

    home.eager = true;
    applyAll();

    assertThat(worker.received).containsExactly("BLPOP [q, job]");
  }

  @Test
  void loggedReadDoesNotAbortWatch() {
    leadWithBudget(3);
    Client client = client();
    home.now(() -> pipeline(client, "RPUSH l x", "watch l", "lrange l 0 -1", "SET other 1"));

    applyAll();

    assertThat(client.received).contains("watch [" + index + "]");
  }

  // ------------------------------------------------------------------------------ time per command

  /** A clock read costs a good fraction of a SET, which is never slow. */
  @Test
  void onlyCommandsThatMayBeSlowAreTimed() {
    lead();
    assertThat(clockReadsToApply("SET", "k", "v")).isLessThan(10);
    assertThat(clockReadsToApply("INCR", "n")).isLessThan(10);
    assertThat(clockReadsToApply("LINSERT", "l", "BEFORE", "a", "b")).isGreaterThan(100);
  }

  private int clockReadsToApply(String... args) {
    Client client = client();
    home.now(() -> {
      for (int i = 0; i < 100; i++) {
        client.submit(Request.Kind.WRITE, args);
      }
    });
    home.pass();
    int before = clockReads;
    apply();
    int reads = clockReads - before;
    home.pass();
    assertThat(client.received).hasSize(100);
    return reads;
  }

  // ------------------------------------------------------------------------------ group commit

  /**
   * Otherwise clients with deep pipelines idle until the last of thousands of requests completes.
   */
  @Test
  void largeBatchNotifiesConnectionsIncrementally() {
    lead();
    List<Client> clients = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      clients.add(client());
    }
    home.now(() ->
        clients.forEach(client -> {
          for (int i = 0; i < 100; i++) {
            client.submit(Request.Kind.WRITE, "INCR", "k");
          }
        }));
    List<Integer> receivedByLast = new ArrayList<>();
    clients.forEach(
        client -> client.onSettled = () -> receivedByLast.add(clients.get(3).received.size()));
    home.pass();
    apply();
    home.pass();
    assertThat(receivedByLast)
        .as("two connections at a time, each with all its replies")
        .containsExactly(0, 0, 100, 100);
    assertThat(clients)
        .allSatisfy(client -> {
          assertThat(client.settled).isEqualTo(1);
          assertThat(client.received).hasSize(100);
        });
    assertThat(clients.get(3).received.get(99)).isEqualTo("INCR 400");
  }

  @Test
  void onePassProducesOneEntryAndOneNotification() {
    lead();
    Client a = client();
    Client b = client();
    home.now(() -> {
      a.submit(Request.Kind.WRITE, "SET", "x", "1");
      b.submit(Request.Kind.WRITE, "SET", "y", "2");
      a.submit(Request.Kind.WRITE, "APPEND", "x", "3");
    });
    home.pass();
    assertThat(log.proposed).hasSize(1);
    assertThat(items(apply())).hasSize(3);
    home.pass();
    assertThat(a.received).containsExactly("SET OK", "APPEND 2");
    assertThat(b.received).containsExactly("SET OK");
    assertThat(a.settled).isEqualTo(1);
    assertThat(b.settled).isEqualTo(1);
    assertThat(a.strand.isIdle()).isTrue();
  }

  @Test
  void writesAreBatchedWhileEntryIsInFlight() {
    lead();
    Client a = client();
    Client b = client();
    a.set("x", "1");
    home.pass();
    b.set("x", "2");
    home.pass();
    a.set("x", "3");
    home.pass();
    assertThat(log.proposed).hasSize(1);
    apply();
    assertThat(log.proposed).as("proposed from within apply, on the shard loop").hasSize(1);
    assertThat(items(apply())).hasSize(2);
  }

  @Test
  void inFlightLimitIsConfigurable() {
    with(settings().withBatching(3, Duration.ZERO));
    lead();
    for (int i = 0; i < 5; i++) {
      client().set("k" + i, "v");
      home.pass();
    }
    assertThat(log.proposed).hasSize(3);
    apply();
    assertThat(log.proposed).hasSize(3);
    assertThat(shards.counters().batches()).isEqualTo(4);
  }

  @Test
  void lingerWaitsForBusyConnectionsUntilTimerFires() {
    lead();
    Client a = client();
    Client b = client();
    home.now(() -> {
      a.submit(Request.Kind.WRITE, "SET", "x", "1");
      b.submit(Request.Kind.WRITE, "SET", "y", "2");
    });
    home.pass();
    apply();
    home.pass();
    a.set("x", "3");
    home.pass();
    assertThat(log.proposed).as("the batch waits for b, which is busy").isEmpty();
    nanos += settings().lingerNanos();
    home.pass();
    assertThat(log.proposed).hasSize(1);
  }

  @Test
  void entryIsLimitedInCommandsAndBytes() {
    with(settings().withEntryBytes(2000, 10_000).withBatching(1, Duration.ZERO));
    lead();
    Client a = client();
    home.now(() -> {
      for (int i = 0; i < 20; i++) {
        a.submit(Request.Kind.WRITE, "SET", "k" + i, "v".repeat(300));
      }
    });
    home.pass();
    int commands = 0;
    int entries = 0;
    while (!log.proposed.isEmpty()) {
      assertThat(log.proposed.getFirst().entry().remaining()).isLessThanOrEqualTo(2000);
      commands += items(apply()).size();
      entries++;
    }
    home.pass();
    assertThat(commands).isEqualTo(20);
    assertThat(entries).isGreaterThan(3);
    assertThat(a.received).hasSize(20).allMatch("SET OK"::equals);
  }

  @Test
  void oversizedCommandIsRejectedAndLaterOnesProceed() {
    with(settings().withEntryBytes(2000, 10_000));
    lead();
    Client a = client();
    home.now(() -> {
      a.submit(Request.Kind.WRITE, "SET", "big", "v".repeat(20_000));
      a.submit(Request.Kind.WRITE, "SET", "x", "1");
    });
    home.pass();
    apply();
    home.pass();
    assertThat(a.received).containsExactly("SET TooLarge", "SET OK");
  }

  /**
   * An entry too large for a follower's log would stall that follower and, with two such followers,
   * the shard.
   */
  @Test
  void smallestNodeLimitBoundsCommandSize() {
    with(settings().withEntryBytes(2000, 10_000));
    lead();
    Client a = client();
    shards.peerMaxEntryBytes(6000);
    set(a, "7000 bytes", 7000);
    shards.peerMaxEntryBytes(8000);
    set(a, "7000 bytes", 7000);
    shards.peerMaxEntryBytes(Integer.MAX_VALUE);
    set(a, "above its own bound", 11_000);
    assertThat(a.received).containsExactly("SET TooLarge", "SET OK", "SET TooLarge");
  }

  private void set(Client client, String key, int bytes) {
    home.now(() -> client.submit(Request.Kind.WRITE, "SET", key, "v".repeat(bytes)));
    home.pass();
    while (!log.proposed.isEmpty()) {
      apply();
    }
    home.pass();
  }

  @Test
  void transactionIsOneItem() {
    lead();
    List<String> received = new ArrayList<>();
    Client a = client();
    home.now(() ->
        a.strand.submit(
            new Request(
                new BatchItem.Transaction(
                    List.of(), List.of(argv("SET", "x", "1"), argv("GET", "x")))) {
              @Override
              protected void onReply(Reply reply) {
                received.add(show(reply));
              }

              @Override
              protected void failed(Failure failure) {
                received.add(failure.toString());
              }
            }));
    home.pass();
    assertThat(items(apply())).hasSize(1);
    home.pass();
    assertThat(received).containsExactly("[OK, 1]");
  }

  // ------------------------------------------------------------------------------ write outcomes

  @Test
  void followerRejectsWriteWithoutProposing() {
    lead();
    log.loseLeadership();
    Client a = client().set("x", "1");
    home.pass();
    assertThat(a.received).containsExactly("SET NotLeader");
    assertThat(log.proposed).isEmpty();
  }

  @Test
  void logRejectionsAreDefinite() {
    lead();
    for (Proposal.Rejection reason : Proposal.Rejection.values()) {
      Client a = client().set("x", "1");
      home.pass();
      Proposal proposal = log.proposed.removeFirst();
      loop.runNow(() -> proposal.rejected(reason));
      home.pass();
      String expected =
          switch (reason) {
            case NOT_LEADER -> "SET NotLeader";
            case NOT_READY, CLOSED -> "SET NotReady";
            case OVERLOADED -> "SET Overloaded";
          };
      assertThat(a.received).containsExactly(expected);
    }
  }

  /**
   * Regression: the leader was not ready for the first half of a pipeline but ready for the second.
   * The second half ran, so the first could not be retried and the client got CLUSTERDOWN.
   */
  @Test
  void rejectedBatchFailsQueuedBatches() {
    for (Proposal.Rejection reason :
        List.of(Proposal.Rejection.NOT_READY, Proposal.Rejection.NOT_LEADER)) {
      with(settings());
      lead();
      Client a = client();
      a.set("x", "1");
      home.pass();
      a.set("x", "2");
      home.pass();
      Proposal first = log.proposed.removeFirst();
      loop.runNow(() -> first.rejected(reason));
      assertThat(log.proposed).as("nothing overtakes the rejected batch").isEmpty();
      home.pass();
      String rejected = reason == Proposal.Rejection.NOT_READY ? "SET NotReady" : "SET NotLeader";
      assertThat(a.received).containsExactly(rejected, rejected);
      a.set("x", "3");
      home.pass();
      assertThat(items(apply())).as("the next write proceeds").hasSize(1);
    }
  }

  @Test
  void unknownOutcomeIsReportedOnceAtDeadline() {
    lead();
    shards.start();
    Client a = client().set("x", "1");
    home.pass();
    Proposal proposal = log.proposed.getFirst();
    loop.runNow(() -> proposal.unknown("leadership was lost"));
    home.pass();
    assertThat(a.received).as("waits for the real outcome").isEmpty();
    advance(5001);
    home.pass();
    assertThat(a.received).containsExactly("SET Unknown");
    apply();
    home.pass();
    assertThat(a.received).hasSize(1);
    assertThat(shards.counters().unknownOutcomes()).isEqualTo(1);
    Client b = client().get("x");
    home.pass();
    assertThat(b.received).as("the write was applied anyway").containsExactly("GET 1");
  }

  @Test
  void writesResumeWhenAnOverdueBatchIsAppliedWithoutItsProposal() {
    lead();
    shards.start();
    Client a = client().set("x", "1");
    home.pass();
    Proposal proposal = log.proposed.removeFirst();
    for (int i = 0; i < 2; i++) {
      advance(5001);
      home.pass();
    }
    loop.runNow(() -> shard.apply(log.term, ++index, proposal.entry().duplicate(), null));
    client().set("y", "1");
    home.pass();
    advance(1);
    home.pass();

    assertThat(a.received).containsExactly("SET Unknown");
    assertThat(shards.counters().unknownOutcomes()).isEqualTo(1);
    assertThat(log.proposed).hasAtLeastOneElementOfType(WriteBatch.class);
  }

  @Test
  void formerLeaderStillReturnsRealReply() {
    lead();
    Client a = client().set("x", "1");
    home.pass();
    Proposal proposal = log.proposed.removeFirst();
    log.loseLeadership();
    loop.runNow(() -> shard.leaderChanged(null, false));
    loop.runNow(() -> proposal.unknown("leadership was lost"));
    log.term++;
    // The log no longer tracks the proposal, so the batch must be found by its ID.
    loop.runNow(() -> shard.apply(log.term - 1, ++index, proposal.entry().duplicate(), null));
    home.pass();
    assertThat(a.received).containsExactly("SET OK");
  }

  @Test
  void overwrittenEntryIsDefinitelyNotApplied() {
    lead();
    Client a = client().set("x", "1");
    home.pass();
    Proposal proposal = log.proposed.removeFirst();
    loop.runNow(() -> proposal.unknown("leadership was lost"));
    loop.runNow(proposal::overwritten);
    home.pass();
    assertThat(a.received).containsExactly("SET NotLeader");
  }

  @Test
  void lostLeadershipFailsQueuedWritesAndKeepsProposedOnes() {
    lead();
    Client a = client().set("x", "1");
    home.pass();
    Client b = client().set("y", "1");
    home.pass();
    log.loseLeadership();
    log.hint = new LeaderHint(log.term + 1, OTHER);
    loop.runNow(() -> shard.leaderChanged(log.hint, false));
    home.pass();
    assertThat(a.received).isEmpty();
    assertThat(b.received).containsExactly("SET NotLeader");
  }

  @Test
  void writeQueuedTooLongIsDefinitelyNotApplied() {
    lead();
    shards.start();
    client().set("x", "1");
    home.pass();
    Client waiting = client().set("y", "1");
    home.pass();
    advance(3001);
    home.pass();
    assertThat(waiting.received).containsExactly("SET NotReady");
  }

  @Test
  void unownedSlotIsReportedAtApply() {
    log.lead(2);
    loop.runNow(() -> shard.leaderChanged(log.hint, true));
    loop.runNow(() -> shard.pass(2, ++index));
    committed();
    CompletableFuture<LogPosition> genesis =
        shard.propose(timestamp -> new LogEntry.Genesis(timestamp, new SipHash(1, 2)));
    apply();
    assertThat(genesis).isCompleted();
    Client a = client().set("x", "1");
    home.pass();
    apply();
    home.pass();
    a.get("x");
    home.pass();
    assertThat(a.received).containsExactly("SET NotOwned", "GET NotOwned");
  }

  @Test
  void closeDistinguishesUnknownFromNotApplied() {
    lead();
    Client open = client().set("x", "1");
    home.pass();
    Client waiting = client().set("y", "1");
    home.pass();
    shards.close();
    loop.pass();
    home.pass();
    assertThat(open.received).containsExactly("SET Unknown");
    assertThat(waiting.received).containsExactly("SET NotReady");
    assertThatThrownBy(() -> shard.propose(LogEntry.Advance::new).get(1, TimeUnit.SECONDS))
        .hasCauseInstanceOf(ProposalException.class);
  }

  // ------------------------------------------------------------------------------ reads

  @Test
  void readsOfOnePassAreOneRound() {
    lead();
    threeVoters();
    Client a = client();
    Client b = client();
    home.now(() -> {
      a.submit(Request.Kind.READ, "GET", "x");
      b.submit(Request.Kind.READ, "GET", "x");
      a.submit(Request.Kind.READ, "STRLEN", "x");
    });
    home.pass();
    assertThat(termChecks).hasSize(2).allMatch(c -> c.round() == 1);
    assertThat(a.received).isEmpty();
    confirmRound();
    assertThat(a.received).containsExactly("GET nil", "STRLEN 0");
    assertThat(b.received).containsExactly("GET nil");
    assertThat(a.settled).isEqualTo(1);
    assertThat(shards.counters().readsConfirmed()).isEqualTo(3);
  }

  @Test
  void readBehindPendingWritePiggybacksWithoutBeingLogged() {
    lead();
    threeVoters();
    Client a = client();
    home.now(() -> {
      a.submit(Request.Kind.READ, "GET", "x");
      a.submit(Request.Kind.WRITE, "SET", "x", "1");
      a.submit(Request.Kind.READ, "GET", "x");
      a.submit(Request.Kind.WRITE, "SET", "x", "2");
    });
    home.pass();
    a.get("x");
    home.pass();
    assertThat(termChecks).as("no round is needed").isEmpty();
    assertThat(items(apply())).hasSize(2);
    home.pass();
    assertThat(a.received).containsExactly("GET nil", "SET OK", "GET 1", "SET OK");
    assertThat(items(apply())).as("a batch of reads only: its commit confirms them").isEmpty();
    home.pass();
    assertThat(a.received).hasSize(5).last().isEqualTo("GET 2");
  }

  @Test
  void writeWaitsForEarlierReadInRound() {
    lead();
    threeVoters();
    Client a = client().get("x");
    home.pass();
    home.now(() -> {
      a.submit(Request.Kind.WRITE, "SET", "x", "1");
      a.submit(Request.Kind.READ, "GET", "x");
    });
    home.pass();
    assertThat(log.proposed).isEmpty();
    confirmRound();
    home.pass();
    assertThat(a.received).containsExactly("GET nil");
    apply();
    home.pass();
    assertThat(a.received).containsExactly("GET nil", "SET OK", "GET 1");
  }

  /**
   * A new leader rejects a read and becomes ready a moment later. If the requests behind the read
   * ran now, the read could not be retried and its client would get CLUSTERDOWN.
   */
  @Test
  void requestsBehindLeaderlessReadAreRejectedWithIt() {
    lead();
    threeVoters();
    Client a = client().get("x");
    home.pass();
    a.get("x"); // for the next round
    home.pass();
    a.set("x", "1").get("x");
    log.applied = new LogPosition(log.term - 1, index);
    confirmRound();
    home.pass();
    assertThat(log.proposed).as("nothing overtakes the rejected read").isEmpty();
    assertThat(a.received)
        .containsExactly("GET nil", "GET NotReady", "SET NotReady", "GET NotReady");
    assertThat(a.strand.isIdle()).isTrue();

    committed();
    a.set("x", "2");
    home.pass();
    assertThat(items(apply())).as("the next write proceeds").hasSize(1);
  }

  @Test
  void readWaitsUntilItsIndexIsApplied() {
    lead();
    threeVoters();
    Client writer = client().set("x", "1");
    home.pass();
    log.committed = index + 1; // committed, not yet applied
    Client a = client().get("x");
    home.pass();
    confirmRound();
    assertThat(a.received).isEmpty();
    apply();
    home.pass();
    assertThat(writer.received).containsExactly("SET OK");
    assertThat(a.received).containsExactly("GET 1");
  }

  @Test
  void readCompletesOnceWhenApplyRacesWithWaiting() {
    lead();
    threeVoters();
    client().set("x", "1");
    home.pass();
    log.committed = index + 1;
    Client reader = client().get("x");
    home.pass();

    loop.afterNextTryRun(this::apply);
    confirmRound();
    home.pass();

    assertThat(reader.received).containsExactly("GET 1");
  }

  @Test
  void readFailsIfIndexIsNotAppliedInTime() {
    lead();
    threeVoters();
    shards.start();
    log.committed = index + 1;
    Client a = client().get("x");
    home.pass();
    confirmRound();
    advance(3001);
    home.pass();
    assertThat(a.received).containsExactly("GET Unconfirmed");
    loop.runNow(() -> shard.pass(log.term, ++index));
    home.pass();
    assertThat(a.received).hasSize(1);
  }

  @Test
  void readWithoutQuorumIsUnconfirmed() {
    lead();
    threeVoters();
    Client a = client().get("x");
    home.pass();
    advance(1001);
    home.pass();
    assertThat(a.received).containsExactly("GET Unconfirmed");
  }

  @Test
  void staleReadContactsNoPeer() {
    lead();
    client().set("x", "1");
    home.pass();
    apply();
    threeVoters();
    log.loseLeadership();
    Client a = client().send(Request.Kind.STALE_READ, "GET", "x");
    home.pass();
    assertThat(a.received).containsExactly("GET 1");
    assertThat(termChecks).isEmpty();
  }

  @Test
  void replicaReadWaitsForLeadersReadIndex() {
    lead();
    client().set("x", "1");
    home.pass();
    Proposal write = log.proposed.removeFirst();
    log.loseLeadership();
    log.hint = new LeaderHint(9, OTHER);
    loop.runNow(() -> shard.leaderChanged(log.hint, false));
    Client a = client().send(Request.Kind.REPLICA_READ, "GET", "x");
    home.pass();
    ReadIndexRequest request = readIndexRequests.removeLast();
    home.now(() ->
        shards.onReadIndexResponse(
            new ReadIndexResponse(request.incarnation(), request.number(), index + 1)));
    assertThat(a.received).isEmpty();
    loop.runNow(() -> shard.apply(log.term, ++index, write.entry().duplicate(), null));
    home.pass();
    assertThat(a.received).containsExactly("GET 1");
  }

  @Test
  void replicaReadIsResentAndFailsAtDeadline() {
    lead();
    shards.start();
    log.loseLeadership();
    log.hint = new LeaderHint(9, OTHER);
    Client a = client().send(Request.Kind.REPLICA_READ, "GET", "x");
    home.pass();
    advance(60);
    home.pass();
    assertThat(readIndexRequests).hasSize(2);
    assertThat(readIndexRequests.get(0)).isEqualTo(readIndexRequests.get(1));
    advance(1001);
    home.pass();
    assertThat(a.received).containsExactly("GET Unconfirmed");
  }

  @Test
  void replicaReadsFailWhenTheReplicaIsRemoved() {
    lead();
    log.loseLeadership();
    log.hint = new LeaderHint(9, OTHER);
    Client inFlight = client().send(Request.Kind.REPLICA_READ, "GET", "x");
    home.pass();
    Client queued = client().send(Request.Kind.REPLICA_READ, "GET", "x");
    home.pass();

    shards.remove(GROUP);
    loop.pass();
    home.pass();
    Client late = client().send(Request.Kind.REPLICA_READ, "GET", "x");
    home.pass();

    assertThat(List.of(inFlight, queued, late))
        .allSatisfy(client -> assertThat(client.received).containsExactly("GET NotReady"));
  }

  @Test
  void replicaReadsFailWhenTheReplicaIsReopened() {
    lead();
    log.loseLeadership();
    log.hint = new LeaderHint(9, OTHER);
    Client waiting = client().send(Request.Kind.REPLICA_READ, "GET", "x");
    home.pass();

    shard = open();
    runLoops();

    assertThat(waiting.received).containsExactly("GET NotReady");
  }

  @Test
  void readFailsIfTheReplicaIsRemovedBeforeItsIndexIsApplied() {
    lead();
    threeVoters();
    log.committed = index + 1;
    Client reader = client().get("x");
    home.pass();

    shards.remove(GROUP);
    loop.pass();
    confirmRound();
    home.pass();

    assertThat(reader.received).containsExactly("GET NotReady");
  }

  @Test
  void leaderRespondsWithConfirmedReadIndex() {
    lead();
    threeVoters();
    List<ReadIndexResponse> responses = new ArrayList<>();
    home.now(() -> shards.onReadIndexRequest(new ReadIndexRequest(5, 6, GROUP), responses::add));
    home.pass();
    assertThat(responses).isEmpty();
    confirmRound();
    assertThat(responses).containsExactly(new ReadIndexResponse(5, 6, index));
    log.loseLeadership();
    home.now(() -> shards.onReadIndexRequest(new ReadIndexRequest(5, 7, GROUP), responses::add));
    home.pass();
    assertThat(responses).last().isEqualTo(new ReadIndexResponse(5, 7, ReadIndexResponse.REJECTED));
  }

  // ------------------------------------------------------------------------------ time

  @Test
  void onlyReadOfExpiredKeyWaitsForTimeEntry() {
    lead();
    Client a = client().send(Request.Kind.WRITE, "SET", "x", "1", "PX", "100");
    home.pass();
    apply();
    home.pass();
    advance(150);
    Client b = client().set("y", "1");
    a.get("x");
    home.pass();
    // Whether or not b's write is already in flight with a later timestamp, a time entry decides.
    assertThat(a.received).containsExactly("SET OK");
    Client c = client().get("y");
    home.pass();
    assertThat(c.received).containsExactly("GET nil");
    a.get("y");
    home.pass();
    nanos += settings().readLingerNanos();
    home.pass();
    assertThat(a.received).as("in its connection's order, behind the read of x").hasSize(1);
    while (!log.proposed.isEmpty()) {
      apply();
    }
    home.pass();
    assertThat(a.received).containsExactly("SET OK", "GET nil", "GET 1");
    assertThat(b.received).containsExactly("SET OK");
    assertThat(shards.counters().readsBehindTime()).isEqualTo(2);
  }

  @Test
  void readsThatWaitForTimeShareOneEntryAndFailWithIt() {
    lead();
    client().send(Request.Kind.WRITE, "SET", "x", "1", "PX", "100");
    home.pass();
    apply();
    advance(150);
    Client a = client().get("x");
    Client b = client().get("x");
    home.pass();
    assertThat(log.proposed).hasSize(1);
    Proposal time = log.proposed.removeFirst();
    assertThat(EntryCodec.decode(time.entry().duplicate())).isInstanceOf(LogEntry.Advance.class);
    loop.runNow(() -> time.unknown("leadership was lost"));
    loop.pass();
    home.pass();
    assertThat(a.received).containsExactly("GET Unconfirmed");
    assertThat(b.received).containsExactly("GET Unconfirmed");
  }

  @Test
  void clockResetSweepsFirstAndOutlastsWaitingReadsAndWrites() {
    leadWithBudget(FeatureLevel.NEWEST);
    var unused = shard.propose(timestamp -> new LogEntry.Advance(timestamp + 7_200_000));
    apply();
    client().send(Request.Kind.WRITE, "SET", "gone", "1", "PX", "100");
    home.pass();
    apply();
    advance(150);
    Client reader = client().get("gone");
    client().set("inFlight", "1");
    home.pass();
    assertThat(shard.clockAheadMillis()).isGreaterThan(7_000_000);

    CompletableFuture<LogPosition> reset = shard.resetClock();
    settle();
    assertThat(reader.received).containsExactly("GET nil");
    assertThat(reset).as("the expired key is still stored").isNotDone();
    for (int i = 0; i < 2; i++) {
      advance(1000);
      home.now(() -> shard.tick(nanos));
      settle();
    }

    assertThat(reset).isCompleted();
    assertThat(shard.clockAheadMillis()).isZero();
    Client after = client().send(Request.Kind.WRITE, "SET", "x", "1", "PXAT", wallMillis + 9 + "");
    settle();
    after.get("x").get("gone");
    advance(1);
    settle();
    assertThat(after.received).containsExactly("SET OK", "GET 1", "GET nil");
  }

  @Test
  void leaderServesNothingWhileTheClocksDisagree() {
    NodeId third = new NodeId("%040x".formatted(3));
    MajorityClock clock = new MajorityClock(() -> nanos, () -> wallMillis + 7_200_000);
    clock.setPeers(List.of(OTHER, third));
    MajorityClock.Reading right = new MajorityClock.Reading(wallMillis, MajorityClock.Reading.NONE);
    clock.record(OTHER, nanos, right);
    shards.setMajorityClock(clock);
    lead();
    assertThat(shard.isLeading()).isFalse();
    Client early = client().set("x", "1").get("x");
    settle();
    assertThat(early.received).containsExactly("SET NotReady", "GET NotReady");
    assertThat(shard.queuedBytes()).isZero();

    clock.record(third, nanos, right);
    client().set("x", "1");
    home.pass();
    assertThat(apply().timestampMillis()).isEqualTo(wallMillis);
  }

  /** Runs the loops, and applies whatever is proposed. */
  private void settle() {
    do {
      loop.pass();
      home.pass();
      while (!log.proposed.isEmpty()) {
        apply();
      }
      loop.pass();
      home.pass();
    } while (!log.proposed.isEmpty());
  }

  /** Regression: the read fell back to the last entry's time and returned long-expired keys. */
  @Test
  void readOutlivingLeadershipReturnsNoExpiredKey() {
    lead();
    client().send(Request.Kind.WRITE, "SET", "x", "1", "PX", "100");
    home.pass();
    apply();
    home.pass();
    threeVoters();
    log.committed = index + 1;
    Client a = client().get("x");
    home.pass();
    confirmRound();
    advance(150);
    log.loseLeadership();
    loop.runNow(() -> shard.leaderChanged(null, false));
    loop.runNow(() -> shard.pass(log.term, ++index));
    log.proposed.removeFirst().rejected(Proposal.Rejection.NOT_LEADER); // the time entry
    loop.pass();
    home.pass();
    assertThat(a.received).containsExactly("GET NotLeader");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void pausedSweepsWaitUntilResumed(boolean byClientPause) {
    lead();
    shards.start();
    shards.setSweepsPaused(true);
    client().send(Request.Kind.WRITE, "SET", "x", "1", "PX", "100");
    home.pass();
    apply();
    for (boolean held : List.of(true, false)) {
      shards.setSweepsPaused(held && !byClientPause);
      shards.pauseSweepsWhile(() -> held && byClientPause);
      advance(200);
      home.pass();
      loop.pass();
      assertThat(log.proposed).hasSize(held ? 0 : 1);
    }
  }

  @Test
  void leaderSweepsExpiredKeys() {
    lead();
    shards.start();
    Client a = client();
    home.now(() -> {
      for (int i = 0; i < 700; i++) {
        a.submit(Request.Kind.WRITE, "SET", "k" + i, "v", "PX", "100");
      }
    });
    home.pass();
    apply();
    advance(200);
    home.pass();
    loop.pass();
    LogEntry sweep = apply();
    assertThat(((LogEntry.Sweep) sweep).keys()).hasSize(500);
    assertThat(((LogEntry.Sweep) apply()).keys()).as("the rest follows immediately").hasSize(200);
    assertThat(log.proposed).isEmpty();
    assertThat(shards.counters().sweptKeys()).isEqualTo(700);
    CompletableFuture<Long> keys = shard.onLoop(machine -> machine.keys());
    loop.pass();
    assertThat(keys).isCompletedWithValue(0L);
  }

  // ------------------------------------------------------------------------------ limits

  @Test
  void backpressureStopsAndResumesConnections() {
    with(settings().withQueuedBytes(1000, 5000, 50_000));
    lead();
    Client a = client();
    for (int i = 0; i < 30; i++) {
      a.set("k" + i, "v");
      home.pass();
    }
    assertThat(a.canKeepReading).isFalse();
    while (!log.proposed.isEmpty()) {
      apply();
      home.pass();
    }
    assertThat(a.received).hasSize(30).allMatch("SET OK"::equals);
    assertThat(a.relieved).isEqualTo(1);
    a.set("x", "1");
    assertThat(a.canKeepReading).isTrue();
  }

  @Test
  void backpressureKeepsNoClosedConnections() {
    with(settings().withQueuedBytes(100, 200, 50_000));
    lead();
    Client open = client().set("a", "v");
    home.pass();
    open.set("b", "v");
    List<Client> others = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      others.add(client().set("k" + i, "v"));
      others.getLast().closed = true;
    }
    assertThat(others).noneMatch(each -> each.canKeepReading);

    applyAll();

    assertThat(open.relieved).isEqualTo(1);
    assertThat(others).filteredOn(each -> each.relieved > 0).hasSizeLessThan(3);
  }

  @Test
  void requestsAboveMaximumAreRejectedWithoutProposing() {
    with(settings().withQueuedBytes(100, 200, 5000));
    lead();
    Client a = client();
    for (int i = 0; i < 40; i++) {
      a.set("k" + i, "v");
      home.pass();
    }
    assertThat(a.received).isNotEmpty().allMatch("SET Overloaded"::equals);
    int rejected = a.received.size();
    while (!log.proposed.isEmpty()) {
      apply();
    }
    home.pass();
    assertThat(a.received.stream().filter("SET OK"::equals)).hasSize(40 - rejected);
    assertThat(shards.counters().overloads()).isEqualTo(rejected);
  }

  // ------------------------------------------------------------------------------ log callbacks

  @Test
  void batchFromOtherNodeCompletesNoLocalRequest() {
    lead();
    LogEntry.Batch theirs =
        new LogEntry.Batch(
            new BatchId(OTHER, INCARNATION, 1),
            wallMillis,
            List.of(new BatchItem.Single(argv("SET", "x", "theirs"))));
    Client a = client().set("x", "mine");
    home.pass();
    loop.runNow(
        () -> shard.apply(log.term, ++index, ByteBuffer.wrap(EntryCodec.encode(theirs)), null));
    committed();
    assertThat(a.received).isEmpty();
    Client b = client().get("x");
    home.pass();
    assertThat(b.received).containsExactly("GET theirs");
  }

  @Test
  void checkDigestIsComputedIncrementally() {
    lead();
    Client a = client();
    home.now(() -> {
      for (int i = 0; i < 2000; i++) {
        a.submit(Request.Kind.WRITE, "SET", "k" + i, "v");
      }
    });
    home.pass();
    apply();
    CompletableFuture<LogPosition> check =
        shard.propose(timestamp -> new LogEntry.Check(timestamp, 77));
    apply();
    assertThat(check).isCompleted();
    assertThat(checks).isEmpty();
    loop.pass();
    assertThat(checks).hasSize(1);
    assertThat(checks.getFirst().checkId()).isEqualTo(77);
    assertThat(checks.getFirst().keys()).isEqualTo(2000);
  }

  @Test
  void replacedCheckIsReportedAsCanceled() {
    lead();
    loop.runNow(() -> {
      for (long id : new long[] {77, 78}) {
        shard.apply(
            log.term, ++index, ByteBuffer.wrap(EntryCodec.encode(new LogEntry.Check(0, id))), null);
      }
    });
    loop.pass();
    assertThat(checks).map(ConsistencyCheckResult::checkId).containsExactly(77L, 78L);
    assertThat(checks).map(ConsistencyCheckResult::isCanceled).containsExactly(true, false);
  }

  @Test
  void snapshotInterruptedByInstallIsNotReportedComplete() throws Exception {
    lead();
    ByteArrayOutputStream leaders = new ByteArrayOutputStream();
    List<PendingSnapshot> snapshots = new ArrayList<>();
    loop.runNow(() -> snapshots.add(shard.beginSnapshot()));
    writeSnapshot(snapshots.getLast(), leaders).join();
    loop.runNow(() -> snapshots.add(shard.beginSnapshot()));
    loop.runNow(() -> {
      try {
        shard.restore(
            snapshots.getFirst().position(), new ByteArrayInputStream(leaders.toByteArray()));
      } catch (IOException e) {
        throw new AssertionError(e);
      }
    });

    assertThatThrownBy(writeSnapshot(snapshots.getLast(), new ByteArrayOutputStream())::join)
        .hasRootCauseInstanceOf(SnapshotSupersededException.class);
  }

  /** Writes on another thread while this one runs the loop; returns the completed outcome. */
  private CompletableFuture<Void> writeSnapshot(
      PendingSnapshot snapshot, ByteArrayOutputStream out) {
    CompletableFuture<Void> written =
        CompletableFuture.runAsync(() -> {
          try {
            snapshot.writeTo(out);
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          } finally {
            snapshot.close();
          }
        });
    while (!written.isDone()) {
      loop.pass();
      Thread.onSpinWait();
    }
    loop.pass();
    return written;
  }

  @Test
  void snapshotIsPointInTimeUnderConcurrentWrites() throws Exception {
    lead();
    Client a = client();
    home.now(() -> {
      for (int i = 0; i < 3000; i++) {
        a.submit(Request.Kind.WRITE, "SET", "k" + i, "old");
      }
    });
    home.pass();
    apply();
    List<PendingSnapshot> snapshots = new ArrayList<>();
    while (!log.proposed.isEmpty()) {
      apply();
    }
    loop.runNow(() -> snapshots.add(shard.beginSnapshot()));
    PendingSnapshot snapshot = snapshots.getFirst();
    long at = index;
    assertThat(snapshot.position()).isEqualTo(new LogPosition(log.term, at));
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    CompletableFuture<Boolean> written = new CompletableFuture<>();
    Thread.ofPlatform()
        .daemon()
        .start(() -> {
          try {
            snapshot.writeTo(out);
            written.complete(true);
          } catch (IOException | RuntimeException e) {
            written.completeExceptionally(e);
          }
        });
    long deadline = System.nanoTime() + TestTimeouts.WAIT.toNanos();
    int writes = 0;
    while (!written.isDone() && System.nanoTime() - deadline < 0) {
      loop.pass();
      if (writes < 200) {
        a.set("k" + (writes * 15), "new" + writes++);
        home.pass();
        apply();
      }
      Thread.onSpinWait();
    }
    assertThat(written.get(1, TimeUnit.SECONDS)).isTrue();
    snapshot.close();
    loop.pass();
    ShardReplicaTest other = new ShardReplicaTest();
    other.loop.runNow(() -> {
      try {
        other.shard.restore(snapshot.position(), new ByteArrayInputStream(out.toByteArray()));
      } catch (IOException e) {
        throw new AssertionError(e);
      }
    });
    CompletableFuture<String> old =
        other.shard.onLoop(machine ->
            machine.keys()
                + " "
                + show(
                    machine.read(
                        requireNonNull(TABLE.find(argv("GET", "k0"))), argv("GET", "k0"), 0, 0)));
    other.loop.pass();
    assertThat(old).isCompletedWithValue("3000 old");
    loop.runNow(() -> snapshots.add(shard.beginSnapshot()));
    snapshots.getLast().close();
    loop.pass();
    assertThatThrownBy(() -> snapshots.getLast().writeTo(out))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("canceled");
  }

  @Test
  void confirmedIndexSucceedsOnlyOnLeader() {
    lead();
    CompletableFuture<Long> confirmed = shards.confirmedIndex(GROUP);
    home.pass();
    assertThat(confirmed).isCompletedWithValue(index);
    log.loseLeadership();
    CompletableFuture<Long> rejected = shards.confirmedIndex(GROUP);
    home.pass();
    assertThat(rejected).isCompletedExceptionally();
    CompletableFuture<Long> unknown = shards.confirmedIndex(new GroupId(new UUID(9, 9)));
    home.pass();
    assertThat(unknown).isCompletedExceptionally();
  }

  /**
   * Otherwise a worker, whatever its timeout, would idle for as long as its node is partitioned.
   */
  @Test
  void blockedClientOnPartitionedLeaderGetsUnknownOutcome() {
    lead();
    var unused = shard.propose(timestamp -> new LogEntry.Raise(timestamp, FeatureLevel.NEWEST));
    apply();
    Client worker = client().send(Request.Kind.WRITE, "BLPOP", "jobs", "0");
    home.pass();
    apply();
    log.loseLeadership();
    loop.runNow(() -> shard.leaderChanged(null, false));

    tickAfter(4999);
    assertThat(worker.received).as("a push may still turn out to have served it").isEmpty();
    tickAfter(1);
    assertThat(worker.received).containsExactly("BLPOP Unknown");
  }

  @Test
  void atLevel2AnExtraEntryReleasesTheReaderOfAnExpiredStreamAndSnapshotsWaitForIt() {
    Client worker = blockedReaderOfExpiredStream(2);
    assertThat(worker.received).isEmpty();
    assertThat(shard.canSnapshot()).isFalse();

    apply();
    home.pass();

    assertThat(worker.received).singleElement().asString().contains("NOGROUP");
    assertThat(shard.canSnapshot()).isTrue();
  }

  @Test
  void fromLevel3TheSweepReleasesTheReaderOfAnExpiredStream() {
    Client worker = blockedReaderOfExpiredStream(3);

    assertThat(worker.received).singleElement().asString().contains("NOGROUP");
    assertThat(shard.canSnapshot()).isTrue();
  }

  private Client blockedReaderOfExpiredStream(int level) {
    lead();
    var unused = shard.propose(timestamp -> new LogEntry.Raise(timestamp, level));
    apply();
    write("XGROUP CREATE jobs group $ MKSTREAM");
    write("PEXPIRE jobs 200");
    Client worker = write("XREADGROUP GROUP group first BLOCK 0 STREAMS jobs >");
    tickAfter(200);
    apply();
    home.pass();
    return worker;
  }

  private Client write(String line) {
    Client client = client().send(Request.Kind.WRITE, line.split(" ", -1));
    home.pass();
    apply();
    return client;
  }

  @Test
  void lostWithdrawalIsRetriedForAClientThatGotTimeout() {
    lead();
    var unused = shard.propose(timestamp -> new LogEntry.Raise(timestamp, FeatureLevel.NEWEST));
    apply();
    Client worker = client().send(Request.Kind.WRITE, "BLPOP", "jobs", "0");
    home.pass();
    tickAfter(5001);
    assertThat(worker.received).containsExactly("BLPOP Unknown");
    apply();
    Proposal withdrawal = log.proposed.removeFirst();
    assertThat(EntryCodec.decode(withdrawal.entry().duplicate()))
        .isInstanceOf(LogEntry.Withdraw.class);
    loop.runNow(() -> withdrawal.rejected(Proposal.Rejection.OVERLOADED));

    tickAfter(100);
    assertThat(log.proposed).as("the second withdrawal").hasSize(1);
    apply();
    Client producer = client().send(Request.Kind.WRITE, "RPUSH", "jobs", "a");
    home.pass();
    apply();
    home.pass();
    producer.send(Request.Kind.READ, "LLEN", "jobs");
    home.pass();
    assertThat(producer.received).containsExactly("RPUSH 1", "LLEN 1");
  }

  private void tickAfter(long millis) {
    advance(millis);
    home.now(() -> shard.tick(nanos));
    loop.pass();
    home.pass();
  }

  @Test
  void termCheckCoversOnlyHostedGroups() {
    lead();
    TermCheckResponse response =
        shards.onTermCheck(
            new TermCheckRequest(
                1,
                2,
                List.of(new GroupTerm(GROUP, 1), new GroupTerm(new GroupId(new UUID(9, 9)), 5))));
    assertThat(response)
        .isEqualTo(new TermCheckResponse(1, 2, List.of(new GroupTerm(GROUP, log.term))));
  }

  // ------------------------------------------------------------------------------ backup write
  // pause

  /** Writes that arrive after the pause starts are ordered after the snapshot point. */
  @Test
  void writesDuringPauseAreOrderedAfterCheckEntry() {
    lead();
    Client client = client();
    assertThat(shard.pauseWrites(7, 500 * MILLI)).isEqualTo(log.term);
    client.set("a", "1");
    home.pass();
    assertThat(log.proposed).isEmpty();
    assertThat(shard.pauseWrites(8, 500 * MILLI)).as("a second, concurrent pause").isNegative();
    CompletableFuture<LogPosition> snapshot = shard.checkAndResume(7);
    assertThat(apply()).isInstanceOf(LogEntry.Check.class);
    assertThat(snapshot).isCompletedWithValue(new LogPosition(log.term, index));
    assertThat(shard.isAtCheck(7)).isTrue();
    assertThat(items(apply())).hasSize(1);
    home.pass();
    assertThat(client.received).containsExactly("SET OK");
  }

  /** Otherwise a crashed backup coordinator would stall the shard. */
  @Test
  void pauseTimesOutWithoutCheckEntry() {
    lead();
    Client client = client();
    assertThat(shard.pauseWrites(7, 500 * MILLI)).isEqualTo(log.term);
    client.set("a", "1");
    home.pass();
    advance(499);
    home.pass();
    assertThat(log.proposed).isEmpty();
    advance(1);
    home.pass();
    assertThat(items(apply())).hasSize(1);
    assertThat(shard.checkAndResume(7)).isCompletedExceptionally();
    assertThat(log.proposed).isEmpty();
    log.loseLeadership();
    assertThat(shard.pauseWrites(9, 500 * MILLI)).as("a follower cannot pause writes").isNegative();
  }
}
