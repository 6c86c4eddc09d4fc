package io.flotilla.statemachine.snapshot;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * Holds the output of a walk or an undo record until it is consumed. Writes can make that as large
 * as the dataset, so a node supplies a queue that spills to disk.
 */
public interface ChunkQueue {
  /**
   * Appends a non-empty chunk. Runs while entries are applied, so it leaves failures to {@link
   * #poll}.
   */
  void add(byte[] chunk);

  /**
   * Removes the oldest chunk, or returns null if there is none.
   *
   * @throws IOException if a chunk was lost
   */
  byte @Nullable [] poll() throws IOException;

  /** Discards the remaining chunks. */
  void close();

  /** An unbounded queue on the heap, for one thread. */
  final class InMemory implements ChunkQueue {
    private final Queue<byte[]> chunks = new ArrayDeque<>();

    @Override
    public void add(byte[] chunk) {
      chunks.add(chunk);
    }

    @Override
    public byte @Nullable [] poll() {
      return chunks.poll();
    }

    @Override
    public void close() {
      chunks.clear();
    }
  }
}
