package io.flotilla.node.raft.transport;

import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Limits the bytes that all groups have in flight to one node while it catches up, from snapshots
 * or from the log. Heartbeats, votes and new entries share that connection and bypass the window,
 * so they wait only for the queue that it allows.
 *
 * <p>The window follows the queuing delay, as in LEDBAT (RFC 6817): it grows or shrinks until round
 * trips take a target delay longer than on an empty link. Only the shortest round trip of each
 * round counts, so a single slow fsync or a pause changes nothing.
 *
 * <p>Thread-safe.
 */
final class LinkWindow {
  /** The target delay of a snapshot's chunks. */
  static final long CHUNK_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(40);

  /** That of appends, whose round trips also vary with the follower's fsync: half a heartbeat. */
  static final long APPEND_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(125);

  /** Passes a link of 100 kB/s, the slowest that RPC timeouts allow for, within a heartbeat. */
  static final int MIN_BYTES = 16 << 10;

  static final int INITIAL_BYTES = 64 << 10;

  /** Fills a link of 1 Gbit/s with a round trip of 130 ms. */
  static final int MAX_BYTES = 16 << 20;

  /** The window is divided among this many requests, so that the link stays busy. */
  private static final int REQUESTS_PER_ROUND = 4;

  /** After this long without a request, the link's speed is measured again. */
  private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final LongSupplier clock;
  private final Set<Runnable> waiting = new LinkedHashSet<>();

  /** The requests that may still be on the link; their bytes add up to {@link #inFlightBytes}. */
  private final Set<Permit> inFlight = new HashSet<>();

  private long windowBytes = INITIAL_BYTES;
  private long inFlightBytes;
  private long lastUsedNanos;

  /** The round trip on an empty link. */
  private long baseNanos = Long.MAX_VALUE;

  // A round measures one size of the window.
  private long round;
  private int samples;
  private long shortestNanos = Long.MAX_VALUE;
  private long acknowledgedBytes;

  LinkWindow(LongSupplier clock) {
    this.clock = clock;
    this.lastUsedNanos = clock.getAsLong();
  }

  /**
   * Reserves the bytes of one request.
   *
   * @param onRelease if the window is full, runs once when it may no longer be; must not block
   * @return null if the window is full
   */
  synchronized @Nullable Permit tryAcquire(long targetDelayNanos, Runnable onRelease) {
    if (inFlightBytes >= windowBytes) {
      waiting.add(onRelease);
      return null;
    }
    if (inFlightBytes == 0 && clock.getAsLong() - lastUsedNanos > IDLE_NANOS) {
      baseNanos = Long.MAX_VALUE;
      beginRound(INITIAL_BYTES);
    }
    return new Permit((int) Math.ceilDiv(windowBytes, REQUESTS_PER_ROUND), targetDelayNanos);
  }

  /**
   * Records a response to any request that was sent this long ago. The link delivers in order, so
   * earlier requests only wait for their replicas, which must not hold up the other groups.
   */
  void onDelivered(long ageNanos) {
    synchronized (this) {
      long sentNanos = clock.getAsLong() - ageNanos;
      List.copyOf(inFlight).stream()
          .filter(request -> request.sent && request.sentNanos - sentNanos < 0)
          .forEach(this::remove);
    }
    wakeWaiters();
  }

  private void remove(Permit request) {
    if (inFlight.remove(request)) {
      inFlightBytes -= request.bytes;
    }
  }

  private void wakeWaiters() {
    List<Runnable> woken;
    synchronized (this) {
      woken = List.copyOf(waiting);
      waiting.clear();
    }
    woken.forEach(Runnable::run);
  }

  private void measure(Permit request, long roundTripNanos) {
    baseNanos = Math.min(baseNanos, roundTripNanos);
    if (request.sentInRound != round) {
      return;
    }
    shortestNanos = Math.min(shortestNanos, roundTripNanos);
    acknowledgedBytes += request.bytes;
    if (++samples < REQUESTS_PER_ROUND) {
      return;
    }
    if (windowBytes == MIN_BYTES) {
      baseNanos = shortestNanos; // The delay has another cause, which must not stop the transfer.
    }
    double factor = (double) (baseNanos + request.targetDelayNanos) / Math.max(1, shortestNanos);
    if (shortestNanos - baseNanos < request.targetDelayNanos / 4) {
      factor = Math.max(factor, 1.25); // A long link would otherwise take minutes to fill.
    }
    boolean used = acknowledgedBytes >= windowBytes / 2;
    beginRound((long) (windowBytes * Math.clamp(factor, 0.5, used ? 2 : 1)));
  }

  private void beginRound(long bytes) {
    windowBytes = Math.clamp(bytes, MIN_BYTES, MAX_BYTES);
    round++;
    samples = 0;
    shortestNanos = Long.MAX_VALUE;
    acknowledgedBytes = 0;
  }

  /** The share of the window that one request holds. It must be released exactly once. */
  final class Permit {
    private final long sentInRound = round;
    private final long targetDelayNanos;
    private int bytes;
    private long sentNanos;
    private boolean sent;
    private boolean released;

    private Permit(int bytes, long targetDelayNanos) {
      this.targetDelayNanos = targetDelayNanos;
      this.bytes = bytes;
      inFlightBytes += bytes;
      inFlight.add(this);
    }

    /** The size that the request should have. */
    int bytes() {
      synchronized (LinkWindow.this) {
        return bytes;
      }
    }

    /** Records the request's real size, which one large entry can make larger. */
    void sending(int requestBytes) {
      synchronized (LinkWindow.this) {
        inFlightBytes += requestBytes - bytes;
        bytes = requestBytes;
        sent = true;
        sentNanos = clock.getAsLong();
      }
    }

    /**
     * @param responded false if the request failed or was not sent
     */
    void release(boolean responded) {
      synchronized (LinkWindow.this) {
        if (released) {
          throw new IllegalStateException("a permit of " + bytes + " bytes was released twice");
        }
        released = true;
        remove(this);
        lastUsedNanos = clock.getAsLong();
        if (responded) {
          measure(this, lastUsedNanos - sentNanos);
        }
      }
      wakeWaiters();
    }
  }
}
