package io.flotilla.node.resp;

import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * The connections that hold part of a request or transaction and wait for more memory. They
 * deadlock if they hold all of it, so the youngest is refused and the oldest continues.
 *
 * <p>Thread-safe.
 */
final class WaitingHolders {
  private record Holder(long bytes, Runnable refusal) {}

  private final NavigableMap<Long, Holder> oldestFirst = new TreeMap<>();
  private long lastTicket;
  private long bytes;
  private volatile long servedWaits;

  /**
   * Adds a holder, and returns its ticket.
   *
   * @param ticket that of its earlier wait for the same request; 0 if there was none
   * @param refusal must only post a task
   */
  synchronized long add(long ticket, long heldBytes, Runnable refusal) {
    long own = ticket == 0 ? ++lastTicket : ticket;
    oldestFirst.put(own, new Holder(heldBytes, refusal));
    bytes += heldBytes;
    return own;
  }

  synchronized void remove(long ticket) {
    Holder holder = oldestFirst.remove(ticket);
    bytes -= holder == null ? 0 : holder.bytes;
  }

  /** Records that a connection has got its memory, whether or not it was a holder. */
  @SuppressWarnings("NonAtomicVolatileUpdate") // written under the lock
  synchronized void served(long ticket) {
    remove(ticket);
    servedWaits++;
  }

  long servedWaits() {
    return servedWaits;
  }

  /** Refuses the youngest of several holders if they have at least this much together. */
  synchronized void refuseOneAbove(long maxBytes) {
    if (oldestFirst.size() > 1 && bytes >= maxBytes) {
      oldestFirst.lastEntry().getValue().refusal.run();
      remove(oldestFirst.lastKey());
    }
  }
}
