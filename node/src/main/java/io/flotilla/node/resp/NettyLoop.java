package io.flotilla.node.resp;

import io.flotilla.node.proposal.ConnectionLoop;
import io.netty.channel.EventLoop;
import java.util.ArrayDeque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * What the connections of one event loop share: memory that only one of them uses at a time, and
 * the beat that tells them that time has passed. Its own methods are for that loop only; those of
 * {@link ConnectionLoop} for any thread.
 */
final class NettyLoop implements ConnectionLoop {
  /** A read's worth of bytes; Netty's largest read buffer by default. */
  private static final int SCRATCH_BYTES = 64 << 10;

  /** Often enough for limits that are told in seconds, rare enough to cost nothing. */
  private static final long TICK_MILLIS = 100;

  /** How much of large replies is sent before the sockets are polled again: about a millisecond. */
  private static final long TURN_BYTES = 1 << 20;

  /** A write call costs about as much as copying this many bytes. */
  private static final long WRITE_CALL_BYTES = 8 << 10;

  private final byte[] scratch = new byte[SCRATCH_BYTES];
  private final BufferPool buffers = new BufferPool();
  private final Set<NettyConnection> connections = new LinkedHashSet<>();
  private final EventLoop eventLoop;
  private boolean ticking;

  /** The connections that wait for their turn to send. */
  private final Queue<Runnable> senders = new ArrayDeque<>();

  private long sendableBytes = TURN_BYTES;
  private boolean turnScheduled;

  NettyLoop(EventLoop eventLoop) {
    this.eventLoop = eventLoop;
  }

  byte[] scratch() {
    return scratch;
  }

  BufferPool buffers() {
    return buffers;
  }

  /** Whether another piece of a large reply may be sent in this turn. */
  boolean maySend() {
    return sendableBytes > 0;
  }

  void sent(long bytes) {
    sendableBytes -= bytes + WRITE_CALL_BYTES;
  }

  /** Runs the task in a later turn in which it may send. */
  void sendLater(Runnable sender) {
    senders.add(sender);
    scheduleTurn();
  }

  /** By a timer, since tasks that post tasks would keep the loop from its sockets. */
  private void scheduleTurn() {
    if (!turnScheduled && !senders.isEmpty()) {
      turnScheduled = true;
      schedule(this::sendTurn, 1);
    }
  }

  private void sendTurn() {
    sendableBytes = TURN_BYTES;
    try {
      for (int n = senders.size(); n > 0 && maySend(); n--) {
        senders.remove().run();
      }
    } finally {
      sendableBytes = TURN_BYTES; // for new replies, which need not queue behind a fan-out
      turnScheduled = false;
      scheduleTurn();
    }
  }

  void add(NettyConnection connection) {
    connections.add(connection);
    if (!ticking) {
      ticking = true;
      beat();
    }
  }

  void remove(NettyConnection connection) {
    connections.remove(connection);
  }

  @Override
  public void execute(Runnable task) {
    if (!eventLoop.isShuttingDown()) {
      eventLoop.execute(task);
    }
  }

  @Override
  public void schedule(Runnable task, long delayNanos) {
    if (!eventLoop.isShuttingDown()) {
      var unused = eventLoop.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
    }
  }

  @Override
  public boolean isOnLoop() {
    return eventLoop.inEventLoop();
  }

  private void beat() {
    schedule(this::tick, TimeUnit.MILLISECONDS.toNanos(TICK_MILLIS));
  }

  private void tick() {
    for (NettyConnection connection : List.copyOf(connections)) {
      connection.tick();
    }
    ticking = !connections.isEmpty();
    if (ticking) {
      beat();
    }
  }
}
