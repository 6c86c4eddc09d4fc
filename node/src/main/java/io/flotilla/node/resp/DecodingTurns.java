package io.flotilla.node.resp;

import io.flotilla.node.shard.hooks.ConnectionLoop;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Limits the time that one pass of an event loop spends on pipelines. After that, each connection
 * decodes one turn's requests and continues in a later pass. Raft's messages and the first replies
 * of every client therefore stay prompt, however much input waits and however slow the node is.
 *
 * <p>Confined to its loop.
 */
final class DecodingTurns {
  /** The requests that a connection may always decode in a pass. */
  static final int TURN_REQUESTS = 32;

  static final long PASS_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  private final ConnectionLoop loop;
  private final LongSupplier nanoTime;
  private final Queue<Runnable> waiting = new ArrayDeque<>();
  private boolean inPass;
  private long passStartNanos;

  DecodingTurns(ConnectionLoop loop, LongSupplier nanoTime) {
    this.loop = loop;
    this.nanoTime = nanoTime;
  }

  /** Returns whether a connection may have another turn now. If not, it must {@link #await} one. */
  boolean mayContinue() {
    long now = nanoTime.getAsLong();
    if (!inPass) {
      inPass = true;
      passStartNanos = now;
      loop.schedule(this::endPass, 1); // A task would run before the sockets are polled.
    }
    return now - passStartNanos < PASS_NANOS;
  }

  void await(Runnable turn) {
    waiting.add(turn);
  }

  private void endPass() {
    inPass = false;
    if (!waiting.isEmpty()) {
      waiting.add(waiting.remove()); // The first has just had the pass's time.
      waiting.forEach(loop::execute);
      waiting.clear();
    }
  }
}
