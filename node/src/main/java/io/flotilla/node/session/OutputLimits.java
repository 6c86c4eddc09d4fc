package io.flotilla.node.session;

import io.flotilla.node.resp.Connection;
import io.flotilla.node.resp.ReplyMemoryLimit;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Disconnects a client that does not read its replies, according to Redis's limits for its {@link
 * ClientType} and the limits that protect the node.
 */
final class OutputLimits {
  private static final Logger log = LoggerFactory.getLogger(OutputLimits.class);

  /**
   * A monitor that falls this far behind is disconnected, since the monitored clients cannot be
   * slowed down for it.
   */
  private static final long MAX_MONITOR_BYTES = 64L << 20;

  /**
   * Output growth that triggers a check. A subscriber or monitor may receive many times this
   * between two ticks.
   */
  private static final long CHECK_INTERVAL_BYTES = 1L << 20;

  /**
   * After two seconds without reading, a client may be disconnected in favor of those waiting for
   * memory.
   */
  private static final int MAX_STALLED_TICKS = 20;

  private final Session session;
  private final SessionContext context;
  private final Connection connection;
  private final ClientState client;
  private long softLimitSinceNanos;
  private long checkedBytes;
  private boolean disconnected;

  OutputLimits(Session session) {
    this.session = session;
    this.context = session.context();
    this.connection = session.connection();
    this.client = session.client();
  }

  /**
   * Disconnects the client if this many unsent bytes exceed the hard limit. As in Redis, it then
   * receives none of them.
   */
  boolean maySend(long output) {
    long hard = context.settings().outputLimit(client.type()).hardBytes();
    if (hard > 0 && output > hard) {
      disconnect(output, false);
      return false;
    }
    return true;
  }

  /** Checks the limits immediately if the output has grown substantially since the last check. */
  void checkIfGrown() {
    if (outputBytes() - checkedBytes > CHECK_INTERVAL_BYTES) {
      check(context.nanoTime());
    }
  }

  /** Checks the client's unread output, and disconnects it if that exceeds a limit. */
  void check(long nowNanos) {
    long output = outputBytes();
    checkedBytes = output;
    boolean overNodeShare = output > 0 && exceedsNodeShare();
    boolean monitor = client.isMonitoring() && output > MAX_MONITOR_BYTES;
    if (exceedsLimit(context.settings().outputLimit(client.type()), output, nowNanos)
        || overNodeShare
        || monitor) {
      disconnect(output, overNodeShare);
    }
  }

  private long outputBytes() {
    return connection.outputBytes() + session.replyQueue().pushBytes();
  }

  /**
   * At the node's limit large reads wait, so a client that keeps reading stays connected. Messages
   * and replies to writes cannot wait, so beyond the pool it is disconnected anyway.
   */
  private boolean exceedsNodeShare() {
    int clients = Math.max(1, context.clients().count());
    ReplyMemoryLimit memory = context.replyMemory();
    long held = connection.heldOutputBytes();
    if (memory.isOverdrawn() && held > memory.bytes() / clients) {
      return true;
    }
    return connection.stalledTicks() >= MAX_STALLED_TICKS
        && memory.isFullForOthers()
        && held + session.flow().pendingBytes() > memory.totalBytes() / clients;
  }

  private void disconnect(long output, boolean overNodeShare) {
    if (disconnected) {
      return;
    }
    disconnected = true;
    context.counters().outputLimitDisconnections.increment();
    log.warn(
        "disconnecting a client whose unread replies exceed the output buffer limit:"
            + " client={} unreadBytes={}{}",
        connection.remote(),
        output,
        overNodeShare
            ? " (the limit is the heap share for all clients' replies)"
            : client.isMonitoring() ? "" : " (client-output-buffer-limit)");
    connection.abort();
  }

  private boolean exceedsLimit(OutputLimit limit, long output, long nowNanos) {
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
}
