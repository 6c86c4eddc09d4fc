package io.flotilla.node.resp;

import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.timing.Ticks;
import io.netty.channel.EventLoop;
import java.util.ArrayDeque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/**
 * State shared by the connections of one event loop: buffers that only one of them uses at a time,
 * and the periodic tick. Its own methods are confined to that loop; those of {@link ConnectionLoop}
 * are thread-safe.
 */
final class NettyLoop implements ConnectionLoop {
  /** The size of one read; Netty's default maximum read buffer. */
  private static final int SCRATCH_BYTES = 64 << 10;

  /** Frequent enough for limits configured in seconds, and rare enough to cost nothing. */
  private static final long TICK_MILLIS = 100;

  /** Bytes of large replies sent before the sockets are polled again: about a millisecond. */
  private static final long PASS_BYTES = 1 << 20;

  /** A write call costs about as much as copying this many bytes. */
  private static final long WRITE_CALL_BYTES = 8 << 10;

  private final byte[] scratch = new byte[SCRATCH_BYTES];
  private final BufferPool buffers = new BufferPool();
  private final PipelineWindow window = new PipelineWindow();
  private final DecodingTurns turns = new DecodingTurns(this, System::nanoTime);
  private final Set<NettyConnection> connections = new LinkedHashSet<>();
  private final EventLoop eventLoop;
  private boolean ticking;

  /** The connections waiting to send. */
  private final Queue<Runnable> senders = new ArrayDeque<>();

  private long sendableBytes = PASS_BYTES;
  private boolean passScheduled;

  NettyLoop(EventLoop eventLoop) {
    this.eventLoop = eventLoop;
  }

  byte[] scratch() {
    return scratch;
  }

  BufferPool buffers() {
    return buffers;
  }

  PipelineWindow window() {
    return window;
  }

  DecodingTurns turns() {
    return turns;
  }

  /** Whether another chunk of a large reply may be sent in this pass. */
  boolean maySend() {
    return sendableBytes > 0;
  }

  void sent(long bytes) {
    sendableBytes -= bytes + WRITE_CALL_BYTES;
  }

  /** Runs the task in a later pass in which it may send. */
  void sendLater(Runnable sender) {
    senders.add(sender);
    schedulePass();
  }

  /** Uses a timer, since tasks that post tasks would keep the loop from polling its sockets. */
  private void schedulePass() {
    if (!passScheduled && !senders.isEmpty()) {
      passScheduled = true;
      schedule(this::sendPass, 1);
    }
  }

  private void sendPass() {
    sendableBytes = PASS_BYTES;
    try {
      for (int n = senders.size(); n > 0 && maySend(); n--) {
        senders.remove().run();
      }
    } finally {
      sendableBytes = PASS_BYTES; // for new replies, which need not queue behind a fan-out
      passScheduled = false;
      schedulePass();
    }
  }

  void add(NettyConnection connection) {
    connections.add(connection);
    if (!ticking) {
      ticking = true;
      scheduleTick();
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
  public Runnable scheduleCancelable(Runnable task, long delayNanos) {
    if (eventLoop.isShuttingDown()) {
      return () -> {};
    }
    Future<?> timer = eventLoop.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
    return () -> timer.cancel(false);
  }

  @Override
  public boolean isOnLoop() {
    return eventLoop.inEventLoop();
  }

  @Override
  public void scheduleTick(Runnable task, long periodNanos) {
    schedule(task, Ticks.delayNanos(periodNanos));
  }

  private void scheduleTick() {
    schedule(this::tick, TimeUnit.MILLISECONDS.toNanos(TICK_MILLIS));
  }

  private void tick() {
    window.tick();
    for (NettyConnection connection : List.copyOf(connections)) {
      connection.tick();
    }
    ticking = !connections.isEmpty();
    if (ticking) {
      scheduleTick();
    }
  }
}
