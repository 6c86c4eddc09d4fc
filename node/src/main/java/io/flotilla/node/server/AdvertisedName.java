package io.flotilla.node.server;

import io.flotilla.node.metadata.HostAddresses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.time.Duration;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when clients can resolve the host name of a node that may have started at a new address.
 * One lookup cannot show that, because clients use other caches. The node therefore waits until the
 * old record has expired everywhere, and then until its own lookup finds it. Thread-safe.
 */
final class AdvertisedName {
  private static final Logger log = LoggerFactory.getLogger(AdvertisedName.class);

  /** The wait ends after this many TTLs, because the name may belong to a proxy. */
  private static final int MAX_TTLS = 3;

  private final String host;
  private final long ttlNanos;
  private final HostAddresses.Dns dns;
  private final LongSupplier nanoTime;
  private final long startNanos;
  private volatile boolean settled;

  /**
   * @param ttl zero if the node need not wait
   */
  AdvertisedName(String host, Duration ttl, HostAddresses.Dns dns, LongSupplier nanoTime) {
    this.host = host;
    this.ttlNanos = ttl.toNanos();
    this.dns = dns;
    this.nanoTime = nanoTime;
    startNanos = nanoTime.getAsLong();
    settled = ttl.isZero();
  }

  /** Whether clients may still get another address, or none. Never blocks. */
  boolean isPending() {
    return !settled && elapsedNanos() < MAX_TTLS * ttlNanos;
  }

  /** Whether to call {@link #lookUp}. An earlier lookup could put the old record into a cache. */
  boolean isLookupDue() {
    return !settled && elapsedNanos() >= ttlNanos;
  }

  /** May block. */
  void lookUp() {
    if (resolvesToThisHost()) {
      settled = true;
      log.info("clients can resolve this node's name: host={}", host);
    } else if (!isPending()) {
      settled = true;
      log.warn(
          "this node's name does not resolve to one of its addresses, accepting leaderships anyway:"
              + " host={}. If it is the name of a proxy, set advertise.dns-ttl-seconds to 0",
          host);
    }
  }

  private boolean resolvesToThisHost() {
    try {
      for (InetAddress address : dns.lookUp(host)) {
        if (NetworkInterface.getByInetAddress(address) != null) {
          return true;
        }
      }
    } catch (IOException e) {
      log.debug("cannot resolve this node's name yet: host={}", host, e);
    }
    return false;
  }

  private long elapsedNanos() {
    return nanoTime.getAsLong() - startNanos;
  }
}
