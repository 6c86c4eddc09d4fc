package io.flotilla.statemachine.apply;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.keyspace.DatabasesWalk;
import io.flotilla.statemachine.snapshot.ChunkWriter;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;

/**
 * A point-in-time snapshot at one log index, written incrementally while the shard keeps applying
 * entries. {@link ShardStateMachine#step} advances it, and so do writes when necessary. Chunks go
 * to the consumer in order.
 */
public final class ShardSnapshot {
  private final long term;
  private final long index;
  private final ChunkWriter writer;
  private final DatabasesWalk walk;
  private final Queue<ByteString> commandChunks;
  private long heldChunkBytes;
  private boolean ended;
  private boolean complete;

  ShardSnapshot(
      long term,
      long index,
      ChunkWriter writer,
      DatabasesWalk walk,
      List<ByteString> commandChunks) {
    this.commandChunks = new ArrayDeque<>(commandChunks);
    this.heldChunkBytes = commandChunks.stream().mapToLong(ByteString::size).sum();
    this.term = term;
    this.index = index;
    this.writer = writer;
    this.walk = walk;
  }

  /** The term of the snapshot's last entry. */
  public long term() {
    return term;
  }

  /** The index of the snapshot's last entry. */
  public long index() {
    return index;
  }

  /** Advances by about this many bytes; returns whether work remains. Call on the shard loop. */
  public boolean step(int byteBudget) {
    if (!commandChunks.isEmpty()) {
      heldChunkBytes -= commandChunks.element().size();
      writer.commandChunk(commandChunks.remove());
    } else if (!ended && !walk.step(byteBudget)) {
      ended = true;
      writer.end();
      complete = true;
    }
    return !ended;
  }

  /** The size of the command chunks that it still holds, even if an entry has consumed them. */
  public long heldChunkBytes() {
    return heldChunkBytes;
  }

  /**
   * Whether the snapshot was fully written. False if it was closed early, although no steps remain
   * then either.
   */
  public boolean isComplete() {
    return complete;
  }

  /** Closes the snapshot, finished or not. Call on the shard loop. */
  public void close() {
    ended = true;
    commandChunks.clear();
    heldChunkBytes = 0;
    walk.close();
  }
}
