package io.flotilla.node.peer;

import java.util.concurrent.atomic.LongAdder;

/** Monotonic event counters of this node's peer connections since startup. Thread-safe. */
public final class PeerCounters {
  private final LongAdder framesSent = new LongAdder();
  private final LongAdder framesReceived = new LongAdder();
  private final LongAdder framesDropped = new LongAdder();
  private final LongAdder framesUnknown = new LongAdder();
  private final LongAdder flushes = new LongAdder();
  private final LongAdder connects = new LongAdder();
  private final LongAdder disconnects = new LongAdder();
  private final LongAdder rejections = new LongAdder();

  void sent() {
    framesSent.increment();
  }

  void received() {
    framesReceived.increment();
  }

  void dropped() {
    framesDropped.increment();
  }

  void unknown() {
    framesUnknown.increment();
  }

  void flushed() {
    flushes.increment();
  }

  void connected() {
    connects.increment();
  }

  void disconnected() {
    disconnects.increment();
  }

  void rejected() {
    rejections.increment();
  }

  /** Frames written to a connection. */
  public long framesSent() {
    return framesSent.sum();
  }

  /** Frames received from peers. */
  public long framesReceived() {
    return framesReceived.sum();
  }

  /** Frames dropped because there was no connection or its send buffer was full. */
  public long framesDropped() {
    return framesDropped.sum();
  }

  /** Frames received whose kind has no handler. */
  public long framesUnknown() {
    return framesUnknown.sum();
  }

  /** Socket writes, each with one or more frames. */
  long flushes() {
    return flushes.sum();
  }

  /** Connections to peers that were established. */
  public long connects() {
    return connects.sum();
  }

  /** Connections to peers that were lost. */
  public long disconnects() {
    return disconnects.sum();
  }

  /** Handshakes rejected by either side. */
  public long rejections() {
    return rejections.sum();
  }
}
