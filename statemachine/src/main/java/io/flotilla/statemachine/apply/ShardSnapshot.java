package io.flotilla.statemachine.apply;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.keyspace.Walk;
import io.flotilla.statemachine.snapshot.ChunkWriter;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;

/**
 * A snapshot in the making: an exact cut at one index, written piece by piece while the shard goes
 * on. The machine's {@link ShardMachine#step} moves it on, and writes move it where they must; the
 * pieces go to the consumer given at the beginning, in order.
 */
public final class ShardSnapshot {
  private final long term;
  private final long index;
  private final ChunkWriter writer;
  private final Walk walk;
  private final Queue<ByteString> parcels;
  private boolean ended;
  private boolean complete;

  ShardSnapshot(long term, long index, ChunkWriter writer, Walk walk, List<ByteString> parcels) {
    this.parcels = new ArrayDeque<>(parcels);
    this.term = term;
    this.index = index;
    this.writer = writer;
    this.walk = walk;
  }

  /** The term of the cut's entry. */
  public long term() {
    return term;
  }

  /** The index of the cut: the state after this entry and before the next. */
  public long index() {
    return index;
  }

  /** Goes on for about so many bytes; whether there is more to do. On the shard's loop. */
  public boolean step(int byteBudget) {
    if (!parcels.isEmpty()) {
      writer.parcel(parcels.remove());
    } else if (!ended && !walk.step(byteBudget)) {
      ended = true;
      writer.end();
      complete = true;
    }
    return !ended;
  }

  /** Whether all of it was written. One that was closed early has no more steps either. */
  public boolean isComplete() {
    return complete;
  }

  /** Gives the snapshot up, finished or not. On the shard's loop. */
  public void close() {
    ended = true;
    parcels.clear();
    walk.close();
  }
}
