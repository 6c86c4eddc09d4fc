package io.flotilla.node.shard;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.hooks.EntryBudgets;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.node.shard.hooks.ShardMemoryQuotas;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.archive.CutFinder;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.StepResult;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** How a leader makes requests wait for the locks of transactions across shards. */
final class LockWaitsTest {
  private static final ShardId HOME = new ShardId("5".repeat(40));
  private static final Dependencies DECIDED = Dependencies.on(HOME, 7);
  private static final long MILLI = 1_000_000;

  /** The label of a request of which an earlier copy may have run. */
  private static final String RESENT = "resent";

  private final ProposalSettings settings = ProposalSettings.defaults();
  private final ScriptedNode node = new ScriptedNode(settings, new HeapPlan(512 << 20));
  private final ScriptedNode.Shard shard = node.lead();

  /** The outcomes of all clients, in order. */
  private final List<String> outcomes = new ArrayList<>();

  private long sender;
  private long number;
  private int loggedItems;
  private Reply lastReply = Reply.NIL;
  private Dependencies loggedDependencies = Dependencies.NONE;
  private ReplyCapacity capacity = ReplyCapacity.ANY;

  @BeforeEach
  void raiseAndRegister() {
    var unused = shard.replica.propose(time -> new LogEntry.Raise(time, FeatureLevel.NEWEST));
    settle();
    CompletableFuture<Long> opened = shard.replica.openSender(ScriptedNode.SELF, 1);
    settle();
    sender = opened.join();
  }

  @Test
  void connectionWaitsInOrderWithoutLoggingAgainAndDelaysNoOther() {
    TransactionId id = lock("a");
    new Client().write("INCR a").write("INCR b").read("GET b");
    new Client().write("INCR c");
    assertThat(settle()).containsExactly("INCR c: 1");
    int logged = loggedItems;
    assertThat(tick(100 * MILLI)).isEmpty();
    assertThat(loggedItems).isEqualTo(logged);
    assertThat(shard.replica.queuedBytes()).isZero();

    commit(id, "SET a 10");
    assertThat(settle()).containsExactly("COMMIT: OK", "INCR a: 11", "INCR b: 1", "GET b: 1");
    assertThat(shard.replica.queuedBytes()).isZero();
  }

  @Test
  void transactionOvertakesThrottledWritesWithoutPostponingThem() {
    engageThrottle();
    new Client().write("SET bulk " + "x".repeat(settings.entryBytes())).write("INCR n");
    assertThat(tick(300 * MILLI)).isEmpty();

    commit(lock("a"), "SET a 1");
    assertThat(settle()).containsExactly("COMMIT: OK");
    assertThat(tick(200 * MILLI)).singleElement().asString().startsWith("SET bulk");
  }

  @Test
  void largeCommitIsNotThrottledButDelaysTheNextTransaction() {
    TransactionId id = lock("a");
    engageThrottle();
    queueFullBatches(3);
    commit(id, "SET a " + "x".repeat(100_000));
    assertThat(settle()).containsExactly("COMMIT: OK");

    new Client().lock(false, "b");
    assertThat(tick(400 * MILLI)).isEmpty();
    assertThat(tick(100 * MILLI)).hasSize(2).contains("LOCK b: array");
  }

  @Test
  void lockWaitsDoNotExtendTheDelayOfThrottledWrites() {
    TransactionId id = lock("a");
    new Client().write("INCR a");
    engageThrottle();
    queueFullBatches(4);
    assertThat(tick(400 * MILLI)).isEmpty();
    commit(id);
    assertThat(settle()).contains("COMMIT: OK");

    assertThat(tick(1100 * MILLI)).filteredOn(each -> each.startsWith("SET bulk")).hasSize(4);
  }

  @Test
  void stepAlsoOvertakesThrottledWritesThatAreDue() {
    TransactionId id = lock("a");
    engageThrottle();
    queueFullBatches(4);
    node.nanos += 1500 * MILLI;
    commit(id);

    assertThat(settle()).hasSize(5).startsWith("COMMIT: OK");
  }

  private void queueFullBatches(int count) {
    for (int i = 0; i < count; i++) {
      new Client().write("SET bulk " + "x".repeat(settings.entryBytes()));
    }
    assertThat(settle()).isEmpty();
  }

