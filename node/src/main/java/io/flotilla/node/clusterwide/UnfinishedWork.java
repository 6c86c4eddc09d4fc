package io.flotilla.node.clusterwide;

import io.flotilla.node.session.Session;

/**
 * Charges the node for a command that outlives its connection, whose own reservations end when it
 * closes. Confined to the connection's event loop.
 */
final class UnfinishedWork {
  /** A parked thread or a pending call, and the closed connection that it refers to. */
  private static final long OVERHEAD_BYTES = 8 << 10;

  private final Session session;
  private long bytes;
  private long chargedBytes;

  UnfinishedWork(Session session) {
    this.session = session;
  }

  /** Records the heap that the running command holds. */
  void started(long heapBytes) {
    bytes = OVERHEAD_BYTES + heapBytes;
    update();
  }

  void finished() {
    bytes = 0;
    update();
  }

  /** Must also be called when the connection closes. */
  void update() {
    long wantedBytes = session.isClosed() ? bytes : 0;
    if (wantedBytes != chargedBytes) {
      session.context().requestMemory().add(wantedBytes - chargedBytes);
      chargedBytes = wantedBytes;
    }
  }
}
