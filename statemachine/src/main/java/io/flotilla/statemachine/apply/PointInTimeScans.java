package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.keyspace.DatabasesWalk;
import io.flotilla.statemachine.snapshot.ChunkWriter;
import io.flotilla.statemachine.snapshot.Digest;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs point-in-time scans of the whole state while the shard keeps applying entries: at most one
 * snapshot and one consistency check, advanced incrementally between batches.
 *
 * <p>Confined to the shard loop.
 */
final class PointInTimeScans {
  private final Consumer<ConsistencyCheckResult> checks;
  private @Nullable RunningCheck check;
  private @Nullable ShardSnapshot snapshot;

  private record RunningCheck(long checkId, long index, Digest digest, DatabasesWalk walk) {}

  /** Creates an idle instance that reports check results to this consumer. */
  PointInTimeScans(Consumer<ConsistencyCheckResult> checks) {
    this.checks = checks;
  }

  /** Advances by about this many bytes; returns whether work remains. */
  boolean step(int byteBudget) {
    RunningCheck running = check;
    if (running != null) {
      if (!running.walk.step(byteBudget)) {
        check = null;
        checks.accept(
            new ConsistencyCheckResult(
                running.checkId, running.index, running.digest.hex(), running.digest.keys()));
      }
    } else if (snapshot != null && !snapshot.step(byteBudget)) {
      snapshot = null;
    }
    return hasWork();
  }

  /** Whether a snapshot or a check is in progress. */
  boolean hasWork() {
    return check != null || snapshot != null;
  }

  /** Starts digesting this state. Cancels any running check, whose requester must retry. */
  void beginCheck(long checkId, ShardState state) {
    cancelCheck();
    Digest digest = new Digest();
    digest.header(state.header());
    DatabasesWalk walk = state.databases().beginWalk(SlotSet.ALL, digest);
    check = new RunningCheck(checkId, state.index, digest, walk);
  }

  /**
   * Starts a snapshot of this state and sends its chunks to this consumer.
   *
   * @throws IllegalStateException if a snapshot is already in progress
   */
  ShardSnapshot beginSnapshot(ShardState state, SlotSet slots, Consumer<byte[]> chunks) {
    if (snapshot != null) {
      throw new IllegalStateException(
          "a snapshot at index " + snapshot.index() + " is already in progress");
    }
    ChunkWriter writer = new ChunkWriter(chunks);
    DatabasesWalk walk = state.databases().beginWalk(slots, writer);
    writer.header(state.header());
    ShardSnapshot started =
        new ShardSnapshot(state.term, state.index, writer, walk, state.chunks());
    snapshot = started;
    return started;
  }

  /** Cancels the running check, if any. */
  void cancelCheck() {
    if (check != null) {
      check.walk.close();
      check = null;
    }
  }

  /** Cancels the running snapshot, if any. */
  void cancelSnapshot() {
    if (snapshot != null) {
      snapshot.close();
      snapshot = null;
    }
  }
}