  @Test
  void throttleLetsNoLockOvertakeAnEarlierWaiter() {
    TransactionId id = lock("a");
    new Client().write("INCR a");
    settle();
    engageThrottle();
    new Client().lock(true, "a");
    settle();

    commit(id, "SET a 10");
    assertThat(settle()).containsExactly("COMMIT: OK", "INCR a: 11", "LOCK a: array");
  }

  private void engageThrottle() {
    new Client().write("INCR before");
    settle();
    shard.replica.writeThrottle().engageWhile(() -> true);
  }

  @Test
  void commitAboveTheLeadersCommandLimitUnlocksItsKeys() {
    node.shards.setMaxCommandBytes(1 << 20);
    TransactionId id = lock("a");
    new Client().read("STRLEN a");

    commit(id, "SET a " + "x".repeat(20 << 20));

    assertThat(settle()).containsExactly("COMMIT: OK", "STRLEN a: " + (20 << 20));
  }

  @Test
  void evaluationUsesTheCurrentBudgetAndReservesItsGrowthUntilTheCommit() {
    TransactionId first = lock("a");
    TransactionId second = lock("b");
    new Client().evaluate(first, "SETRANGE a 100000 x");
    assertThat(settle()).containsExactly("EVALUATE: array");
    assertThat(shard.replica.size().reservedBytes()).isGreaterThan(100_000);

    node.shards.setBudgets(EntryBudgets.fixed(new EntryBudget(1000, 1 << 20, 1 << 20, 1 << 20)));
    new Client().evaluate(second, "SETRANGE b 100000 x");
    assertThat(settle()).singleElement().asString().contains("OOM");

    commit(first, "SETRANGE a 100000 x");
    assertThat(settle()).containsExactly("COMMIT: OK");
    assertThat(shard.replica.size().reservedBytes()).isZero();
    assertThat(shard.replica.size().bytes()).isGreaterThan(100_000);
  }

  @Test
  void lockThatWaitedLearnsThatTheHolderExceededMaxmemory() {
    node.shards.setMemoryQuotas(
        new ShardMemoryQuotas() {
          @Override
          public long quotaBytes(GroupId group, long maxBytes) {
            return maxBytes;
          }

          @Override
          public boolean isFull() {
            return shard.replica.size().bytes() > 1_000_000;
          }
        });
    TransactionId first = lock("a");
    TransactionId second = nextId();
    new Client().step("LOCK", lockStep(second, true, "a"));
    new Client().lock(true, "a");
    assertThat(settle()).isEmpty();

    commit(first, "SETRANGE a 10 x");
    settle();
    assertThat(((StepResult.Locked) StepResult.of(lastReply)).overLimit()).isFalse();
    commit(second, "SETRANGE a 1000000 x");
    settle();
    assertThat(((StepResult.Locked) StepResult.of(lastReply)).overLimit()).isTrue();
  }

  @Test
  void locksKeepTheGrowthOfTheirEntryWithoutAnEvaluationOnThisReplica() {
    node.shards.setBudgets(EntryBudgets.fixed(new EntryBudget(1 << 20, 8000, 1 << 20, 1 << 20)));
    TransactionId early = lock("a");
    node.shards.setBudgets(EntryBudgets.fixed(new EntryBudget(1 << 20, 800, 1 << 20, 1 << 20)));
    new Client().write("INCR c");
    settle();
    TransactionId late = lock("b");
    assertThat(shard.replica.size().lockedGrowthBytes()).isEqualTo(9000);

    commit(early);
    settle();
    assertThat(shard.replica.size().lockedGrowthBytes()).isEqualTo(900);
    commit(late);
    settle();
    assertThat(shard.replica.size().lockedGrowthBytes()).isZero();
  }

