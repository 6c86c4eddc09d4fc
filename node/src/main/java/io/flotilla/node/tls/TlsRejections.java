package io.flotilla.node.tls;

import io.flotilla.node.metrics.LogThrottle;
import io.netty.channel.Channel;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts the connections rejected by TLS. Logging is throttled, so that repeated attempts cannot
 * fill the disk.
 */
final class TlsRejections {
  private static final Logger log = LoggerFactory.getLogger(TlsRejections.class);

  private final AtomicLong count = new AtomicLong();
  private final LogThrottle logThrottle = new LogThrottle(Duration.ofSeconds(10));

  void reject(Channel socket, String reason) {
    long total = count.incrementAndGet();
    if (logThrottle.isDue(System.nanoTime())) {
      log.warn(
          "rejected a connection to a TLS port: remote={} local={} cause={}"
              + " totalRejections={}. Check the remote side's TLS settings and certificates",
          socket.remoteAddress(),
          socket.localAddress(),
          reason,
          total);
    }
    var unused = socket.close();
  }

  long count() {
    return count.get();
  }
}
