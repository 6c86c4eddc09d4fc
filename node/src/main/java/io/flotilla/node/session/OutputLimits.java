package io.flotilla.node.session;

import io.flotilla.node.resp.Connection;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Closes a client that takes less than it asks for, by Redis's limits for its {@link ClientType}
 * and by those that protect the node.
 */
final class OutputLimits {
  private static final Logger log = LoggerFactory.getLogger(OutputLimits.class);

  /**
   * A monitor that takes less than it is told is closed, since no tap can be turned on the others.
   */
  private static final long MAX_MONITOR_BYTES = 64L << 20;

  /** Who is told what others say may get many of these between two ticks. */
  private static final long MUCH_BYTES = 1L << 20;

  private final Front front;
  private final Connection connection;
  private final ClientState client;
  private long softLimitSinceNanos;
  private long reportedBytes;

  OutputLimits(Front front, Connection connection, ClientState client) {
    this.front = front;
    this.connection = connection;
    this.client = client;
  }

  /**
   * Closes the client if so many bytes are more than may ever wait; as in Redis, it then gets no
   * part of them.
   */
  boolean maySend(long output) {
    long hard = front.settings().outputLimit(client.type()).hardBytes();
    if (hard > 0 && output > hard) {
      disconnect(output, false);
      return false;
    }
    return true;
  }

  /** Looks at once if much has come since the last look. */
  void checkAfterMuch() {
    if (connection.outputBytes() - reportedBytes > MUCH_BYTES) {
      check(front.nanoTime());
    }
  }

  /** Looks at what the client has not taken, and closes it if that is too much. */
  void check(long nowNanos) {
    long output = connection.outputBytes();
    long all = front.output().addAndGet(output - reportedBytes);
    reportedBytes = output;
    boolean share =
        all > Front.MAX_OUTPUT_BYTES && output > all / Math.max(1, front.clients().count());
    boolean monitor = client.isMonitoring() && output > MAX_MONITOR_BYTES;
    if (isOver(front.settings().outputLimit(client.type()), output, nowNanos) || share || monitor) {
      disconnect(output, share);
    }
  }

  private void disconnect(long output, boolean share) {
    front.counters().outputLimitDisconnections.increment();
    log.warn(
        "client {} is closed: it has left {} bytes of replies unread{}",
        connection.remote(),
        output,
        share ? ", and all clients together a quarter of the heap" : "");
    connection.abort();
  }

  private boolean isOver(OutputLimit limit, long output, long nowNanos) {
    boolean over = limit.hardBytes() > 0 && output > limit.hardBytes();
    if (limit.softBytes() == 0 || output <= limit.softBytes()) {
      softLimitSinceNanos = 0;
      return over;
    }
    if (softLimitSinceNanos == 0) {
      softLimitSinceNanos = nowNanos;
    }
    return over || nowNanos - softLimitSinceNanos > TimeUnit.SECONDS.toNanos(limit.softSeconds());
  }

  /** The connection is gone, and what it held is free. */
  void close() {
    front.output().addAndGet(-reportedBytes);
  }
}
