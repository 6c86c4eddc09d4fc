package io.flotilla.node.session;

import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The lines that wait for the event loop of one MONITOR client, whose output limits apply only
 * afterward. Clients on other loops can add them faster, and a script may occupy that loop.
 *
 * <p>Thread-safe.
 */
final class MonitorLines {
  private static final Logger log = LoggerFactory.getLogger(MonitorLines.class);

  /** The monitor is disconnected if more than this would wait, or more than the pool has. */
  static final long MAX_BYTES = 32 << 20;

  static final String NO_MEMORY = "its lines do not fit in memory";

  /** A monitor that keeps up does not depend on the pool, so that it works on a full node. */
  private static final long MIN_BYTES = 256 << 10;

  /** Overhead of a waiting line beyond its text. */
  private static final int LINE_BYTES = 100;

  private final Session monitor;
  private final Reservation memory;
  private List<Reply> lines = new ArrayList<>();
  private boolean disconnected;

  MonitorLines(Session monitor) {
    this.monitor = monitor;
    this.memory = monitor.context().pool().open(MemoryUse.DIAGNOSTICS);
  }

  /** Queues a line that counts as this much text, or else disconnects the monitor. */
  synchronized void add(Reply line, long textBytes) {
    if (disconnected || !tryReserve(LINE_BYTES + textBytes)) {
      disconnect(NO_MEMORY);
      return;
    }
    lines.add(line);
    if (lines.size() == 1) {
      monitor.connection().loop().execute(this::send);
    }
  }

  private boolean tryReserve(long bytes) {
    long totalBytes = memory.bytes() + bytes;
    if (totalBytes > MIN_BYTES) {
      return totalBytes <= MAX_BYTES && memory.tryAdd(bytes);
    }
    memory.add(bytes);
    return true;
  }

  /** Drops the waiting lines and closes the connection, because a monitor must not miss a line. */
  synchronized void disconnect(String cause) {
    if (!disconnected) {
      disconnected = true;
      log.warn(
          "disconnecting a monitor because {}: client={}", cause, monitor.connection().remote());
      var unused = take();
      monitor.context().clients().stopMonitor(monitor);
      monitor.context().counters().outputLimitDisconnections.increment();
      monitor.kill();
    }
  }

  private void send() {
    take().forEach(monitor::queuePush);
    monitor.flushPushes();
  }

  private synchronized List<Reply> take() {
    List<Reply> taken = lines;
    lines = new ArrayList<>();
    memory.close();
    return taken;
  }
}