  /** A waiter keeps its sender's floor from rising, so no later reply is released. */
  @Test
  void keptRepliesStayWithinThePool() {
    MemoryPool pool = node.shards.heap().pool();
    pool.resize(60 << 20);
    new Client().write("SETRANGE a 1000000 x");
    for (int i = 0; i < 40; i++) {
      new Client().forward("GETEX", argv("GETEX a"), 0);
      settle();
    }

    CompletableFuture<Long> kept = shard.replica.onLoop(machine -> machine.keptReplies().bytes());
    settle();
    assertThat(pool.reservedBytes(MemoryUse.KEPT_REPLIES))
        .isEqualTo(kept.join())
        .isBetween(10L << 20, 20L << 20);
  }

  @Test
  void locksAndWaitersAreReservedUntilTheReplicaCloses() {
    MemoryPool pool = node.shards.heap().pool();
    lock("a");
    new Client().write("BLPOP b 0");
    settle();
    assertThat(pool.reservedBytes(MemoryUse.LOCKS)).isPositive();
    assertThat(pool.reservedBytes(MemoryUse.WAITERS)).isPositive();

    shard.replica.close();
    settle();

    assertThat(pool.reservedBytes()).isZero();
  }

  @ParameterizedTest
  @CsvSource({"0, false", "470, true"})
  void copiesOfOpenTransactionsGetLessMemoryOnAFullHeap(long dataMebibytes, boolean refused) {
    node.shards.setMaxCommandBytes(8 << 20);
    node.shards.heap().pool().addData(dataMebibytes << 20);
    node.shards.setBudgets(
        EntryBudgets.fixed(new EntryBudget(1 << 30, 40 << 20, 16 << 20, 1 << 20)));

    for (int i = 0; i < 8; i++) {
      new Client().evaluate(lock("k" + i), "SET k" + i + " " + "x".repeat(4_000_000));
      settle();
    }

    assertThat(StepResult.of(lastReply))
        .isInstanceOf(refused ? StepResult.Refusal.class : StepResult.Evaluated.class);
  }

  @Test
  void chunkedCommitKeepsItsDependenciesInItsEntry() {
    commit(lock("a"), "SET a " + "x".repeat(5 << 20));
    settle();
    assertThat(loggedDependencies).isEqualTo(DECIDED);
  }

  @Test
  void readBeforeWriteOfItsConnectionWaitsWithIt() {
    TransactionId id = lock("a");
    new Client().read("GET a").write("INCR b");
    new Client().read("WATCH a").write("INCR c");
    new Client().write("INCR d").read("GET a").read("GET d");
    assertThat(settle()).containsExactly("INCR d: 1");
    commit(id, "SET a 10");
    assertThat(settle())
        .containsSubsequence("GET a: 10", "INCR b: 1")
        .containsSubsequence("WATCH a: array", "INCR c: 1")
        .containsSubsequence("GET a: 10", "GET d: 1");
  }

  @Test
  void nextRunOfConnectionWaitsBehindItsPredecessor() {
    TransactionId id = lock("a");
    new Client().forward("INCR a", SimulatedShard.argv("INCR", "a"), 0);
    settle();
    new Client().forward("INCR b", SimulatedShard.argv("INCR", "b"), number);
    assertThat(settle()).isEmpty();
    commit(id);
    assertThat(settle()).containsExactly("COMMIT: OK", "INCR a: 1", "INCR b: 1");
  }

  @Test
  void lockNeverOvertakesWaitingWrite() {
    TransactionId id = lock("a");
    new Client().write("INCR a");
    settle();
    new Client().lock(false, "a").evaluate();
    new Client().lock(true, "a");
    new Client().lock(false, "b");
    assertThat(settle())
        .containsExactlyInAnyOrder("LOCK a: CONFLICT", "EVALUATE: LOCKS_LOST", "LOCK b: array");

    commit(id);
    assertThat(settle()).containsExactly("COMMIT: OK", "INCR a: 1", "LOCK a: array");
  }

  /** The write cannot share the entry of an unlock, whose review returns the next LOCK. */
  @Test
  void largeWriteIsNotOvertakenByEveryWaitingLock() {
    TransactionId holder = lock("a");
    new Client().write("SET a " + "x".repeat(settings.entryBytes()));
    settle();
    List<TransactionId> waiting = List.of(nextId(), nextId(), nextId());
    waiting.forEach(id -> new Client().step("LOCK", lockStep(id, true, "a")));
    assertThat(settle()).isEmpty();

    commit(holder);
    List<String> served = new ArrayList<>(settle());
    commit(waiting.getFirst());
    served.addAll(settle());

    assertThat(served).containsOnlyOnce("SET a xxxxxxxxxxxxxx: OK");
  }

