package io.flotilla.node.descriptors;

import io.flotilla.node.metrics.LogThrottle;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts the sockets of one or more ports from their acceptance until they are closed.
 *
 * <p>Nodes and tools send as soon as they connect. When a port for them is three quarters full,
 * each new connection therefore closes the oldest that has sent nothing, so idle connections cannot
 * lock them out. Thread-safe.
 */
public final class ConnectionLimit {
  private static final Logger log = LoggerFactory.getLogger(ConnectionLimit.class);

  private final String ports;
  private final IntSupplier maxSockets;
  private final LogThrottle warnings = new LogThrottle(Duration.ofMinutes(1));

  // Guarded by this. Invariant: every key is a permit that counts in openSockets.
  private final SequencedMap<Permit, Runnable> silent = new LinkedHashMap<>();
  private int openSockets;

  /**
   * Creates a limit without sockets.
   *
   * @param ports their name in the log
   */
  public ConnectionLimit(String ports, IntSupplier maxSockets) {
    this.ports = ports;
    this.maxSockets = maxSockets;
  }

  /** Counts a socket. Returns null at the limit; the caller must then close it at once. */
  public @Nullable Permit tryAcquire() {
    int max = maxSockets.getAsInt();
    Map.Entry<Permit, Runnable> displaced;
    boolean fits;
    synchronized (this) {
      displaced = openSockets >= max - max / 4 ? silent.pollFirstEntry() : null;
      fits = openSockets < max;
      openSockets += fits ? 1 : 0;
    }
    if (displaced != null) {
      displaced.getValue().run();
    }
    if (!fits && warnings.isDue(System.nanoTime())) {
      log.warn(
          "closing new connections to keep file descriptors for storage and peers: ports={}"
              + " limit={}. Close idle connections, or raise the limit on open files",
          ports,
          max);
    }
    return fits ? new Permit() : null;
  }

  /** One counted socket. */
  public final class Permit {
    private boolean isReleased;

    private Permit() {}

    /** Lets a new connection close this one until {@link #received}. Closing must not block. */
    public void closeIfSilent(Runnable close) {
      synchronized (ConnectionLimit.this) {
        assert !isReleased : "the socket is closed";
        silent.put(this, close);
      }
    }

    /** Records that the remote side has sent something. */
    public void received() {
      synchronized (ConnectionLimit.this) {
        silent.remove(this);
      }
    }

    /** Call once, after the socket is closed. */
    public void release() {
      synchronized (ConnectionLimit.this) {
        assert !isReleased && openSockets > 0 : "released twice: openSockets=" + openSockets;
        isReleased = true;
        silent.remove(this);
        openSockets--;
      }
    }
  }
}
