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
import io.flotilla.statemachine.log.ReplyCodec;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.ValueTransfer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Predicts the replies to one execution's calls, so that a script need not wait for a round after
 * each. The {@link Attempt} verifies every prediction, so a wrong one costs only time.
 *
 * <p>A small key that is known in advance arrives with the first round. Any other is copied from
 * this node's replica, or else from its leader if it is small enough.
 */
final class Predictor implements AutoCloseable {
  private static final int PREFETCHED_VALUE_BYTES = 1024;
  private static final int MAX_PREFETCHED_KEYS = 512;

  private final CommandTable table;
  private final Shards shards;
  private final Attempt attempt;
  private final Map<DatabaseKey, Supplier<Reply>> prefetched = new TreeMap<>();

  /** For each key that was used, whether its copy has had all of the execution's writes. */
  private final Map<DatabaseKey, Boolean> isCurrent = new TreeMap<>();

  private final PredictedKeys copies;

  /** One bit for each database that the execution has flushed. */
  private int flushed;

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
        canRun ? copies.run(command, call, attempt.time.millis(), shards.memoryBytes()) : null;
    if (reply == null && command.writes()) {
      keys.forEach(key -> isCurrent.put(key, false));
    }
    return reply;
  }

  /** Makes all keys of these databases absent. */
  void flush(int databases) {
    flushed |= databases;
    copies.flush(databases);
    isCurrent.keySet().removeIf(key -> (databases >> key.database() & 1) != 0);
  }

  /** Only the log entries of undeclared keys are worth the wait for the full memory. */
  private boolean hasMemory(Participant owner) {
    boolean fits = copies.bytes() <= shards.memoryBytes() / (shards.hasFullMemory() ? 2 : 1);
    if (!fits && !owner.unlocked.isEmpty() && !shards.hasFullMemory()) {
      throw new AttemptFailed(new AttemptFailed.Cause.NeedsMemory());
    }
    return fits;
  }

  private boolean load(Participant owner, DatabaseKey key) {
    Supplier<Reply> peeked =
        (flushed >> key.database() & 1) != 0 ? Execution.known(Reply.NIL) : prefetched.remove(key);
    KeyCopy copy = peeked == null ? null : copies.decode(peeked.get());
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
