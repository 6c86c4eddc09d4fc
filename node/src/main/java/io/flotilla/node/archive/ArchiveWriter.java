package io.flotilla.node.archive;

import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.node.archive.format.ArchiveObjects;
import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.node.archive.store.MissingObjectException;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import java.io.IOException;

/**
 * Writes the objects of one generation. Thread-safe.
 *
 * <p>Each write first reads the marker that the start left in the store. Otherwise a node that
 * joins later without the shared directory, or whose mount is gone, would fill its own disk with
 * objects and report them as archived.
 *
 * @param maxObjectBytes the size at which snapshots and logs are split
 */
record ArchiveWriter(
    ArchiveStore store,
    ArchiveKeys keys,
    long generation,
    int maxObjectBytes,
    ArchiveCounters counters,
    MemoryPool pool) {
  /** An object is read, compressed, framed and sent. */
  private static final long COPIES = 4;

  void write(String key, byte[] content) throws IOException {
    try (Reservation memory = pool.open(MemoryUse.SNAPSHOTS)) {
      memory.add(COPIES * content.length); // The number of uploads is limited.
      requireMarker();
      ArchiveObjects.write(store, key, content);
    }
    counters.uploadedBytes.add(content.length);
  }

  void requireMarker() throws IOException {
    try {
      byte[] unused = store.get(keys.marker(generation));
    } catch (MissingObjectException e) {
      throw new IOException(
          "the archive is not at its URL on this node, because "
              + keys.marker(generation)
              + " is missing: mount the shared directory, or run `flotilla archive start` again",
          e);
    }
  }
}
