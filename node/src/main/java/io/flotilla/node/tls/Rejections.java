package io.flotilla.node.tls;

import io.flotilla.node.metrics.Seldom;
import io.netty.channel.Channel;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts the connections that TLS turned away, and logs few enough that nobody fills a disk by
 * trying.
 */
final class Rejections {
  private static final Logger log = LoggerFactory.getLogger(Rejections.class);

  private final AtomicLong count = new AtomicLong();
  private final Seldom lines = new Seldom(Duration.ofSeconds(10));

  void reject(Channel socket, String why) {
    long all = count.incrementAndGet();
    if (lines.isDue(System.nanoTime())) {
      log.warn(
          "a connection from {} to {} is closed: {} ({} in all)",
          socket.remoteAddress(),
          socket.localAddress(),
          why,
          all);
    }
    var unused = socket.close();
  }

  long count() {
    return count.get();
  }
}