  @Test
  void refusedLockOfAHolderDelaysWritesOnlyUntilTheNextTick() {
    TransactionId id = lock("a");
    TransactionId other = lock("b");
    new Client().step("LOCK b", lockStep(id, false, "b"));
    assertThat(settle()).containsExactly("LOCK b: CONFLICT");
    commit(other);
    settle();

    new Client().forward("INCR b", argv("INCR b"), 0);
    List<String> served = new ArrayList<>(settle());
    served.addAll(tick(100 * MILLI));

    assertThat(served).containsExactly("INCR b: 1");
  }

  @Test
  void lockNeverOvertakesWaitingRead() {
    TransactionId id = lock("a");
    new Client().read("MGET a b");
    assertThat(settle()).isEmpty();
    new Client().lock(true, "b");
    assertThat(settle()).isEmpty();
    commit(id);
    assertThat(settle()).containsSubsequence("MGET a b: array", "LOCK b: array");
  }

  @Test
  void holderMayLockFurtherKeysAheadOfWaiters() {
    TransactionId id = lock("a");
    new Client().write("MSET a 1 b 1");
    settle();
    new Client().step("LOCK b", lockStep(id, false, "b"));
    assertThat(settle()).containsExactly("LOCK b: array");
  }

  @Test
  void waitingLocksOfHotKeyAreGrantedInOrderWithLinearLogTraffic() {
    List<TransactionId> ids = new ArrayList<>(List.of(lock("hot")));
    int waiters = 50;
    int before = loggedItems;
    for (int i = 0; i < waiters; i++) {
      ids.add(nextId());
      new Client().step("LOCK " + i, lockStep(ids.getLast(), true, "hot"));
    }
    assertThat(settle()).isEmpty();
    for (int i = 0; i < waiters; i++) {
      commit(ids.get(i));
      assertThat(settle()).containsExactly("COMMIT: OK", "LOCK " + i + ": array");
    }
    assertThat(loggedItems - before).isLessThanOrEqualTo(3 * waiters);
  }

  @Test
  void waitingLockOfDisconnectedCoordinatorIsNotGranted() {
    TransactionId id = lock("a");
    new Client().lock(true, "a");
    settle();
    capacity = ReplyCapacity.CLOSED;
    commit(id);
    assertThat(settle()).containsExactly("COMMIT: OK", "LOCK a: CONFLICT");
    assertThat(shard.replica.hasLocks()).isFalse();
  }

  @Test
  void lockOnWholeShardIsNotStarved() {
    TransactionId id = lock("a");
    new Client()
        .step(
            "LOCK all",
            new TransactionStep.Lock(nextId(), List.of(), List.of(), true, true, false, false));
    settle();
    new Client().lock(true, "b");
    new Client().lock(false, "c");
    commit(id);
    assertThat(settle())
        .containsExactlyInAnyOrder("LOCK c: CONFLICT", "COMMIT: OK", "LOCK all: array");
  }

  @Test
  void waitEndsAtTheWriteDeadline() {
    TransactionId id = lock("a");
    new Client().write("INCR a").write("INCR b");
    new Client().read("GET a");
    settle();
    assertThat(tick(settings.outcomeDeadlineNanos() / 2)).isEmpty();
    assertThat(tick(settings.outcomeDeadlineNanos() / 2))
        .containsExactlyInAnyOrder("INCR a: Overloaded", "INCR b: Overloaded", "GET a: Overloaded");
    commit(id);
    new Client().write("INCR a");
    assertThat(settle()).containsExactly("COMMIT: OK", "INCR a: 1");
    assertThat(shard.replica.queuedBytes()).isZero();
  }

