package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.keyspace.Walk;
import io.flotilla.statemachine.snapshot.ChunkWriter;
import io.flotilla.statemachine.snapshot.Digest;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * What looks at the whole state as it was at one index, while the shard goes on: at most one
 * snapshot and one check, moved on piece by piece between batches.
 *
 * <p>One thread: the shard's loop.
 */
final class Cuts {
  private final Consumer<Check> checks;
  private @Nullable RunningCheck check;
  private @Nullable ShardSnapshot snapshot;

  private record RunningCheck(long checkId, long index, Digest digest, Walk walk) {}

  /** Nothing runs yet; this one hears what checks find. */
  Cuts(Consumer<Check> checks) {
    this.checks = checks;
  }

  /** Goes on for about so many bytes; whether there is more to do. */
  boolean step(int byteBudget) {
    RunningCheck running = check;
    if (running != null) {
      if (!running.walk.step(byteBudget)) {
        check = null;
        checks.accept(
            new Check(running.checkId, running.index, running.digest.hex(), running.digest.keys()));
      }
    } else if (snapshot != null && !snapshot.step(byteBudget)) {
      snapshot = null;
    }
    return hasWork();
  }

  /** Whether a snapshot or a check is under way. */
  boolean hasWork() {
    return check != null || snapshot != null;
  }

  /**
   * Begins to digest this state. The newer check counts; whoever waits for the older asks again.
   */
  void beginCheck(long checkId, ShardState state) {
    endCheck();
    Digest digest = new Digest();
    digest.head(state.head());
    Walk walk = keyspace(state).beginWalk(digest);
    if (walk != null) {
      check = new RunningCheck(checkId, state.index, digest, walk);
    }
  }

  /**
   * Begins a snapshot of this state, whose pieces go to this consumer.
   *
   * @throws IllegalStateException if one is under way
   */
  ShardSnapshot beginSnapshot(ShardState state, Consumer<byte[]> pieces) {
    if (snapshot != null) {
      throw new IllegalStateException("a snapshot at index " + snapshot.index() + " is under way");
    }
    ChunkWriter writer = new ChunkWriter(pieces);
    Walk walk = keyspace(state).beginWalk(writer);
    if (walk == null) {
      throw new AssertionError("more walks than a check, a snapshot and an export");
    }
    writer.head(state.head());
    ShardSnapshot begun =
        new ShardSnapshot(state.term, state.index, writer, walk, state.parcels.pieces());
    snapshot = begun;
    return begun;
  }

  private static Keyspace keyspace(ShardState state) {
    return state.databases().at(Databases.FIRST);
  }

  /** Gives up the check under way, if any. */
  void endCheck() {
    if (check != null) {
      check.walk.close();
      check = null;
    }
  }

  /** Gives up the snapshot under way, if any. */
  void endSnapshot() {
    if (snapshot != null) {
      snapshot.close();
      snapshot = null;
    }
  }
}
