package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.statemachine.keyspace.MemorySettings;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What the clients of a node hold: requests, replies, and the names that they watch, hear or track.
 * Where that is more than the {@link ClientMemoryLimit}, those who hold most are closed, but for
 * who has said CLIENT NO-EVICT.
 *
 * <p>A client that holds little is neither counted nor closed. So usual clients never meet at the
 * sum, and an operator can always come in and raise the limit.
 *
 * <p>Any thread.
 */
public final class ClientMemory {
  private static final Logger log = LoggerFactory.getLogger(ClientMemory.class);

  /** Less than Redis takes for a client that does nothing. */
  static final long LITTLE_BYTES = 16 << 10;

  /**
   * What a name that is remembered for a client takes beside its bytes: its objects, and its places
   * in tables.
   */
  public static final long AROUND_A_NAME_BYTES = 300;

  /** What a connection and its session take by themselves, roughly. */
  private static final long CONNECTION_BYTES = 2 << 10;

  private final Front front;
  private final AtomicLong total = new AtomicLong();

  ClientMemory(Front front) {
    this.front = front;
  }

  /** One client's part. */
  final class Account {
    private final Session session;
    private volatile long bytes;
    private volatile boolean ended;

    /** What the sum has of it; guarded by this. */
    private long counted;

    Account(Session session) {
      this.session = session;
    }

    long bytes() {
      return bytes;
    }

    /** The client holds so much now; whether it may go on. On its loop. */
    boolean holds(long heldBytes) {
      long now = CONNECTION_BYTES + heldBytes;
      long before = bytes;
      if (now != before) {
        bytes = now;
      }
      if (now > LITTLE_BYTES || before > LITTLE_BYTES) {
        count();
        if (isEvictable()) {
          enforce();
        }
      }
      return !ended;
    }

    /** The connection is gone, or about to be: nobody else must go for what it holds. */
    void end() {
      ended = true;
      count();
    }

    private synchronized void count() {
      long now = ended || bytes <= LITTLE_BYTES ? 0 : bytes;
      total.addAndGet(now - counted);
      counted = now;
    }

    private boolean isEvictable() {
      return !ended && bytes > LITTLE_BYTES && !session.client().isNoEvict();
    }
  }

  /** Closes clients until the rest is within the limit. */
  void enforce() {
    long limit = front.settings().clientMemoryLimit().bytes(this::maxMemory);
    if (total.get() > limit) {
      evictDownTo(limit);
    }
  }

  private long maxMemory() {
    ClusterView view = front.router().table().view();
    return MemorySettings.of(view.settings().values(), view.featureLevel()).maxBytes();
  }

  private synchronized void evictDownTo(long limit) {
    record Holder(Account account, long bytes) {} // accounts change while they are sorted
    List<Holder> largestFirst =
        front.clients().all().stream()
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
          "client {} is closed: it holds {} bytes, and all together more than maxmemory-clients",
          session.connection().remote(),
          each.bytes());
      each.account().end();
      front.counters().evictedClients.increment();
      front.clients().leave(session); // now, though its own loop closes it a moment later
      session.kill();
    }
  }
}
