package io.flotilla.node.proposal;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.proposal.ReplicatedMachine.SnapshotCut;
import io.flotilla.node.proposal.ShardLog.LeaderHint;
import io.flotilla.node.proposal.ShardLog.Voters;
import io.flotilla.statemachine.apply.Check;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.metadata.NodeId;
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
 * One replica over a log that does what the test says: each row of ARCHITECTURE §3's table, the
 * order of one connection's commands, the bounds, time, and how few wake-ups a batch costs.
 */
final class ShardReplicaTest {
  private static final CommandTable TABLE = new CommandTable(Families.ALL);
  private static final NodeId SELF = new NodeId("%040x".formatted(1));
  private static final NodeId OTHER = new NodeId("%040x".formatted(2));
  private static final GroupId GROUP = new GroupId(new UUID(0, 1));
  private static final long INCARNATION = 9;
  private static final long MILLI = 1_000_000;

  private long nanos = 5_000_000_000L;
  private int looksAtTheClock;
  private long wallMillis = 1_700_000_000_000L;
  private final ManualLoop home = new ManualLoop(() -> nanos);
  private final ManualShardLoop loop = new ManualShardLoop(() -> true);
  private final ScriptedLog log = new ScriptedLog(GROUP, SELF);
  private final List<Confirm> asked = new ArrayList<>();
  private final List<ReadIndexRequest> indexesAsked = new ArrayList<>();
  private final List<Check> checks = new ArrayList<>();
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
        new ConfirmationPeers() {
          @Override
          public void confirm(NodeId to, Confirm question) {
            asked.add(question);
          }

          @Override
          public void askIndex(NodeId to, ReadIndexRequest question) {
            indexesAsked.add(question);
          }

          @Override
          public void flush() {}
        },
        settings,
        new Clocks(this::lookAtTheClock, () -> wallMillis));
  }

  private long lookAtTheClock() {
    looksAtTheClock++;
    return nanos;
  }

  private ShardReplica open() {
    return shards.open(log, loop, TABLE, (group, check) -> checks.add(check));
  }

  private void with(ProposalSettings settings) {
    shards = shards(settings);
    shard = open();
  }

  // ------------------------------------------------------------------------------ the world

  private void pass(long millis) {
    nanos += millis * MILLI;
    wallMillis += millis;
  }

  /** Elects this replica, and gives the shard its beginning and all slots. */
  private void lead() {
    log.lead(log.term + 1);
    log.hint = new LeaderHint(log.term, SELF);
    loop.runNow(() -> shard.leaderChanged(log.hint, true));
    loop.runNow(() -> shard.pass(log.term, ++index));
    committed();
    CompletableFuture<LogPosition> genesis =
        shard.propose(stamp -> new Entry.Genesis(stamp, new SipHash(1, 2)));
    apply();
    CompletableFuture<LogPosition> own =
        shard.propose(stamp -> new Entry.Own(stamp, List.of(new Entry.SlotRange(0, 16383, 1))));
    apply();
    assertThat(genesis).isCompleted();
    assertThat(own).isCompleted();
  }

  private void committed() {
    log.committed = index;
    log.applied = new LogPosition(log.term, index);
  }

  /** Commits and applies the oldest proposal. */
  private Entry apply() {
    Proposal proposal = log.proposed.removeFirst();
    Entry entry = EntryCodec.decode(proposal.entry().duplicate());
    loop.runNow(() -> shard.apply(log.term, ++index, proposal.entry().duplicate(), proposal));
    committed();
    return entry;
  }

  private void answerRound() {
    Confirm question = asked.removeLast();
    home.now(() ->
        shards.onConfirmed(
            OTHER, new Confirmed(question.incarnation(), question.round(), question.groups())));
  }

  private void threeVoters() {
    log.voters = new Voters(Set.of(SELF, OTHER, new NodeId("%040x".formatted(3))), Set.of());
  }

  private class Client implements ConnectionListener {
    final Strand strand = shard.strand(home, this);
    final List<String> heard = new ArrayList<>();
    Runnable onSettled = () -> {};
    int settled;
    int relieved;
    boolean mayGoOn = true;
    boolean closed;
    @Nullable Request last;

    Client send(Request.Kind kind, String... words) {
      home.now(() -> submit(kind, words));
      return this;
    }

    void submit(Request.Kind kind, String... words) {
      byte[][] argv = argv(words);
      last =
          new Request(kind, requireNonNull(TABLE.find(argv)), argv) {
            @Override
            protected void answered(Reply reply) {
              heard.add(words[0] + " " + show(reply));
            }

            @Override
            protected void failed(Failure failure) {
              heard.add(words[0] + " " + failure.getClass().getSimpleName());
            }

            @Override
            protected ReplyRoom room() {
              return closed ? ReplyRoom.CLOSED : ReplyRoom.ANY;
            }
          };
      mayGoOn = strand.submit(last);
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
    public void settled() {
      settled++;
      onSettled.run();
    }

    @Override
    public void relieved() {
      relieved++;
      mayGoOn = true;
    }
  }

  private static byte[][] argv(String... words) {
    byte[][] argv = new byte[words.length][];
    for (int i = 0; i < words.length; i++) {
      argv[i] = words[i].getBytes(StandardCharsets.ISO_8859_1);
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

  private static List<Item> items(Entry entry) {
    return ((Entry.Batch) entry).items();
  }

  // ------------------------------------------------------------------------------ paused reads

  private static final int MIB = 1 << 20;

  /** A client whose room for replies the test sets. It hears the length of a long string. */
  private final class Reader extends Client {
    final List<Runnable> waitingForRoom = new ArrayList<>();
    ReplyRoom room = ReplyRoom.ANY;
    int made;

    Reader read(Request.Kind kind, boolean inTransaction, int count, String... words) {
      byte[][] argv = argv(words);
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

    void makeRoom(ReplyRoom newRoom) {
      room = newRoom;
      List<Runnable> tasks = List.copyOf(waitingForRoom);
      waitingForRoom.clear();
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
      protected ReplyRoom room() {
        return room;
      }

      @Override
      protected void whenRoom(Runnable task) {
        waitingForRoom.add(task);
      }

      @Override
      protected void made(long replyBytes) {
        made++;
      }

      @Override
      protected boolean continuesTransaction() {
        return continues;
      }

      @Override
      protected void answered(Reply reply) {
        String shown = show(reply);
        heard.add(shown.length() < 1000 ? shown : shown.length() + " bytes");
      }

      @Override
      protected void failed(Failure failure) {
        heard.add(failure.getClass().getSimpleName());
      }
    }
  }

  private void runLoops() {
    for (int i = 0; i < 3; i++) {
      home.pass();
      loop.pass();
    }
  }

  private void leadWithALargeValue() {
    lead();
    client().send(Request.Kind.WRITE, "SETRANGE", "large", "" + (MIB - 1), "x").set("small", "s");
    home.pass();
    apply();
    runLoops();
  }

  @Test
  void aTurnOfReadsEndsAtItsBytesAndTheRestFollowsInLaterTurns() {
    leadWithALargeValue();
    Reader reader = new Reader().get(20, "large");
    home.pass();
    assertThat(reader.made).isEqualTo(4);
    List<Integer> madeBeforeOtherTask = new ArrayList<>();
    loop.execute(() -> madeBeforeOtherTask.add(reader.made));
    runLoops();
    assertThat(madeBeforeOtherTask).containsExactly(8);
    assertThat(reader.heard).hasSize(20).containsOnly(MIB + " bytes");
  }

  /** A socket's thread also carries the Raft heartbeats of every group of its node. */
  @ParameterizedTest
  @EnumSource(names = {"READ", "STALE_READ"})
  void slowReadsNeverRunOnTheSocketsThread(Request.Kind kind) {
    leadWithALargeValue();
    Reader quick = new Reader().read(kind, false, 1, "GET", "small");
    home.pass();
    assertThat(quick.made).isEqualTo(1);

    for (String command : List.of("KEYS sm*", "RANDOMKEY")) {
      Reader slow = new Reader().read(kind, false, 1, command.split(" ", -1));
      home.pass();
      assertThat(slow.made).as(command).isZero();
      runLoops();
      assertThat(slow.heard).singleElement().isIn("[small]", "small", "large");
    }
  }

  @Test
  void readsThatMayHideExpiredFieldsDoNotRunOnTheSocketsThread() {
    leadWithALargeValue();
    client()
        .send(Request.Kind.WRITE, "HSET", "h", "f", "1", "g", "2")
        .send(Request.Kind.WRITE, "HPEXPIRE", "h", "5", "FIELDS", "1", "f");
    home.pass();
    apply();
    runLoops();
    Reader before = new Reader().read(Request.Kind.STALE_READ, false, 1, "HGET", "h", "g");
    home.pass();
    assertThat(before.made).isEqualTo(1);

    pass(10);
    Reader after = new Reader().read(Request.Kind.STALE_READ, false, 1, "HGET", "h", "g");
    home.pass();
    assertThat(after.made).isZero();
    runLoops();
    assertThat(after.heard).containsExactly("2");
  }

  @Test
  void queuedBatchesOfSlowReadsShareOneTurnAndLetQuickReadsPass() {
    leadWithALargeValue();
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
    assertThat(slow).allMatch(each -> each.heard.size() == 1);
  }

  @Test
  void readsWaitForTheirClientWithoutADeadlineAndHoldUpNobodyElse() {
    leadWithALargeValue();
    Reader deaf = new Reader();
    deaf.room = ReplyRoom.NONE;
    deaf.get(1, "large");
    Reader other = new Reader().get(1, "small");
    runLoops();
    assertThat(other.heard).containsExactly("s");
    pass(60_000);
    home.now(() -> shard.tick(nanos));
    deaf.makeRoom(ReplyRoom.NONE);
    assertThat(deaf.heard).isEmpty();
    deaf.makeRoom(ReplyRoom.ANY);
    assertThat(deaf.heard).containsExactly(MIB + " bytes");
  }

  @Test
  void laterReadsAndWritesOfAConnectionStayBehindItsPausedReads() {
    leadWithALargeValue();
    for (Request.Kind kind : List.of(Request.Kind.STALE_READ, Request.Kind.READ)) {
      Reader reader = new Reader();
      reader.room = ReplyRoom.NONE;
      reader.read(kind, false, 1, "GET", "large");
      runLoops();
      reader.room = ReplyRoom.ANY;
      reader.read(kind, false, 1, "GET", "small");
      runLoops();
      reader.set("small", "s");
      runLoops();
      assertThat(reader.heard).isEmpty();
      assertThat(log.proposed).isEmpty();
      reader.makeRoom(ReplyRoom.ANY);
      apply();
      runLoops();
      assertThat(reader.heard).containsExactly(MIB + " bytes", "s", "SET OK");
    }
  }

  @Test
  void pausedReadsDoNotPressTheShard() {
    leadWithALargeValue();
    Reader deaf = new Reader();
    deaf.room = ReplyRoom.NONE;
    for (long sent = 0; sent <= settings().queuedBytesMax(); sent += MIB) {
      deaf.get(1, "k".repeat(MIB));
      runLoops();
    }
    assertThat(shard.isPressed()).isFalse();
    assertThat(deaf.heard).isEmpty();
  }

  @Test
  void onAFullNodeOnlyLargeRepliesWait() {
    leadWithALargeValue();
    Reader reader = new Reader();
    reader.room = ReplyRoom.SMALL;
    reader.get(1, "small").get(1, "large");
    runLoops();
    assertThat(reader.heard).containsExactly("s");
    reader.makeRoom(ReplyRoom.ANY);
    assertThat(reader.heard).containsExactly("s", MIB + " bytes");
  }

  @Test
  void pausedReadsEndWithTheirConnectionOrTheirReplica() {
    leadWithALargeValue();
    Reader gone = new Reader();
    Reader staying = new Reader();
    gone.room = ReplyRoom.NONE;
    staying.room = ReplyRoom.NONE;
    gone.get(10, "large");
    staying.get(1, "large");
    runLoops();
    gone.makeRoom(ReplyRoom.CLOSED);
    assertThat(gone.strand.isIdle()).isTrue();
    assertThat(gone.made).isZero();
    shard.close();
    staying.makeRoom(ReplyRoom.ANY);
    assertThat(staying.heard).containsExactly("NotReady");
  }

  @Test
  void aReplicasTransactionRunsInOneTurnUnderOneLimit() {
    leadWithALargeValue();
    shards.limitBy(EntryBudgets.fixed(new EntryBudget(0, 0, 6 * MIB, 0)));
    Reader reader = new Reader().read(Request.Kind.STALE_READ, true, 8, "GET", "large");
    home.pass();
    assertThat(reader.heard).hasSize(8);
    assertThat(reader.heard.subList(0, 6)).containsOnly(MIB + " bytes");
    assertThat(reader.heard.subList(6, 8)).allMatch(each -> each.startsWith("OOM"));
  }

  // ------------------------------------------------------------------------------ eviction

  /** Leads a cache with room for one value of 6000 bytes, and writes two. */
  private Client overfill() {
    lead();
    long max = shard.size().bytes() + 10_000;
    var unused = shard.propose(stamp -> new Entry.Raise(stamp, 2));
    apply();
    unused =
        shard.propose(stamp ->
            new Entry.Settle(
                stamp, 1, Map.of("maxmemory", "" + max, "maxmemory-policy", "allkeys-lru")));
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
    assertThat(((Entry.Evict) apply()).keys())
        .extracting(each -> Ascii.text(each.key()))
        .containsExactly("old");
    assertThat(items(apply())).hasSize(1);
    assertThat(log.proposed).isEmpty();
    assertThat(shards.counters().evictedKeys()).isOne();
  }

  @Test
  void anEvictionThatIsLostHoldsNobodyAndIsProposedAgain() {
    overfill().set("further", "x");
    home.pass();
    loop.runNow(() -> log.proposed.removeFirst().unknown("lost"));
    assertThat(apply()).isInstanceOf(Entry.Batch.class);
    assertThat(apply()).isInstanceOf(Entry.Evict.class);
  }

  // ------------------------------------------------------------------------------ budgets

  /** Leads a shard whose entries end after 10 000 bytes of growth or of replies. */
  private void leadWithBudget(int level) {
    shards.limitBy(EntryBudgets.fixed(new EntryBudget(1 << 30, 80_000, 80_000, 1 << 30)));
    lead();
    var unused = shard.propose(stamp -> new Entry.Raise(stamp, level));
    apply();
  }

  /** A client whose socket takes replies only when the test says so. */
  private final class SlowClient extends Client {
    final List<Runnable> waitingForRoom = new ArrayList<>();

    @Override
    public void whenDrained(Runnable task) {
      waitingForRoom.add(task);
    }

    void drain() {
      List<Runnable> tasks = List.copyOf(waitingForRoom);
      waitingForRoom.clear();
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

  /** Applies entries until none is proposed; how many there were. */
  private int applyAll() {
    for (int entries = 0; ; entries++) {
      for (int turn = 0; turn < 3 && log.proposed.isEmpty(); turn++) {
        home.pass();
        loop.pass();
        pass(10);
      }
      if (log.proposed.isEmpty()) {
        return entries;
      }
      apply();
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void commandsThatFindTheBudgetUsedUpRunInTheNextEntry(int level) {
    leadWithBudget(level);
    Client costly = client();
    Client other = client();
    home.now(() -> {
      pipeline(costly, "SETRANGE a 20000 x", "SETRANGE b 90000 x");
      pipeline(other, "INCR n", "get n", "INCR n");
    });

    assertThat(applyAll()).isGreaterThan(1);

    assertThat(other.heard).containsExactly("INCR 1", "get 1", "INCR 2");
    assertThat(costly.heard).hasSize(2).contains("SETRANGE 20001");
    assertThat(costly.heard).anyMatch(reply -> reply.startsWith("SETRANGE OOM"));
    assertThat(shard.queuedBytes()).isZero();
  }

  @Test
  void aCostlyPipelineLetsOthersPassAndGoesOnAsItsClientReads() {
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
    assertThat(other.heard).containsExactly("INCR 1");
    assertThat(costly.heard).containsExactly("SETRANGE 20001");
    assertThat(shard.queuedBytes()).as("it holds up nobody").isZero();

    costly.drain();
    applyAll();
    assertThat(costly.heard).hasSize(3);
    costly.drain();
    applyAll();

    assertThat(costly.heard)
        .containsExactly("SETRANGE 20001", "INCR 2", "SETRANGE 20001", "INCR 3");
    assertThat(shard.queuedBytes()).isZero();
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
    assertThat(costly.heard).containsExactly("SETRANGE 20001", "INCR NotLeader");
    assertThat(shard.queuedBytes()).isZero();
  }

  @Test
  void withSeveralEntriesInFlightADeferredCommandIsNotOvertaken() {
    with(settings().withEntriesInFlight(4));
    leadWithBudget(3);
    Client client = client();
    home.now(() -> pipeline(client, "SETRANGE a 20000 x", "APPEND s 1"));
    home.pass();
    home.now(() -> pipeline(client, "APPEND s 22"));

    applyAll();

    assertThat(client.heard).containsExactly("SETRANGE 20001", "APPEND 1", "APPEND 3");
  }

  @Test
  void aDeferredCommandThatALaterOneMayPassIsNotRun() {
    leadWithBudget(3);
    Client client = client();
    home.now(() -> pipeline(client, "SETRANGE a 20000 x", "APPEND s 1"));
    home.pass();
    loop.runNow(() -> log.proposed.getFirst().unknown("slow"));
    home.now(() -> pipeline(client, "APPEND s 22"));
    home.pass();

    applyAll();

    assertThat(client.heard).containsExactly("SETRANGE 20001", "APPEND Overloaded", "APPEND 2");
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void largeReadsBehindAWriteWaitForTheirClient(int level) {
    leadWithBudget(level);
    SlowClient client = new SlowClient();
    home.now(() -> pipeline(client, "SET k " + "x".repeat(20_000), "get k", "get k", "strlen k"));

    applyAll();
    assertThat(client.heard).hasSize(2);
    client.drain();
    applyAll();
    assertThat(client.heard).hasSize(3);
    client.drain();
    applyAll();
    assertThat(client.heard).hasSize(4).endsWith("strlen 20000");
  }

  @Test
  void largeReadsBetweenWritesAreAnsweredInOrderWithoutAnError() {
    leadWithBudget(3);
    Client client = client();
    home.now(() -> {
      for (int i = 0; i < 3; i++) {
        pipeline(client, "RPUSH l " + "x".repeat(20_000), "lrange l 0 -1", "lrange l 0 -1");
      }
      pipeline(client, "DEL l");
    });

    applyAll();

    assertThat(client.heard)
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
    assertThat(workers).allSatisfy(each -> assertThat(each.heard).containsExactly("BLMOVE " + job));
    assertThat(shard.waitingBytes()).isZero();
    assertThat(shard.queuedBytes()).isZero();
  }

  /** Leaves the second worker's command queued behind a hold, and one job in the list. */
  private Client deferSecondWorker(String command) {
    client().send(Request.Kind.WRITE, "BLPOP", "q", "0");
    applyAll();
    Client second = client().send(Request.Kind.WRITE, command.split(" "));
    applyAll();
    client().send(Request.Kind.WRITE, "RPUSH", "q", "x".repeat(20_000), "job");
    home.pass();
    assertThat(shard.hold(7, 500 * MILLI)).isEqualTo(log.term);
    apply();
    home.pass();
    return second;
  }

  @Test
  void aDeferredBlockedClientThatIsWithdrawnTakesNothing() {
    leadWithBudget(3);
    Client second = deferSecondWorker("BLPOP q 0");

    second.withdraw();
    pass(500);
    applyAll();

    assertThat(second.heard).containsExactly("BLPOP " + Reply.NIL_ARRAY);
    Client reader = client().send(Request.Kind.READ, "LLEN", "q");
    runLoops();
    assertThat(reader.heard).containsExactly("LLEN 1");
    assertThat(shard.queuedBytes()).isZero();
  }

  @Test
  void aDeferredBlockedClientThatIsTooLargeForAnEntryCanBeRetried() {
    shards.takeCommandsUpTo(4 * MIB);
    leadWithBudget(3);
    Client second = deferSecondWorker("BLPOP q " + "k".repeat(2 * MIB) + " 0");

    pass(500);
    home.pass();

    assertThat(log.proposed).isEmpty();
    assertThat(second.heard).containsExactly("BLPOP NotReady");
    assertThat(shard.queuedBytes()).isZero();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aSuspendedBlockingCommandRunsUnlessItsConnectionHasClosed(boolean closes) {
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
    assertThat(reader.heard).containsExactly(closes ? "LLEN 1" : "LLEN 0");
    assertThat(client.strand.isIdle()).isTrue();
    assertThat(shard.queuedBytes()).isZero();
  }

  @Test
  void aBlockedClientIsFoundThoughADeferredReadOfItsBatchIsLoggedMeanwhile() {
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

    assertThat(worker.heard).containsExactly("BLPOP [q, job]");
  }

  @Test
  void aLoggedReadDoesNotAbortAWatchOfItsKey() {
    leadWithBudget(3);
    Client client = client();
    home.now(() -> pipeline(client, "RPUSH l x", "watch l", "lrange l 0 -1", "SET other 1"));

    applyAll();

    assertThat(client.heard).contains("watch [" + index + "]");
  }

  // ------------------------------------------------------------------------------ time per command

  /** A look at the clock takes a good part of what a SET takes, which is never slow. */
  @Test
  void onlyCommandsThatMayBeSlowAreTimed() {
    lead();
    assertThat(looksToApply("SET", "k", "v")).isLessThan(10);
    assertThat(looksToApply("INCR", "n")).isLessThan(10);
    assertThat(looksToApply("LINSERT", "l", "BEFORE", "a", "b")).isGreaterThan(100);
  }

  private int looksToApply(String... words) {
    Client client = client();
    home.now(() -> {
      for (int i = 0; i < 100; i++) {
        client.submit(Request.Kind.WRITE, words);
      }
    });
    home.pass();
    int before = looksAtTheClock;
    apply();
    int looks = looksAtTheClock - before;
    home.pass();
    assertThat(client.heard).hasSize(100);
    return looks;
  }

  // ------------------------------------------------------------------------------ group commit

  /** Else the clients of a deep pipeline idle until the last of thousands is completed. */
  @Test
  void theFirstConnectionsOfALargeBatchAreToldBeforeTheLastAreCompleted() {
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
    List<Integer> heardByTheLast = new ArrayList<>();
    clients.forEach(
        client -> client.onSettled = () -> heardByTheLast.add(clients.get(3).heard.size()));
    home.pass();
    apply();
    home.pass();
    assertThat(heardByTheLast).as("two at once, each as a whole").containsExactly(0, 0, 100, 100);
    assertThat(clients)
        .allSatisfy(client -> {
          assertThat(client.settled).isEqualTo(1);
          assertThat(client.heard).hasSize(100);
        });
    assertThat(clients.get(3).heard.get(99)).isEqualTo("INCR 400");
  }

  @Test
  void whatOnePassBringsIsOneEntryAndComesBackAsOneRunOfCompletions() {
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
    assertThat(a.heard).containsExactly("SET OK", "APPEND 2");
    assertThat(b.heard).containsExactly("SET OK");
    assertThat(a.settled).isEqualTo(1);
    assertThat(b.settled).isEqualTo(1);
    assertThat(a.strand.isIdle()).isTrue();
  }

  @Test
  void whileAnEntryIsInFlightTheNextOneGathers() {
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
    assertThat(log.proposed).as("it leaves within apply, on the shard's loop").hasSize(1);
    assertThat(items(apply())).hasSize(2);
  }

  @Test
  void severalEntriesAreInFlightIfTheSettingsSaySo() {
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
  void theLingerWaitsForTheOthersAndTheTimerEndsIt() {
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
    assertThat(log.proposed).as("b is busy, and waited for").isEmpty();
    nanos += settings().lingerNanos();
    home.pass();
    assertThat(log.proposed).hasSize(1);
  }

  @Test
  void anEntryIsBoundedInCommandsAndBytes() {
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
    assertThat(a.heard).hasSize(20).allMatch("SET OK"::equals);
  }

  @Test
  void aCommandThatFitsNoEntryIsRefusedAndThoseBehindItGoOn() {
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
    assertThat(a.heard).containsExactly("SET TooLarge", "SET OK");
  }

  /**
   * An entry that a follower's log has no room for would stop that follower, and with two of them
   * the shard.
   */
  @Test
  void theLeastOfWhatTheNodesTakeBoundsACommand() {
    with(settings().withEntryBytes(2000, 10_000));
    lead();
    Client a = client();
    shards.longestEntryOfPeers(6000);
    set(a, "7000 bytes", 7000);
    shards.longestEntryOfPeers(8000);
    set(a, "7000 bytes", 7000);
    shards.longestEntryOfPeers(Integer.MAX_VALUE);
    set(a, "above its own bound", 11_000);
    assertThat(a.heard).containsExactly("SET TooLarge", "SET OK", "SET TooLarge");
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
  void aTransactionIsOneItem() {
    lead();
    List<String> heard = new ArrayList<>();
    Client a = client();
    home.now(() ->
        a.strand.submit(
            new Request(
                new Item.Transaction(List.of(), List.of(argv("SET", "x", "1"), argv("GET", "x")))) {
              @Override
              protected void answered(Reply reply) {
                heard.add(show(reply));
              }

              @Override
              protected void failed(Failure failure) {
                heard.add(failure.toString());
              }
            }));
    home.pass();
    assertThat(items(apply())).hasSize(1);
    home.pass();
    assertThat(heard).containsExactly("[OK, 1]");
  }

  // ------------------------------------------------------------------------------ the table of §3

  @Test
  void whoDoesNotLeadRefusesBeforeTheLog() {
    lead();
    log.fall();
    Client a = client().set("x", "1");
    home.pass();
    assertThat(a.heard).containsExactly("SET NotLeader");
    assertThat(log.proposed).isEmpty();
  }

  @Test
  void theLogsRefusalsAreCertain() {
    lead();
    for (Proposal.Refusal why : Proposal.Refusal.values()) {
      Client a = client().set("x", "1");
      home.pass();
      Proposal proposal = log.proposed.removeFirst();
      loop.runNow(() -> proposal.refused(why));
      home.pass();
      String expected =
          switch (why) {
            case NOT_LEADER -> "SET NotLeader";
            case NOT_READY, CLOSED -> "SET NotReady";
            case OVERLOADED -> "SET Overloaded";
          };
      assertThat(a.heard).containsExactly(expected);
    }
  }

  /**
   * A pipeline met a leader that was not ready at its first half and ready at its second: the
   * second ran, the first could not be tried again behind it, and its client heard CLUSTERDOWN.
   */
  @Test
  void whatWasGatheredBehindARefusedBatchIsRefusedWithIt() {
    for (Proposal.Refusal why : List.of(Proposal.Refusal.NOT_READY, Proposal.Refusal.NOT_LEADER)) {
      with(settings());
      lead();
      Client a = client();
      a.set("x", "1");
      home.pass();
      a.set("x", "2");
      home.pass();
      Proposal first = log.proposed.removeFirst();
      loop.runNow(() -> first.refused(why));
      assertThat(log.proposed).as("nothing overtakes what was refused").isEmpty();
      home.pass();
      String refused = why == Proposal.Refusal.NOT_READY ? "SET NotReady" : "SET NotLeader";
      assertThat(a.heard).containsExactly(refused, refused);
      a.set("x", "3");
      home.pass();
      assertThat(items(apply())).as("and the next one goes on").hasSize(1);
    }
  }

  @Test
  void anOutcomeThatIsUnknownAtTheDeadlineIsSaidToBeUnknownAndNothingMore() {
    lead();
    shards.start();
    Client a = client().set("x", "1");
    home.pass();
    Proposal proposal = log.proposed.getFirst();
    loop.runNow(() -> proposal.unknown("leadership was lost"));
    home.pass();
    assertThat(a.heard).as("the real outcome is waited for").isEmpty();
    pass(5001);
    home.pass();
    assertThat(a.heard).containsExactly("SET Unknown");
    apply();
    home.pass();
    assertThat(a.heard).hasSize(1);
    assertThat(shards.counters().unknownOutcomes()).isEqualTo(1);
    Client b = client().get("x");
    home.pass();
    assertThat(b.heard).as("it happened all the same").containsExactly("GET 1");
  }

  @Test
  void aFormerLeaderStillGivesTheRealReply() {
    lead();
    Client a = client().set("x", "1");
    home.pass();
    Proposal proposal = log.proposed.removeFirst();
    log.fall();
    loop.runNow(() -> shard.leaderChanged(null, false));
    loop.runNow(() -> proposal.unknown("leadership was lost"));
    log.term++;
    // The log has lost the proposal: the entry's own name must lead back to it.
    loop.runNow(() -> shard.apply(log.term - 1, ++index, proposal.entry().duplicate(), null));
    home.pass();
    assertThat(a.heard).containsExactly("SET OK");
  }

  @Test
  void anEntryThatWasOvertakenCertainlyDidNotHappen() {
    lead();
    Client a = client().set("x", "1");
    home.pass();
    Proposal proposal = log.proposed.removeFirst();
    loop.runNow(() -> proposal.unknown("leadership was lost"));
    loop.runNow(proposal::overtaken);
    home.pass();
    assertThat(a.heard).containsExactly("SET NotLeader");
  }

  @Test
  void lostLeadershipFailsWhatWaitsAndKeepsWhatIsOpen() {
    lead();
    Client a = client().set("x", "1");
    home.pass();
    Client b = client().set("y", "1");
    home.pass();
    log.fall();
    log.hint = new LeaderHint(log.term + 1, OTHER);
    loop.runNow(() -> shard.leaderChanged(log.hint, false));
    home.pass();
    assertThat(a.heard).isEmpty();
    assertThat(b.heard).containsExactly("SET NotLeader");
  }

  @Test
  void whatTheLogDoesNotTakeInTimeCertainlyDidNotHappen() {
    lead();
    shards.start();
    client().set("x", "1");
    home.pass();
    Client waiting = client().set("y", "1");
    home.pass();
    pass(3001);
    home.pass();
    assertThat(waiting.heard).containsExactly("SET NotReady");
  }

  @Test
  void aSlotThatTheShardDoesNotOwnIsSaidAtApply() {
    log.lead(2);
    loop.runNow(() -> shard.leaderChanged(log.hint, true));
    loop.runNow(() -> shard.pass(2, ++index));
    committed();
    CompletableFuture<LogPosition> genesis =
        shard.propose(stamp -> new Entry.Genesis(stamp, new SipHash(1, 2)));
    apply();
    assertThat(genesis).isCompleted();
    Client a = client().set("x", "1");
    home.pass();
    apply();
    home.pass();
    a.get("x");
    home.pass();
    assertThat(a.heard).containsExactly("SET NotOwned", "GET NotOwned");
  }

  @Test
  void closingTellsWhatIsCertainAndWhatIsNot() {
    lead();
    Client open = client().set("x", "1");
    home.pass();
    Client waiting = client().set("y", "1");
    home.pass();
    shards.close();
    loop.pass();
    home.pass();
    assertThat(open.heard).containsExactly("SET Unknown");
    assertThat(waiting.heard).containsExactly("SET NotReady");
    assertThatThrownBy(() -> shard.propose(Entry.Advance::new).get(1, TimeUnit.SECONDS))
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
    assertThat(asked).hasSize(2).allMatch(c -> c.round() == 1);
    assertThat(a.heard).isEmpty();
    answerRound();
    assertThat(a.heard).containsExactly("GET nil", "STRLEN 0");
    assertThat(b.heard).containsExactly("GET nil");
    assertThat(a.settled).isEqualTo(1);
    assertThat(shards.counters().readsConfirmed()).isEqualTo(3);
  }

  @Test
  void aReadBehindAnUnansweredWriteRidesInTheBatchAndIsNotInTheLog() {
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
    assertThat(asked).as("no round is needed").isEmpty();
    assertThat(items(apply())).hasSize(2);
    home.pass();
    assertThat(a.heard).containsExactly("GET nil", "SET OK", "GET 1", "SET OK");
    assertThat(items(apply())).as("a batch of reads only: its commit is their proof").isEmpty();
    home.pass();
    assertThat(a.heard).hasSize(5).last().isEqualTo("GET 2");
  }

  @Test
  void aWriteBehindAReadInARoundWaitsForIt() {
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
    answerRound();
    home.pass();
    assertThat(a.heard).containsExactly("GET nil");
    apply();
    home.pass();
    assertThat(a.heard).containsExactly("GET nil", "SET OK", "GET 1");
  }

  /**
   * A new leader refuses a read, and serves a moment later. If what stood behind the read ran now,
   * the read could not be tried again, and its client would hear CLUSTERDOWN.
   */
  @Test
  void whatWaitsBehindAReadThatFindsNoLeaderIsRefusedWithIt() {
    lead();
    threeVoters();
    Client a = client().get("x");
    home.pass();
    a.get("x"); // for the next round
    home.pass();
    a.set("x", "1").get("x");
    log.applied = new LogPosition(log.term - 1, index);
    answerRound();
    home.pass();
    assertThat(log.proposed).as("nothing overtakes what was refused").isEmpty();
    assertThat(a.heard).containsExactly("GET nil", "GET NotReady", "SET NotReady", "GET NotReady");
    assertThat(a.strand.isIdle()).isTrue();

    committed();
    a.set("x", "2");
    home.pass();
    assertThat(items(apply())).as("and the next one goes on").hasSize(1);
  }

  @Test
  void aReadWaitsUntilItsIndexIsApplied() {
    lead();
    threeVoters();
    Client writer = client().set("x", "1");
    home.pass();
    log.committed = index + 1; // committed, not yet applied
    Client a = client().get("x");
    home.pass();
    answerRound();
    assertThat(a.heard).isEmpty();
    apply();
    home.pass();
    assertThat(writer.heard).containsExactly("SET OK");
    assertThat(a.heard).containsExactly("GET 1");
  }

  @Test
  void readIsAnsweredOnceIfItsIndexIsAppliedRightAfterItBeginsToWait() {
    lead();
    threeVoters();
    client().set("x", "1");
    home.pass();
    log.committed = index + 1;
    Client reader = client().get("x");
    home.pass();

    loop.afterNextTryRun(this::apply);
    answerRound();
    home.pass();

    assertThat(reader.heard).containsExactly("GET 1");
  }

  @Test
  void aReadThatIsNotAppliedFarEnoughInTimeIsUnconfirmed() {
    lead();
    threeVoters();
    shards.start();
    log.committed = index + 1;
    Client a = client().get("x");
    home.pass();
    answerRound();
    pass(3001);
    home.pass();
    assertThat(a.heard).containsExactly("GET Unconfirmed");
    loop.runNow(() -> shard.pass(log.term, ++index));
    home.pass();
    assertThat(a.heard).hasSize(1);
  }

  @Test
  void aReadThatNobodyConfirmsIsUnconfirmed() {
    lead();
    threeVoters();
    Client a = client().get("x");
    home.pass();
    pass(1001);
    home.pass();
    assertThat(a.heard).containsExactly("GET Unconfirmed");
  }

  @Test
  void aStaleReadAsksNobody() {
    lead();
    client().set("x", "1");
    home.pass();
    apply();
    threeVoters();
    log.fall();
    Client a = client().send(Request.Kind.STALE_READ, "GET", "x");
    home.pass();
    assertThat(a.heard).containsExactly("GET 1");
    assertThat(asked).isEmpty();
  }

  @Test
  void aReplicaAsksTheLeaderAndAppliesUpToTheAnswer() {
    lead();
    client().set("x", "1");
    home.pass();
    Proposal write = log.proposed.removeFirst();
    log.fall();
    log.hint = new LeaderHint(9, OTHER);
    loop.runNow(() -> shard.leaderChanged(log.hint, false));
    Client a = client().send(Request.Kind.REPLICA_READ, "GET", "x");
    home.pass();
    ReadIndexRequest question = indexesAsked.removeLast();
    home.now(() ->
        shards.onIndexAnswered(
            new ReadIndexAnswer(question.incarnation(), question.number(), index + 1)));
    assertThat(a.heard).isEmpty();
    loop.runNow(() -> shard.apply(log.term, ++index, write.entry().duplicate(), null));
    home.pass();
    assertThat(a.heard).containsExactly("GET 1");
  }

  @Test
  void aReplicasReadIsAskedAgainAndGivenUpAtTheDeadline() {
    lead();
    shards.start();
    log.fall();
    log.hint = new LeaderHint(9, OTHER);
    Client a = client().send(Request.Kind.REPLICA_READ, "GET", "x");
    home.pass();
    pass(60);
    home.pass();
    assertThat(indexesAsked).hasSize(2);
    assertThat(indexesAsked.get(0)).isEqualTo(indexesAsked.get(1));
    pass(1001);
    home.pass();
    assertThat(a.heard).containsExactly("GET Unconfirmed");
  }

  @Test
  void replicaReadsFailWhenTheReplicaIsRemoved() {
    lead();
    log.fall();
    log.hint = new LeaderHint(9, OTHER);
    Client asking = client().send(Request.Kind.REPLICA_READ, "GET", "x");
    home.pass();
    Client queued = client().send(Request.Kind.REPLICA_READ, "GET", "x");
    home.pass();

    shards.forget(GROUP);
    loop.pass();
    home.pass();
    Client late = client().send(Request.Kind.REPLICA_READ, "GET", "x");
    home.pass();

    assertThat(List.of(asking, queued, late))
        .allSatisfy(client -> assertThat(client.heard).containsExactly("GET NotReady"));
  }

  @Test
  void replicaReadsFailWhenTheReplicaIsReopened() {
    lead();
    log.fall();
    log.hint = new LeaderHint(9, OTHER);
    Client waiting = client().send(Request.Kind.REPLICA_READ, "GET", "x");
    home.pass();

    shard = open();
    runLoops();

    assertThat(waiting.heard).containsExactly("GET NotReady");
  }

  @Test
  void readFailsIfTheReplicaIsRemovedBeforeItsIndexIsApplied() {
    lead();
    threeVoters();
    log.committed = index + 1;
    Client reader = client().get("x");
    home.pass();

    shards.forget(GROUP);
    loop.pass();
    answerRound();
    home.pass();

    assertThat(reader.heard).containsExactly("GET NotReady");
  }

  @Test
  void theLeaderAnswersAReplicaWithAConfirmedIndex() {
    lead();
    threeVoters();
    List<ReadIndexAnswer> answers = new ArrayList<>();
    home.now(() -> shards.onIndexAsked(new ReadIndexRequest(5, 6, GROUP), answers::add));
    home.pass();
    assertThat(answers).isEmpty();
    answerRound();
    assertThat(answers).containsExactly(new ReadIndexAnswer(5, 6, index));
    log.fall();
    home.now(() -> shards.onIndexAsked(new ReadIndexRequest(5, 7, GROUP), answers::add));
    home.pass();
    assertThat(answers).last().isEqualTo(new ReadIndexAnswer(5, 7, ReadIndexAnswer.REFUSED));
  }

  // ------------------------------------------------------------------------------ time

  @Test
  void aReadBeyondADeadlineWaitsForATimeEntryAndOthersDoNot() {
    lead();
    Client a = client().send(Request.Kind.WRITE, "SET", "x", "1", "PX", "100");
    home.pass();
    apply();
    home.pass();
    pass(150);
    Client b = client().set("y", "1");
    a.get("x");
    home.pass();
    // b's write is in flight under a later stamp already, or not: either way a time entry decides.
    assertThat(a.heard).containsExactly("SET OK");
    Client c = client().get("y");
    home.pass();
    assertThat(c.heard).containsExactly("GET nil");
    a.get("y");
    home.pass();
    nanos += settings().readLingerNanos();
    home.pass();
    assertThat(a.heard).as("in its connection's order, behind the read of x").hasSize(1);
    while (!log.proposed.isEmpty()) {
      apply();
    }
    home.pass();
    assertThat(a.heard).containsExactly("SET OK", "GET nil", "GET 1");
    assertThat(b.heard).containsExactly("SET OK");
    assertThat(shards.counters().readsBehindTime()).isEqualTo(2);
  }

  @Test
  void readsThatWaitForTimeShareOneEntryAndFailWithIt() {
    lead();
    client().send(Request.Kind.WRITE, "SET", "x", "1", "PX", "100");
    home.pass();
    apply();
    pass(150);
    Client a = client().get("x");
    Client b = client().get("x");
    home.pass();
    assertThat(log.proposed).hasSize(1);
    Proposal time = log.proposed.removeFirst();
    assertThat(EntryCodec.decode(time.entry().duplicate())).isInstanceOf(Entry.Advance.class);
    loop.runNow(() -> time.unknown("leadership was lost"));
    loop.pass();
    home.pass();
    assertThat(a.heard).containsExactly("GET Unconfirmed");
    assertThat(b.heard).containsExactly("GET Unconfirmed");
  }

  /** Once it fell back to the time of the last entry, and showed what had expired long ago. */
  @Test
  void aReadThatOutlivesItsLeadershipShowsNothingExpired() {
    lead();
    client().send(Request.Kind.WRITE, "SET", "x", "1", "PX", "100");
    home.pass();
    apply();
    home.pass();
    threeVoters();
    log.committed = index + 1;
    Client a = client().get("x");
    home.pass();
    answerRound();
    pass(150);
    log.fall();
    loop.runNow(() -> shard.leaderChanged(null, false));
    loop.runNow(() -> shard.pass(log.term, ++index));
    log.proposed.removeFirst().refused(Proposal.Refusal.NOT_LEADER); // the time entry
    loop.pass();
    home.pass();
    assertThat(a.heard).containsExactly("GET NotLeader");
  }

  @Test
  void sweepsThatAreHeldWaitUntilTheyAreLetGo() {
    lead();
    shards.start();
    shards.holdSweeps(true);
    client().send(Request.Kind.WRITE, "SET", "x", "1", "PX", "100");
    home.pass();
    apply();
    for (boolean held : List.of(true, false)) {
      shards.holdSweeps(held);
      pass(200);
      home.pass();
      loop.pass();
      assertThat(log.proposed).hasSize(held ? 0 : 1);
    }
  }

  @Test
  void theLeaderSweepsWhatHasExpired() {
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
    pass(200);
    home.pass();
    loop.pass();
    Entry sweep = apply();
    assertThat(((Entry.Sweep) sweep).keys()).hasSize(500);
    assertThat(((Entry.Sweep) apply()).keys()).as("the rest follows at once").hasSize(200);
    assertThat(log.proposed).isEmpty();
    assertThat(shards.counters().sweptKeys()).isEqualTo(700);
    CompletableFuture<Long> keys = shard.onLoop(machine -> machine.keys());
    loop.pass();
    assertThat(keys).isCompletedWithValue(0L);
  }

  // ------------------------------------------------------------------------------ bounds

  @Test
  void aPressedShardStopsItsConnectionsAndRelievesThem() {
    with(settings().withQueuedBytes(1000, 5000, 50_000));
    lead();
    Client a = client();
    for (int i = 0; i < 30; i++) {
      a.set("k" + i, "v");
      home.pass();
    }
    assertThat(a.mayGoOn).isFalse();
    while (!log.proposed.isEmpty()) {
      apply();
      home.pass();
    }
    assertThat(a.heard).hasSize(30).allMatch("SET OK"::equals);
    assertThat(a.relieved).isEqualTo(1);
    a.set("x", "1");
    assertThat(a.mayGoOn).isTrue();
  }

  @Test
  void beyondTheMaximumRequestsAreRefusedBeforeTheLog() {
    with(settings().withQueuedBytes(100, 200, 5000));
    lead();
    Client a = client();
    for (int i = 0; i < 40; i++) {
      a.set("k" + i, "v");
      home.pass();
    }
    assertThat(a.heard).isNotEmpty().allMatch("SET Overloaded"::equals);
    int refused = a.heard.size();
    while (!log.proposed.isEmpty()) {
      apply();
    }
    home.pass();
    assertThat(a.heard.stream().filter("SET OK"::equals)).hasSize(40 - refused);
    assertThat(shards.counters().overloads()).isEqualTo(refused);
  }

  // ------------------------------------------------------------------------------ the log's side

  @Test
  void anotherNodesBatchIsAppliedWithoutAnAsker() {
    lead();
    Entry.Batch theirs =
        new Entry.Batch(
            new BatchId(OTHER, INCARNATION, 1),
            wallMillis,
            List.of(new Item.Single(argv("SET", "x", "theirs"))));
    Client a = client().set("x", "mine");
    home.pass();
    loop.runNow(
        () -> shard.apply(log.term, ++index, ByteBuffer.wrap(EntryCodec.encode(theirs)), null));
    committed();
    assertThat(a.heard).isEmpty();
    Client b = client().get("x");
    home.pass();
    assertThat(b.heard).containsExactly("GET theirs");
  }

  @Test
  void aCheckIsDigestedBetweenTurns() {
    lead();
    Client a = client();
    home.now(() -> {
      for (int i = 0; i < 2000; i++) {
        a.submit(Request.Kind.WRITE, "SET", "k" + i, "v");
      }
    });
    home.pass();
    apply();
    CompletableFuture<LogPosition> check = shard.propose(stamp -> new Entry.Check(stamp, 77));
    apply();
    assertThat(check).isCompleted();
    assertThat(checks).isEmpty();
    loop.pass();
    assertThat(checks).hasSize(1);
    assertThat(checks.getFirst().checkId()).isEqualTo(77);
    assertThat(checks.getFirst().keys()).isEqualTo(2000);
  }

  @Test
  void aSnapshotThatAnInstallInterruptsIsNotReportedAsComplete() throws Exception {
    lead();
    ByteArrayOutputStream leaders = new ByteArrayOutputStream();
    List<SnapshotCut> cuts = new ArrayList<>();
    loop.runNow(() -> cuts.add(shard.beginSnapshot()));
    writeSnapshot(cuts.getLast(), leaders).join();
    loop.runNow(() -> cuts.add(shard.beginSnapshot()));
    loop.runNow(() -> {
      try {
        shard.restore(cuts.getFirst().position(), new ByteArrayInputStream(leaders.toByteArray()));
      } catch (IOException e) {
        throw new AssertionError(e);
      }
    });

    assertThatThrownBy(writeSnapshot(cuts.getLast(), new ByteArrayOutputStream())::join)
        .hasRootCauseInstanceOf(SnapshotSupersededException.class);
  }

  /** Writes on another thread while this one runs the loop; returns the completed outcome. */
  private CompletableFuture<Void> writeSnapshot(SnapshotCut cut, ByteArrayOutputStream out) {
    CompletableFuture<Void> written =
        CompletableFuture.runAsync(() -> {
          try {
            cut.writeTo(out);
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          } finally {
            cut.close();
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
  void aSnapshotIsAnExactCutWhileWritesGoOn() throws Exception {
    lead();
    Client a = client();
    home.now(() -> {
      for (int i = 0; i < 3000; i++) {
        a.submit(Request.Kind.WRITE, "SET", "k" + i, "old");
      }
    });
    home.pass();
    apply();
    List<SnapshotCut> cuts = new ArrayList<>();
    while (!log.proposed.isEmpty()) {
      apply();
    }
    loop.runNow(() -> cuts.add(shard.beginSnapshot()));
    SnapshotCut cut = cuts.getFirst();
    long at = index;
    assertThat(cut.position()).isEqualTo(new LogPosition(log.term, at));
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    CompletableFuture<Boolean> written = new CompletableFuture<>();
    Thread.ofPlatform()
        .daemon()
        .start(() -> {
          try {
            cut.writeTo(out);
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
    cut.close();
    loop.pass();
    ShardReplicaTest other = new ShardReplicaTest();
    other.loop.runNow(() -> {
      try {
        other.shard.restore(cut.position(), new ByteArrayInputStream(out.toByteArray()));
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
    loop.runNow(() -> cuts.add(shard.beginSnapshot()));
    cuts.getLast().close();
    loop.pass();
    assertThatThrownBy(() -> cuts.getLast().writeTo(out))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("given up");
  }

  @Test
  void aConfirmedIndexIsToldToWhoeverWantsToWaitForIt() {
    lead();
    CompletableFuture<Long> confirmed = shards.confirmedIndex(GROUP);
    home.pass();
    assertThat(confirmed).isCompletedWithValue(index);
    log.fall();
    CompletableFuture<Long> refused = shards.confirmedIndex(GROUP);
    home.pass();
    assertThat(refused).isCompletedExceptionally();
    CompletableFuture<Long> unknown = shards.confirmedIndex(new GroupId(new UUID(9, 9)));
    home.pass();
    assertThat(unknown).isCompletedExceptionally();
  }

  /** Else a worker, whatever its time-out, would be idle for as long as its node is cut off. */
  @Test
  void whoWaitsAtALeaderThatIsCutOffIsToldThatTheOutcomeIsUnknown() {
    lead();
    var unused = shard.propose(stamp -> new Entry.Raise(stamp, FeatureLevel.NEWEST));
    apply();
    Client worker = client().send(Request.Kind.WRITE, "BLPOP", "jobs", "0");
    home.pass();
    apply();
    log.fall();
    loop.runNow(() -> shard.leaderChanged(null, false));

    tickAfter(4999);
    assertThat(worker.heard).as("a push may yet turn out to have served it").isEmpty();
    tickAfter(1);
    assertThat(worker.heard).containsExactly("BLPOP Unknown");
  }

  @Test
  void atLevel2AnExtraEntryReleasesTheReaderOfAnExpiredStreamAndSnapshotsWaitForIt() {
    Client worker = readerOfAStreamThatIsSwept(2);
    assertThat(worker.heard).isEmpty();
    assertThat(shard.canSnapshot()).isFalse();

    apply();
    home.pass();

    assertThat(worker.heard).singleElement().asString().contains("NOGROUP");
    assertThat(shard.canSnapshot()).isTrue();
  }

  @Test
  void fromLevel3TheSweepReleasesTheReaderOfAnExpiredStream() {
    Client worker = readerOfAStreamThatIsSwept(3);

    assertThat(worker.heard).singleElement().asString().contains("NOGROUP");
    assertThat(shard.canSnapshot()).isTrue();
  }

  private Client readerOfAStreamThatIsSwept(int level) {
    lead();
    var unused = shard.propose(stamp -> new Entry.Raise(stamp, level));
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
    var unused = shard.propose(stamp -> new Entry.Raise(stamp, FeatureLevel.NEWEST));
    apply();
    Client worker = client().send(Request.Kind.WRITE, "BLPOP", "jobs", "0");
    home.pass();
    tickAfter(5001);
    assertThat(worker.heard).containsExactly("BLPOP Unknown");
    apply();
    Proposal withdrawal = log.proposed.removeFirst();
    assertThat(EntryCodec.decode(withdrawal.entry().duplicate()))
        .isInstanceOf(Entry.Withdraw.class);
    loop.runNow(() -> withdrawal.refused(Proposal.Refusal.OVERLOADED));

    tickAfter(100);
    assertThat(log.proposed).as("the second withdrawal").hasSize(1);
    apply();
    Client producer = client().send(Request.Kind.WRITE, "RPUSH", "jobs", "a");
    home.pass();
    apply();
    home.pass();
    producer.send(Request.Kind.READ, "LLEN", "jobs");
    home.pass();
    assertThat(producer.heard).containsExactly("RPUSH 1", "LLEN 1");
  }

  private void tickAfter(long millis) {
    pass(millis);
    home.now(() -> shard.tick(nanos));
    loop.pass();
    home.pass();
  }

  @Test
  void aNodeAnswersForTheTermsOfTheGroupsThatItHas() {
    lead();
    Confirmed answer =
        shards.onConfirm(
            new Confirm(
                1,
                2,
                List.of(new GroupTerm(GROUP, 1), new GroupTerm(new GroupId(new UUID(9, 9)), 5))));
    assertThat(answer).isEqualTo(new Confirmed(1, 2, List.of(new GroupTerm(GROUP, log.term))));
  }

  // ------------------------------------------------------------------------------ a backup's cut

  /** What is acknowledged after the hold began is behind the cut, whatever came in meanwhile. */
  @Test
  void whatComesDuringAHoldStandsBehindTheCutThatEndsIt() {
    lead();
    Client client = client();
    assertThat(shard.hold(7, 500 * MILLI)).isEqualTo(log.term);
    client.set("a", "1");
    home.pass();
    assertThat(log.proposed).isEmpty();
    assertThat(shard.hold(8, 500 * MILLI)).as("another's hold").isNegative();
    CompletableFuture<LogPosition> cut = shard.cut(7);
    assertThat(apply()).isInstanceOf(Entry.Check.class);
    assertThat(cut).isCompletedWithValue(new LogPosition(log.term, index));
    assertThat(shard.isAtCheck(7)).isTrue();
    assertThat(items(apply())).hasSize(1);
    home.pass();
    assertThat(client.heard).containsExactly("SET OK");
  }

  /** Else a backup whose maker has died would stop the shard. */
  @Test
  void aHoldEndsByItselfAndThenThereIsNoCut() {
    lead();
    Client client = client();
    assertThat(shard.hold(7, 500 * MILLI)).isEqualTo(log.term);
    client.set("a", "1");
    home.pass();
    pass(499);
    home.pass();
    assertThat(log.proposed).isEmpty();
    pass(1);
    home.pass();
    assertThat(items(apply())).hasSize(1);
    assertThat(shard.cut(7)).isCompletedExceptionally();
    assertThat(log.proposed).isEmpty();
    log.fall();
    assertThat(shard.hold(9, 500 * MILLI)).as("who does not lead holds nothing").isNegative();
  }
}
