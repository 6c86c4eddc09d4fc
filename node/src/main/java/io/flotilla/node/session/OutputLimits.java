package io.flotilla.node.session;

import io.flotilla.node.resp.Connection;
import io.flotilla.node.resp.ReplyMemory;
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

  /** After two seconds without reading, a client gives way to those who wait for memory. */
  private static final int MAX_STALLED_TICKS = 20;

  private final Session session;
  private final Front front;
  private final Connection connection;
  private final ClientState client;
  private long softLimitSinceNanos;
  private long checkedBytes;
  private boolean disconnected;

  OutputLimits(Session session) {
    this.session = session;
    this.front = session.front();
    this.connection = session.connection();
    this.client = session.client();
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
    if (outputBytes() - checkedBytes > MUCH_BYTES) {
      check(front.nanoTime());
    }
  }

  /** Looks at what the client has not taken, and closes it if that is too much. */
  void check(long nowNanos) {
    long output = outputBytes();
    checkedBytes = output;
    boolean share = output > 0 && holdsTooMuchOfTheNode();
    boolean monitor = client.isMonitoring() && output > MAX_MONITOR_BYTES;
    if (isOver(front.settings().outputLimit(client.type()), output, nowNanos) || share || monitor) {
      disconnect(output, share);
    }
  }

  private long outputBytes() {
    return connection.outputBytes() + session.line().pushBytes();
  }

  /**
   * At the node's limit large reads wait, so a client that keeps reading is left alone. Messages
   * and the replies to writes cannot wait, so at the hard limit it is not.
   */
  private boolean holdsTooMuchOfTheNode() {
    int clients = Math.max(1, front.clients().count());
    ReplyMemory memory = front.replyMemory();
    long held = connection.heldOutputBytes();
    if (memory.bytes() > memory.hardLimitBytes() && held > memory.bytes() / clients) {
      return true;
    }
    PendingReplies pending = front.pendingReplies();
    return connection.stalledTicks() >= MAX_STALLED_TICKS
        && pending.isFull(false)
        && held + session.flow().pendingBytes() > pending.totalBytes() / clients;
  }

  private void disconnect(long output, boolean share) {
    if (disconnected) {
      return;
    }
    disconnected = true;
    front.counters().outputLimitDisconnections.increment();
    log.warn(
        "client {} is closed: it has left {} bytes of replies unread{}",
        connection.remote(),
        output,
        share ? ", and all clients together more than the heap allows" : "");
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
}
