package io.flotilla.statemachine.apply;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.BatchOrder;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.log.RecordedReplies;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.StepResult;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What happens to everything that meets the locks of a transaction across shards. */
final class LockChecksTest {
  private static final ShardId HOME = new ShardId("5".repeat(40));

  private PlainShard shard = new PlainShard().raised();
  private long attempts;

  @ParameterizedTest(name = "{1} in database {0}")
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          0 | SET {a}locked v                      | true
          0 | GET {a}locked                        | true
          0 | MSET other v {a}locked v             | true
          0 | BLPOP other {a}locked 0              | true
          0 | OBJECT ENCODING {a}locked            | true
          0 | SORT other STORE {a}locked           | true
          0 | SET {a}neighbor v                    | false
          2 | SET {a}locked v                      | false
          2 | MOVE {a}locked 0                     | true
          2 | COPY other one DB 1                  | true
          2 | COPY other one                       | false
          0 | EVAL return(1) 1 {a}neighbor         | true
          0 | EVAL return(1) 1 other               | false
          1 | EVAL return(1) 0                     | true
          2 | EVAL return(1) 1 {a}locked           | false
          0 | SORT {a}neighbor                     | false
          0 | SORT {a}neighbor BY {a}*             | true
          1 | SORT other GET *                     | true
          2 | SORT other GET *                     | false
          0 | FLUSHDB                              | true
          2 | FLUSHDB                              | false
          2 | FLUSHALL                             | true
          2 | SWAPDB 3 1                           | true
          0 | SWAPDB 2 3                           | false
          0 | KEYS *                               | true
          0 | SCAN 0                               | true
          0 | DBSIZE                               | true
          0 | RANDOMKEY                            | true
          2 | DBSIZE                               | false
          0 | CLUSTER COUNTKEYSINSLOT 15495        | true
          0 | CLUSTER GETKEYSINSLOT 15494 1        | false
          0 | CLUSTER COUNTKEYSINSLOT none         | false
          0 | GET {a}locked extra                  | false
          """)
  void commandWaitsOnlyForTheLocksThatItMayMeet(int database, String line, boolean waits) {
    shard.mode = Scope.Mode.PLAIN_SPLIT;
    lock(key(0, "{a}locked"), key(1, "one"));
    assertThat(shard.batch(shard.forwarded(database, line))[0] instanceof Reply.Deferred)
        .isEqualTo(waits);
  }

  @Test
  void plainScriptThatListsALockedDatabaseGoesToItsCoordinator() {
    shard.mode = Scope.Mode.PLAIN_SPLIT;
    lock(key(2, "k"));
    String script = "EVAL redis.call('select',2)return(redis.call('dbsize')) 0";
    assertThat(shard.batch(shard.forwarded(0, script))[0])
        .isEqualTo(Reply.NoReply.NEEDS_COORDINATOR);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          return(redis.call('dbsize'))                        | true
          return(redis.call('KEYS',ARGV[1]))                  | true
          return(redis.call('cluster','countkeysinslot',1))   | true
          return(redis.call('get',KEYS[1]))                   | false
          """)
  void clusterScriptThatNamesAListingWaitsForTheDatabase(String script, boolean waits) {
    String sha1 =
        Ascii.text(((Reply.Bulk) shard.batch(single("SCRIPT LOAD " + script))[0]).bytes());
    TransactionId id = lock("a");
    List<BatchItem> calls =
        List.of(
            single("EVAL " + script + " 1 b *"),
            single("EVALSHA " + sha1 + " 1 b *"),
            transaction("GET b", "EVALSHA " + sha1 + " 1 b *"));
    for (BatchItem call : calls) {
      assertThat(shard.batch(call)[0] instanceof Reply.Deferred).isEqualTo(waits);
      assertThat(shard.machine.locks().blocks(shard.machine.locks().footprint(call)))
          .isEqualTo(waits);
    }
    shard.batch(commit(id));
    calls.forEach(call -> assertThat(shard.batch(call)[0]).isNotEqualTo(Reply.DEFERRED));
  }

  @Test
  void clusterScriptNeverListsALockedDatabase() {
    String computed = "EVAL return(redis.call('db'..'size')) 1 b";
    lock("a");
    assertThat(shard.batch(single("EVAL return(redis.call(ARGV[1])) 1 b dbsize"))[0])
        .isEqualTo(Reply.DEFERRED);
    assertThat(shard.batch(single(computed))[0]).isInstanceOf(Reply.Error.class);

    shard = new PlainShard();
    shard.apply(new LogEntry.Raise(shard.nowMillis, FeatureLevel.WHOLE_LISTINGS - 1));
    lock("a");
    assertThat(shard.batch(single(computed), single("EVAL return(redis.call('dbsize')) 1 b")))
        .as("in the log of an earlier level")
        .containsExactly(Reply.ZERO, Reply.ZERO);
  }

  @Test
  void clusterScanInATransactionWaits() {
    lock("a");
    assertThat(shard.batch(transaction("SCANSLOTS 16383 0"))[0]).isEqualTo(Reply.DEFERRED);
  }

  @Test
  void evaluationAsksForTheCommitFirstWhereARequestCouldMissIt() {
    assertThat(needsCommitFirst()).isFalse();
    shard.batch(single("EVAL return(redis.call('get','a')) 0"));
    assertThat(needsCommitFirst()).as("after a cluster client's script").isTrue();

    shard = new PlainShard();
    shard.apply(new LogEntry.Raise(shard.nowMillis, FeatureLevel.LISTINGS_WAIT - 1));
    assertThat(needsCommitFirst()).as("at an earlier level").isTrue();
  }

  private boolean needsCommitFirst() {
    TransactionStep read = new TransactionStep.Evaluate(null, 1, true, 1000, List.of());
    Reply reply =
        shard.machine.read(StepCodec.UNLOGGED, StepCodec.encode(read), shard.nowMillis, 0);
    return ((StepResult.Evaluated) StepResult.of(requireNonNull(reply))).needsCommitFirst();
  }

  @Test
  void listingInTheLogOfAnEarlierLevelDoesNotWait() {
    shard = new PlainShard();
    shard.apply(new LogEntry.Raise(shard.nowMillis, FeatureLevel.LISTINGS_WAIT - 1));
    lock("a");
    assertThat(shard.run(0, "DBSIZE")).isEqualTo("0");
  }

  @Test
  void deferredCommandRunsOnceAfterTheUnlock() {
    TransactionId id = lock("a");
    BatchItem increment = shard.forwarded(0, "INCR a");
    assertThat(shown(increment)).containsExactly("deferred");
    assertThat(shard.read(0, "GET a")).isEqualTo(Reply.DEFERRED);
    assertThat(shard.read(0, "WATCH b a")).isEqualTo(Reply.DEFERRED);

    assertThat(shown(commit(id, "SET a 10"), increment, increment)).endsWith("11", "11");
  }

  @Test
  void copyOfCommandThatHasRunGetsItsReplyDespiteTheLock() {
    BatchItem.Forwarded increment = (BatchItem.Forwarded) shard.forwarded(0, "INCR a");
    shard.batch(increment);
    shard.batch(after(increment, false, step(lockStep(nextId(), false, key(0, "a")))));
    assertThat(shard.machine.locks().isEmpty()).isFalse();
    assertThat(shown(increment)).containsExactly("1");
  }

  @Test
  void transactionWaitsForItsWatchedKeysAndFollowsSelect() {
    BatchItem.Watched watched = shard.watch(0, "a");
    lock(key(0, "a"), key(1, "b"));
    assertThat(shard.transaction(0, List.of(watched), List.of("SET b v")))
        .isEqualTo(Reply.DEFERRED);
    assertThat(shard.transaction(0, List.of(), List.of("SET c v", "SELECT 1", "GET b")))
        .isEqualTo(Reply.DEFERRED);
    assertThat(shard.run(0, "EXISTS b c")).isEqualTo("0");
    assertThat(shown(transaction("SELECT 1", "SET b imported"))).containsExactly("deferred");
    assertThat(shard.transaction(0, List.of(), List.of("SELECT 1", "SET a v")))
        .isInstanceOf(Reply.Array.class);
  }

  @Test
  void restOfRunIsDeferredButOtherForwardedCommandsAreNot() {
    TransactionId id = lock("a");
    BatchItem.Forwarded first = (BatchItem.Forwarded) shard.forwarded(0, "INCR a");
    BatchItem.Forwarded second = after(first, true, single("INCR b"));
    BatchItem.Forwarded unrelated = after(second, false, single("INCR c"));
    BatchItem nextRun =
        new BatchItem.Forwarded(
            first.sender(),
            unrelated.number() + 1,
            first.floor(),
            false,
            0,
            first.scope(),
            single("INCR b"),
            0,
            second.number());

    assertThat(shown(first, second, unrelated, commit(id), nextRun, single("INCR d")))
        .containsExactly("deferred", "deferred", "1", "OK", "deferred", "1");
    assertThat(shown(first, second, nextRun)).containsExactly("1", "1", "2");
  }

  @Test
  void laterCommandsOfTheClusterPortAreDeferredButUnlockingStepsAreNot() {
    TransactionId id = lock("a");
    assertThat(shown(single("INCR b"), single("INCR a"), commit(id), single("INCR b")))
        .containsExactly("1", "deferred", "OK", "deferred");
    assertThat(shard.machine.locks().isEmpty()).isTrue();
  }

  @Test
  void batchThatDependsOnOneWithDeferredCommandsIsDeferred() {
    lock("a");
    assertThat(chained(1, 0, single("INCR a"))).containsExactly(Reply.DEFERRED);
    assertThat(chained(2, 1, single("INCR b"))).containsExactly(Reply.DEFERRED);
  }

  @Test
  void unloggedReadThatMeetsLockNeverDefersWrites() {
    lock("a");
    Reply[] replies = shard.batchOnLeader(PlainShard.localRead("GET a"), single("INCR b"));
    assertThat(PlainShard.shown(replies[0])).startsWith("-TRYAGAIN");
    assertThat(replies[1]).isEqualTo(Reply.ONE);
  }

  @Test
  void deferredCommandKeepsItsChunks() {
    TransactionId id = lock("a");
    ByteString packed = EntryCodec.pack(single("INCR a"));
    shard.apply(new LogEntry.Chunk(shard.nowMillis, 1, 0, packed));
    BatchItem chunked = new BatchItem.Chunked(1);
    assertThat(shown(chunked)).containsExactly("deferred");
    assertThat(shown(commit(id), chunked)).containsExactly("OK", "1");
    assertThat(shard.machine.chunkBytes()).isZero();
  }

  @Test
  void conflictingLockWaitsOrIsRefused() {
    lock("a");
    BatchItem waiting = shard.forwarded(0, step(lockStep(nextId(), true, key(0, "a"))));
    BatchItem refused = shard.forwarded(0, step(lockStep(nextId(), false, key(0, "a"))));
    assertThat(shard.batch(waiting, refused))
        .containsExactly(Reply.DEFERRED, StepResult.Refusal.CONFLICT.toReply());
  }

  @Test
  void wholeShardLockDefersEverythingWithKeys() {
    shard.run(0, "SET expiring v PX 5");
    shard.batch(
        shard.forwarded(
            0,
            step(
                new TransactionStep.Lock(
                    nextId(), List.of(), List.of(), true, false, false, false))));
    shard.nowMillis += 10;
    for (String line : List.of("SET any v", "EVAL return(1) 0", "FLUSHDB", "DBSIZE")) {
      assertThat(shown(shard.forwarded(0, line), shard.forwarded(3, line)))
          .containsOnly("deferred");
    }
    assertThat(shard.machine.keys()).isEqualTo(1);
    assertThat(shard.machine.due(shard.nowMillis, 10)).isEmpty();
  }

  @Test
  void scriptCannotUseLockedKeyOutsideItsSlot() {
    shard.run(0, "SET a v");
    TransactionId id = lock("a");
    assertThat(shard.run(0, "EVAL return(redis.call('DEL','a')) 1 b"))
        .isEqualTo("NEEDS_COORDINATOR");
    assertThat(shard.run(0, "EVAL return(redis.call('FLUSHALL')) 1 b"))
        .isEqualTo("NEEDS_COORDINATOR");
    assertThat(shard.read(0, "EVAL_RO return(redis.call('GET','a')) 1 b"))
        .isEqualTo(Reply.NoReply.NEEDS_COORDINATOR);
    shard.batch(commit(id));
    assertThat(shard.run(0, "EVAL return(redis.call('DEL','a')) 1 b")).isEqualTo("1");
  }

  @Test
  void onlyStaleReadIgnoresLocks() {
    lock("a");
    shard.reads.ignoresLocks(true);
    assertThat(shard.read(0, "GET a")).isEqualTo(Reply.NIL);
    shard.reads.ignoresLocks(false);
    assertThat(shard.read(0, "GET a")).isEqualTo(Reply.DEFERRED);
  }

  @Test
  void nothingExpiresLockedKey() {
    shard.run(0, "SET a v PX 5");
    shard.run(0, "SET b v PX 6");
    TransactionId id = lock("a");
    shard.nowMillis += 10;
    assertThat(shard.machine.due(shard.nowMillis, 1))
        .extracting(key -> Ascii.text(key.key()))
        .containsExactly("b");
    shard.apply(new LogEntry.Sweep(shard.nowMillis, List.of(key(0, "a"), key(0, "b"))));
    for (String line : List.of("GET a", "DEL a", "KEYS a", "SCAN 0 TYPE string", "RANDOMKEY")) {
      shard.run(0, line);
    }
    assertThat(shard.machine.keys()).isOne();
    assertThat(shard.machine.due(shard.nowMillis, 10)).isEmpty();

    shard.batch(commit(id));
    assertThat(shard.machine.due(shard.nowMillis, 10)).hasSize(1);
  }

  @Test
  void recordedRandomKeyDoesNotExpireLockedKey() {
    shard = new PlainShard(); // At a later level, the transaction waits for the lock.
    shard.apply(new LogEntry.Raise(shard.nowMillis, FeatureLevel.LISTINGS_WAIT - 1));
    shard.run(0, "MSET a v b v");
    shard.run(0, "PEXPIRE a 5");
    assertThat(List.of(randomKey("a"), randomKey("b"))).containsExactly("a", "b");
    lock("a");
    shard.nowMillis += 10;
    assertThat(randomKey("a")).isEqualTo("b");
    assertThat(shard.machine.keys()).isEqualTo(2);
  }

  /** Runs RANDOMKEY in an entry whose dry run has chosen this key. */
  private String randomKey(String recorded) {
    long call = DeterministicRandom.seed(1, 3, ReplicaLocalValues.itemSeed(7, 0));
    List<byte[][]> commands = List.<byte[][]>of(Notation.arguments("RANDOMKEY"));
    LogEntry.Batch batch =
        new LogEntry.Batch(
            new BatchId(new NodeId("cd".repeat(20)), 1, 1),
            shard.nowMillis,
            List.of(new BatchItem.Transaction(List.of(), commands)),
            shard.budget);
    RecordedReplies.Recorded choice = new RecordedReplies.Recorded(call, Reply.bulk(recorded));
    Reply reply = shard.apply(batch.with(new RecordedReplies(7, List.of(choice))))[0];
    return Ascii.text(((Reply.Bulk) ((Reply.Array) reply).elements().getFirst()).bytes());
  }

  @Test
  void evictionSkipsLockedKey() {
    shard.apply(
        new LogEntry.Settle(
            shard.nowMillis, 1, Map.of("maxmemory", "1", "maxmemory-policy", "allkeys-lru")));
    shard.run(0, "MSET a v b v");
    List<BatchItem.Watched> both = shard.machine.evictionCandidates(1 << 20, shard.nowMillis);
    lock("a");
    assertThat(both).hasSize(2);
    assertThat(shard.machine.evictionCandidates(1, shard.nowMillis))
        .extracting(each -> Ascii.text(each.key()))
        .containsExactly("b");
    shard.apply(new LogEntry.Evict(shard.nowMillis, both));
    assertThat(shard.events).contains("0 evicted b").doesNotContain("0 evicted a");
  }

  @Test
  void blockedClientIsServedByTheCommitAndNotWokenByAnAbort() {
    shard.run(0, "BLPOP list 0");
    shard.batch(shard.forwarded(0, step(new TransactionStep.Abort(lock("list")))));
    assertThat(shard.served).isEmpty();
    shard.batch(commit(lock("list"), "RPUSH list job"));
    assertThat(shard.served).singleElement().asString().contains("job");
  }

  @Test
  void blockedClientWhoseOtherKeyIsLockedIsDeferred() {
    List<BlockedClientEffects.Effect> effects = new ArrayList<>();
    shard.machine.effects().setListener(effects::add);
    shard.runAtClusterPort("BLMOVE {a}from {a}to LEFT LEFT 0");
    lock("{a}to");
    shard.run(0, "RPUSH {a}from job");
    assertThat(effects).singleElement().isInstanceOf(BlockedClientEffects.Effect.Deferred.class);
    assertThat(shard.run(0, "LLEN {a}from")).isEqualTo("1");
  }

  @Test
  void readerOfStreamThatTheLockFindsExpiredIsUnblocked() {
    shard.run(0, "XGROUP CREATE stream group $ MKSTREAM");
    shard.run(0, "PEXPIRE stream 5");
    shard.run(0, "XREADGROUP GROUP group consumer BLOCK 0 STREAMS stream >");
    shard.nowMillis += 10;
    lock("stream");
    assertThat(shard.served).containsExactly("unblocked");
  }

  @ParameterizedTest
  @CsvSource({"0", "1"})
  void freezeDoesNothingWhileItsSlotsHaveLocks(int database) {
    int slot = Databases.owningSlot(database, Ascii.bytes("a"));
    TransactionId id = lock(key(database, "a"));
    lock("b");
    freeze(slot);
    assertThat(shard.machine.owns(slot)).isTrue();
    shard.batch(commit(id));
    freeze(slot);
    assertThat(shard.machine.owns(slot)).isFalse();
    assertThat(shard.machine.owns(HashSlot.of(Ascii.bytes("b")))).isTrue();
  }

  private void freeze(int slot) {
    MoveStep.Freeze.Builder freeze =
        MoveStep.Freeze.newBuilder().addAllSlots(EntryCodec.ranges(SlotSet.of(IntStream.of(slot))));
    shard.apply(
        new LogEntry.Move(
            shard.nowMillis, MoveStep.newBuilder().setNumber(1).setFreeze(freeze).build()));
  }

  private Reply[] chained(long sequence, long dependencies, BatchItem item) {
    BatchId id = new BatchId(new NodeId("ab".repeat(20)), 1, sequence);
    return shard.apply(
        new LogEntry.Batch(id, shard.nowMillis, List.of(item), EntryBudget.UNLIMITED)
            .with(new BatchOrder(sequence, dependencies)));
  }

  private List<String> shown(BatchItem... items) {
    return Arrays.stream(shard.batch(items))
        .map(reply ->
            switch (reply) {
              case Reply.Deferred deferred -> "deferred";
              case Reply.Simple simple -> simple.text();
              default -> PlainShard.shown(reply);
            })
        .toList();
  }

  private TransactionId lock(String key) {
    return lock(key(0, key));
  }

  private TransactionId lock(DatabaseKey... keys) {
    TransactionId id = nextId();
    Reply reply = shard.batch(shard.forwarded(0, step(lockStep(id, false, keys))))[0];
    assertThat(StepResult.of(reply)).isInstanceOf(StepResult.Locked.class);
    return id;
  }

  private TransactionId nextId() {
    return new TransactionId(HOME, 1, ++attempts);
  }

  private static TransactionStep lockStep(TransactionId id, boolean waits, DatabaseKey... keys) {
    return new TransactionStep.Lock(id, List.of(keys), List.of(), false, waits, false, true);
  }

  private static BatchItem commit(TransactionId id, String... lines) {
    List<Operation.Call> calls =
        Arrays.stream(lines)
            .map(line -> new Operation.Call(0, 0, false, Notation.arguments(line), null))
            .toList();
    return new BatchItem.Forwarded(
        0, 1, 1, false, 0, Scope.CLUSTER, step(new TransactionStep.Commit(id, Effects.of(calls))));
  }

  /** The sender's next command, with the same floor. */
  private static BatchItem.Forwarded after(
      BatchItem.Forwarded previous, boolean sameRun, BatchItem item) {
    return new BatchItem.Forwarded(
        previous.sender(),
        previous.number() + 1,
        previous.floor(),
        sameRun,
        0,
        previous.scope(),
        item);
  }

  private static BatchItem step(TransactionStep step) {
    return new BatchItem.Single(StepCodec.encode(step));
  }

  private static BatchItem single(String line) {
    return new BatchItem.Single(Notation.arguments(line));
  }

  private static BatchItem transaction(String... lines) {
    return new BatchItem.Transaction(
        List.of(), Arrays.stream(lines).map(Notation::arguments).toList());
  }

  private static DatabaseKey key(int database, String name) {
    return new DatabaseKey(database, Ascii.bytes(name));
  }
}
