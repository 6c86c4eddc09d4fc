package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the memory held by a node's clients: requests, replies, and the names that they watch,
 * subscribe to or track. Above the {@link ClientMemoryLimit}, the largest clients are disconnected,
 * except those that set CLIENT NO-EVICT.
 *
 * <p>A client that holds little is neither counted nor disconnected. Typical clients therefore
 * never contend on the total, and an operator can always connect and raise the limit.
 *
 * <p>Thread-safe.
 */
public final class ClientMemory {
  private static final Logger log = LoggerFactory.getLogger(ClientMemory.class);

  /** Less than Redis uses for an idle client. */
  static final long MIN_COUNTED_BYTES = 16 << 10;

  /**
   * Overhead of a name stored for a client, beyond its bytes: its objects and its table entries.
   */
  public static final long NAME_OVERHEAD_BYTES = 300;

  /** Approximate base memory of a connection and its session. */
  private static final long CONNECTION_BYTES = 2 << 10;

  private final SessionContext context;
  private final AtomicLong total = new AtomicLong();

  ClientMemory(SessionContext context) {
    this.context = context;
  }

  /** One client's memory usage. */
  final class Account {
    private final Session session;
    private volatile long bytes;
    private volatile boolean ended;

    /** The amount included in the total. Guarded by this. */
    private long counted;

    Account(Session session) {
      this.session = session;
    }

    long bytes() {
      return bytes;
    }

    /**
     * Records the client's current usage; returns false if it is being disconnected. Called on its
     * loop.
     */
    boolean update(long heldBytes) {
      long now = CONNECTION_BYTES + heldBytes;
      long before = bytes;
      if (now != before) {
        bytes = now;
      }
      if (now > MIN_COUNTED_BYTES || before > MIN_COUNTED_BYTES) {
        count();
        if (isEvictable()) {
          enforce();
        }
      }
      return !ended;
    }

    /**
     * Removes a closed or closing connection from the total, so that no other client is evicted for
     * its memory.
     */
    void end() {
      ended = true;
      count();
    }

    private synchronized void count() {
      long now = ended || bytes <= MIN_COUNTED_BYTES ? 0 : bytes;
      total.addAndGet(now - counted);
      counted = now;
    }

    private boolean isEvictable() {
      return !ended && bytes > MIN_COUNTED_BYTES && !session.client().isNoEvict();
    }
  }

  /** Disconnects clients until the total is within the limit. */
  void enforce() {
    long limit = context.settings().clientMemoryLimit().bytes(this::maxMemory);
    if (total.get() > limit) {
      evictDownTo(limit);
    }
  }

  private long maxMemory() {
    ClusterView view = context.router().table().view();
    return ClusterSettings.MAXMEMORY.in(view.settings().values(), view.featureLevel());
  }

  private synchronized void evictDownTo(long limit) {
    record Holder(Account account, long bytes) {} // accounts change while they are sorted
    List<Holder> largestFirst =
        context.clients().all().stream()
            .map(Session::memory)
            .filter(Account::isEvictable)
            .map(each -> new Holder(each, each.bytes))
            .sorted(Comparator.comparingLong(Holder::bytes).reversed())
            .toList();
    for (Holder each : largestFirst) {
      if (total.get() <= limit) {
        return;
      }
      Session session = each.account().session;
      log.warn(
          "disconnecting the client that uses the most memory because all clients together"
              + " exceed maxmemory-clients: client={} bytes={}",
          session.connection().remote(),
          each.bytes());
      each.account().end();
      context.counters().evictedClients.increment();
      context
          .clients()
          .unregister(session); // immediately, although its own loop closes it a moment later
      session.kill();
    }
  }
}