  @Test
  void waitEndsEarlyBeforeItExhaustsTheNumbersOfItsSender() {
    TransactionId id = lock("a");
    new Client().forward("old", argv("INCR a"), 0);
    number += ShardStateMachine.SENDER_WINDOW / 4;
    new Client().forward("recent", argv("INCR a"), 0);
    new Client().write("INCR a");
    settle();
    assertThat(tick(50 * MILLI)).isEmpty();

    number += ShardStateMachine.SENDER_WINDOW / 4;
    new Client().forward("unrelated", argv("INCR b"), 0);
    assertThat(settle()).containsExactly("unrelated: 1");
    assertThat(tick(50 * MILLI)).containsExactly("old: Overloaded");
    commit(id);
    assertThat(settle()).containsExactly("COMMIT: OK", "recent: 1", "INCR a: 2");
    assertThat(shard.replica.queuedBytes()).isZero();
  }

  @Test
  void resentWriteKeepsWaitingBecauseItsNumberCannotChange() {
    TransactionId id = lock("a");
    new Client().forward(RESENT, argv("INCR a"), 0);
    settle();

    number += ShardStateMachine.SENDER_WINDOW / 2;
    new Client().forward("unrelated", argv("INCR b"), 0);
    settle();

    assertThat(tick(50 * MILLI)).isEmpty();
    commit(id);
    assertThat(settle()).containsExactly("COMMIT: OK", "resent: 1");
  }

  @Test
  void endedWaitReleasesTheChunksOfItsWrite() {
    node.shards.setMaxCommandBytes(8 << 20);
    lock("a");
    new Client().forward("large", argv("SET a " + "x".repeat(3 << 20)), 0);
    settle();
    assertThat(chunkBytes()).isGreaterThan(3 << 20);

    assertThat(tick(20_000 * MILLI)).containsExactly("large: Overloaded");

    assertThat(chunkBytes()).isZero();
  }

  @Test
  void longWaitsKeepOnlyPartOfTheRequestMemory() {
    node.shards.setMaxRequestBytes(400_000);
    String large = "x".repeat(60_000);
    for (int round = 0; round < 2; round++) {
      TransactionId id = lock("a");
      new Client().write("SET a " + large);
      new Client().write("APPEND a " + large);
      new Client().read("EXISTS a {a}" + large);
      new Client().write("DEL a");
      settle();

      assertThat(tick(100 * MILLI)).isEmpty();
      assertThat(tick(200 * MILLI))
          .containsExactly("APPEND a xxxxxxxxxxx: Overloaded", "EXISTS a {a}xxxxxxxx: Overloaded");

      commit(id);
      assertThat(settle()).containsExactly("COMMIT: OK", "SET a xxxxxxxxxxxxxx: OK", "DEL a: 1");
    }
  }

  @Test
  void waiterForAnOldLockHoldsBackNoLockOnAnotherKey() {
    TransactionId id = lock("a");
    new Client().write("FLUSHDB");
    new Client().write("EVAL return 1 a");
    new Client().read("MGET a {a}b");
    settle();
    new Client().lock(true, "{a}b");
    assertThat(settle()).isEmpty();
    assertThat(tick(100 * MILLI)).isEmpty();

    assertThat(tick(500 * MILLI)).containsExactly("LOCK {a}b: array");

    commit(id);
    new Client().lock(false, "a");
    assertThat(settle()).containsExactlyInAnyOrder("COMMIT: OK", "LOCK a: CONFLICT");
  }

  @Test
  void waitEndsWithTheLeadership() {
    lock("a");
    new Client().write("INCR a");
    settle();
    new Client().lock(true, "a");
    settle();
    shard.log.loseLeadership();
    shard.loop.runNow(() -> shard.replica.leaderChanged(null, false));
    assertThat(settle()).containsExactly("INCR a: NotLeader", "LOCK a: NotLeader");
    assertThat(shard.replica.queuedBytes()).isZero();
  }

  @Test
  void staleReadDoesNotWait() {
    lock("a");
    new Client().send(Request.Kind.STALE_READ, "GET a", false);
    assertThat(settle()).containsExactly("GET a: nil");
  }

  @Test
  void readOnlyTransactionWaitsAsWhole() {
    TransactionId id = lock("b");
    new Client()
        .send(Request.Kind.REPLICA_READ, "GET a", false)
        .send(Request.Kind.REPLICA_READ, "GET b", true);
    assertThat(settle()).isEmpty();
    new Client().write("INCR a");
    settle();
    commit(id, "SET b 2");
    assertThat(settle()).containsSubsequence("GET a: 1", "GET b: 2");
  }

