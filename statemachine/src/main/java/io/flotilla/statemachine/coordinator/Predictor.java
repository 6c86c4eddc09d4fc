package io.flotilla.statemachine.coordinator;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.apply.KeyCopy;
import io.flotilla.statemachine.apply.PredictedKeys;
import io.flotilla.statemachine.apply.Workspace;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.CommandTrait;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.ReplyCodec;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.ValueTransfer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Predicts the replies to one execution's calls, so that a script need not wait for a round after
 * each. The {@link Attempt} verifies every prediction, so a wrong one costs only time.
 *
 * <p>A small key that is known in advance arrives with the first round, and one that the script has
 * listed arrives with its neighbors in the list. Any other is copied from this node's replica, or
 * else from its leader if it is small enough.
 */
final class Predictor implements AutoCloseable {
  private static final int PREFETCHED_VALUE_BYTES = 1024;
  private static final int MAX_PREFETCHED_KEYS = 512;
  private static final int MAX_LISTED_KEYS = 256;

  private final CommandTable table;
  private final Shards shards;
  private final Attempt attempt;
  private final Map<DatabaseKey, Supplier<Reply>> prefetched = new TreeMap<>();

  /** For each key that was used, whether its copy has had all of the execution's writes. */
  private final Map<DatabaseKey, Boolean> isCurrent = new TreeMap<>();

  /** The rest of the last listing, which a script usually goes through in order. */
  private List<? extends Reply> listed = List.of();

  private int listedDatabase;
  private long listedBytes;

  /** The copies of the last keys that were taken from it. */
  private final Map<DatabaseKey, Reply> listedCopies = new TreeMap<>();

  private final PredictedKeys copies;

  /** One bit for each database that the execution has flushed. */
  private int flushed;

  private long stepsAtRound;

  /** Whether a write has no prediction because it might have copied too much. */
  private boolean hasStoppedForMemory;

  /** Takes a round, which it shares with the operations that are queued. */
  Predictor(CommandTable table, Shards shards, Attempt attempt, Supplier<Workspace> workspace) {
    this.table = table;
    this.shards = shards;
    this.attempt = attempt;
    for (DatabaseKey key : attempt.keys().limit(MAX_PREFETCHED_KEYS).toList()) {
      prefetched.put(
          key, attempt.read(List.of(key), new Operation.Peek(key, PREFETCHED_VALUE_BYTES)));
    }
    attempt.runRound();
    this.copies = workspace.get().beginPredictions();
  }

  /** Returns null if only the call's leader can tell. */
  @Nullable Reply predict(Participant owner, List<DatabaseKey> keys, Operation.Call call) {
    Command command = requireNonNull(ValueTransfer.find(table, call.argv()));
    boolean canRun =
        !keys.isEmpty() && !command.has(CommandTrait.DIFFERS_WHEN_LOGGED) && hasMemory(owner);
    for (DatabaseKey key : keys) {
      canRun = canRun && isCurrent.computeIfAbsent(key, unused -> load(owner, key));
    }
    Reply reply =
        canRun
            ? copies.run(command, keys, call, attempt.time.millis(), shards.memoryBytes())
            : null;
    if (reply == null && command.writes()) {
      hasStoppedForMemory |= canRun && !copies.fitUnshared(keys, shards.memoryBytes());
      keys.forEach(key -> isCurrent.put(key, false));
    }
    return reply;
  }

  /** Records the names that KEYS or SCAN has returned. */
  void expect(int database, List<? extends Reply> keys) {
    listed = keys;
    listedDatabase = database;
    listedBytes = ReplySize.of(Reply.array(keys));
  }

  /** Whether a round must verify the predictions now, and with that check the request's limits. */
  boolean isRoundDue() {
    boolean isDue = copies.steps() - stepsAtRound > EntryBudget.DEFAULT_STEPS;
    stepsAtRound = isDue ? copies.steps() : stepsAtRound;
    return isDue;
  }

  /** The work of the predicted calls, which their leaders repeat. */
  long steps() {
    return copies.steps();
  }

  /** Makes all keys of these databases absent. */
  void flush(int databases) {
    flushed |= databases;
    copies.flush(databases);
    isCurrent.keySet().removeIf(key -> (databases >> key.database() & 1) != 0);
  }

  /** Only the log entries of undeclared keys are worth the wait for the full memory. */
  private boolean hasMemory(Participant owner) {
    boolean fits =
        copies.bytes() + listedBytes <= shards.memoryBytes() / (shards.hasFullMemory() ? 2 : 1);
    if ((!fits || hasStoppedForMemory) && !owner.unlocked.isEmpty() && !shards.hasFullMemory()) {
      throw new AttemptFailed(new AttemptFailed.Cause.NeedsMemory());
    }
    return fits;
  }

  private boolean load(Participant owner, DatabaseKey key) {
    Supplier<Reply> peeked =
        (flushed >> key.database() & 1) != 0 ? Execution.known(Reply.NIL) : prefetched.remove(key);
    Reply payload = peeked == null ? listedCopy(owner, key) : peeked.get();
    KeyCopy copy = payload == null ? null : copies.decode(payload);
    if (copy == null) {
      copy = shards.copyFromReplica(owner.shard, owner.lockIndex, key);
    }
    if (copy == null) {
      copy =
          copies.decode(
              attempt.ask(owner.shard, new Operation.Peek(key, KeyCopy.MAX_UNSHARED_BYTES)));
    }
    if (copy != null) {
      copies.add(key, copy);
    }
    return copy != null;
  }

  /** Returns null unless the key is among the next ones of the listing. */
  private @Nullable Reply listedCopy(Participant owner, DatabaseKey key) {
    if (!listedCopies.containsKey(key) && key.database() == listedDatabase) {
      List<? extends Reply> next = listed.subList(0, Math.min(listed.size(), MAX_LISTED_KEYS));
      if (next.stream().anyMatch(each -> Arrays.equals(((Reply.Bulk) each).bytes(), key.key()))) {
        fetchListed(owner.shard, next);
      }
    }
    return listedCopies.remove(key);
  }

  /** A listing has the keys of one shard after those of another, so it goes on with the next. */
  private void fetchListed(ShardId shard, List<? extends Reply> names) {
    List<DatabaseKey> keys = new ArrayList<>();
    int end = 0;
    for (int i = 0; i < names.size(); i++) {
      DatabaseKey key = new DatabaseKey(listedDatabase, ((Reply.Bulk) names.get(i)).bytes());
      if (shard.equals(attempt.placement().owner(key.owningSlot()))) {
        keys.add(key);
        end = i + 1;
      }
    }
    listed = listed.subList(end, listed.size());
    List<? extends Reply> payloads =
        attempt.askAll(
            shard,
            keys.stream()
                .<Operation>map(key -> new Operation.Peek(key, PREFETCHED_VALUE_BYTES))
                .toList());
    listedCopies.clear();
    IntStream.range(0, keys.size()).forEach(i -> listedCopies.put(keys.get(i), payloads.get(i)));
  }

  /** Whether no script or client could tell the replies apart. */
  static boolean matches(Reply predicted, Reply actual) {
    return predicted.equals(actual) || Arrays.equals(encoded(predicted), encoded(actual));
  }

  private static byte[] encoded(Reply reply) {
    ByteSink sink = new ByteSink(64);
    ReplyCodec.encode(reply, sink, sink::block);
    return sink.toByteArray();
  }

  @Override
  public void close() {
    copies.close();
  }
}