  @Test
  void unlockingStepBypassesBackpressure() {
    TransactionId id = lock("a");
    String large = "v".repeat(200_000);
    for (long bytes = 0; bytes <= settings.queuedBytesMax(); bytes += large.length()) {
      new Client().write("SET b " + large);
    }
    commit(id);
    assertThat(settle()).contains("COMMIT: OK").anyMatch(each -> each.endsWith("Overloaded"));
    assertThat(shard.replica.queuedBytes()).isZero();
  }

  @Test
  void freezeHoldsBackNewLocksUntilItsSlotsAreUnlocked() {
    TransactionId id = lock("{a}1");
    CompletableFuture<MoveStanding> frozen = freezeSlotOf("a");
    settle();
    new Client().lock(true, "{a}2");
    assertThat(settle()).isEmpty();
    assertThat(frozen).isNotDone();
    commit(id);
    assertThat(settle()).containsExactly("COMMIT: OK", "LOCK {a}2: NOT_SERVED");
    assertThat(frozen.join().getTakesPart()).isTrue();
  }

  @Test
  void freezeGivesUpOnLockThatIsNotReleased() {
    lock("{a}1");
    CompletableFuture<MoveStanding> frozen = freezeSlotOf("a");
    settle();
    new Client().lock(true, "{a}2");
    settle();
    assertThat(tick(900 * MILLI)).containsExactly("LOCK {a}2: array");
    assertThat(frozen.join().getTakesPart()).isFalse();
  }

  @Test
  void lockedKeysCauseNoSweepsOrEvictions() {
    new Client().write("SET a v PX 50");
    settle();
    lock("a");
    var unused =
        shard.replica.propose(time ->
            new LogEntry.Settle(
                time, 1, Map.of("maxmemory", "1", "maxmemory-policy", "allkeys-lru")));
    shard.apply();
    node.nanos += 1000 * MILLI;
    node.home.now(() -> shard.replica.tick(node.nanos));
    shard.loop.pass();
    assertThat(shard.hasProposed()).isFalse();
  }

  private CompletableFuture<MoveStanding> freezeSlotOf(String key) {
    SlotSet slots = SlotSet.of(IntStream.of(HashSlot.of(Ascii.bytes(key))));
    return shard.replica.commitMoveStep(
        MoveStep.newBuilder()
            .setNumber(1)
            .setFreeze(MoveStep.Freeze.newBuilder().addAllSlots(EntryCodec.ranges(slots)))
            .build());
  }

  /** Runs the loops and the log until nothing happens, and returns the new outcomes. */
  private List<String> settle() {
    for (int idle = 0; idle < 5; idle++) {
      node.advance(MILLI);
      shard.loop.pass();
      while (shard.hasProposed()) {
        LogEntry entry = EntryCodec.decode(shard.log.proposed.getFirst().entry().duplicate());
        loggedItems += entry instanceof LogEntry.Batch batch ? batch.items().size() : 0;
        loggedDependencies = loggedDependencies.and(CutFinder.dependenciesOf(entry));
        assertThat(shard.log.committed).as("the log does not spin").isLessThan(1000);
        shard.apply();
        idle = 0;
      }
    }
    List<String> taken = List.copyOf(outcomes);
    outcomes.clear();
    return taken;
  }

  private List<String> tick(long afterNanos) {
    node.nanos += afterNanos;
    node.home.now(() -> shard.replica.tick(node.nanos));
    return settle();
  }

  private long chunkBytes() {
    CompletableFuture<Long> bytes = shard.replica.onLoop(ShardStateMachine::chunkBytes);
    settle();
    return bytes.join();
  }

  private TransactionId lock(String key) {
    TransactionId id = nextId();
    new Client().step("LOCK", lockStep(id, false, key));
    assertThat(settle()).containsExactly("LOCK: array");
    return id;
  }

  private void commit(TransactionId id, String... lines) {
    List<Operation.Call> calls =
        Arrays.stream(lines)
            .map(line -> new Operation.Call(0, 0, false, argv(line), null))
            .toList();
    new Client().step("COMMIT", new TransactionStep.Commit(id, Effects.of(calls), DECIDED));
  }

  private TransactionId nextId() {
    return new TransactionId(HOME, sender, ++number);
  }

  private static TransactionStep lockStep(TransactionId id, boolean waits, String key) {
    return new TransactionStep.Lock(
        id, List.of(new DatabaseKey(Ascii.bytes(key))), List.of(), false, waits, false, true);
  }

  private static byte[][] argv(String line) {
    return SimulatedShard.argv(line.split(" ", -1));
  }

  /** A connection at the cluster port, or a forwarded run. */
  private final class Client implements ConnectionListener {
    private final Strand strand = shard.replica.strand(node.home, this);

    Client write(String line) {
      return send(Request.Kind.WRITE, line, false);
    }

    Client read(String line) {
      return send(Request.Kind.READ, line, false);
    }

    Client send(Request.Kind kind, String line, boolean continuesTransaction) {
      Command command = requireNonNull(SimulatedShard.TABLE.find(argv(line)));
      String label = line.substring(0, Math.min(line.length(), 20));
      return submit(new Labeled(label, kind, command, argv(line), continuesTransaction));
    }

    Client lock(boolean waits, String key) {
      return step("LOCK " + key, lockStep(nextId(), waits, key));
    }

    /** Piggybacks on the LOCK that was submitted last. */
    Client evaluate() {
      TransactionId id = new TransactionId(HOME, sender, number - 1);
      byte[][] argv = StepCodec.encode(new TransactionStep.Evaluate(id, 1, false, 1000, List.of()));
      return submit(new Labeled("EVALUATE", Request.Kind.READ, StepCodec.UNLOGGED, argv, false));
    }

    Client evaluate(TransactionId id, String line) {
      List<Operation> calls = List.of(new Operation.Call(0, 0, false, argv(line), null));
      byte[][] argv = StepCodec.encode(new TransactionStep.Evaluate(id, 1, false, 1000, calls));
      return submit(
          new Labeled("EVALUATE", Request.Kind.STALE_READ, StepCodec.UNLOGGED, argv, false));
    }

    Client step(String label, TransactionStep step) {
      return forward(label, StepCodec.encode(step), 0);
    }

    Client forward(String label, byte[][] argv, long predecessor) {
      BatchItem item = new BatchItem.Single(argv);
      return submit(
          new Labeled(
              label,
              new BatchItem.Forwarded(
                  sender, ++number, 1, false, 0, Scope.plain(0, true), item, 0, predecessor),
              argv));
    }

    private Client submit(Request request) {
      node.home.now(() -> strand.submit(request));
      return this;
    }

    @Override
    public void onRequestsCompleted() {}

    @Override
    public void onBackpressureReleased() {}
  }

  private final class Labeled extends Request {
    private final String label;
    private boolean continuesTransaction;

    Labeled(String label, Kind kind, Command command, byte[][] argv, boolean continuesTransaction) {
      super(kind, command, argv);
      this.label = label;
      this.continuesTransaction = continuesTransaction;
    }

    Labeled(String label, BatchItem.Forwarded item, byte[][] argv) {
      super(item, SimulatedShard.TABLE.find(argv));
      this.label = label;
    }

    @Override
    protected ReplyCapacity replyCapacity() {
      return capacity;
    }

    @Override
    protected boolean continuesTransaction() {
      return continuesTransaction;
    }

    @Override
    protected boolean isResent() {
      return label.equals(RESENT);
    }

    @Override
    protected void onReply(Reply reply) {
      lastReply = reply;
      outcomes.add(
          label
              + ": "
              + switch (reply) {
                case Reply.Simple simple -> simple.text();
                case Reply.Bulk bulk -> Ascii.text(bulk.bytes());
                case Reply.Int integer -> String.valueOf(integer.value());
                case Reply.Nil nil -> "nil";
                case Reply.Array array -> "array";
                default -> reply.toString();
              });
    }

    @Override
    protected void failed(Failure failure) {
      outcomes.add(label + ": " + failure.getClass().getSimpleName());
    }
  }
}
