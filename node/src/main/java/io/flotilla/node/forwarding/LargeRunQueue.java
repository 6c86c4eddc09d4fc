package io.flotilla.node.forwarding;

import io.flotilla.node.shard.hooks.ConnectionLoop;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Grants a leader's memory for large runs in arrival order. A run that does not fit is discarded,
 * but its rejection is delayed until memory is set aside for its next attempt. Its origin therefore
 * does not transmit it repeatedly, and smaller runs cannot starve it.
 *
 * <p>Confined to the home loop.
 */
final class LargeRunQueue {
  /** How long memory stays set aside for an attempt that has not started to arrive. */
  static final long GRANT_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** A waiting run. A client has one run in flight, which bounds their number. */
  private record Ticket(
      long number,
      RunMemory.Account origin,
      long client,
      long bytes,
      Consumer<MemoryRejection> respond) {}

  private final long maxBytes;
  private final ConnectionLoop home;
  private final Duration maxWait;
  private final Queue<Ticket> waiting = new ArrayDeque<>();
  private final List<Ticket> granted = new ArrayList<>();
  private long lastTicket;

  /** The memory of admitted runs and of {@link #granted}. */
  private long usedBytes;

  LargeRunQueue(long maxBytes, ConnectionLoop home, Duration maxWait) {
    this.maxBytes = maxBytes;
    this.home = home;
    this.maxWait = maxWait;
  }

  long maxBytes() {
    return maxBytes;
  }

  /** A run above the limit fits only alone. */
  boolean fits(long bytes) {
    return usedBytes == 0 || usedBytes + bytes <= maxBytes;
  }

  /** Changes the memory in use. Freed memory is granted in a later task of the loop. */
  void add(long deltaBytes) {
    usedBytes += deltaBytes;
    if (deltaBytes < 0 && !waiting.isEmpty()) {
      home.execute(this::grant);
    }
  }

  /** Whether no other run is ahead of this client's. Frees the memory that was set aside for it. */
  boolean takeTurn(RunMemory.Account origin, long client) {
    for (Ticket ticket : granted) {
      if (ticket.origin.equals(origin) && ticket.client == client) {
        endGrant(ticket);
        return true;
      }
    }
    return waiting.isEmpty();
  }

  /** Responds once, when memory is set aside for the run or it has waited too long. */
  void enqueue(
      RunMemory.Account origin, long client, long bytes, Consumer<MemoryRejection> respond) {
    Ticket ticket = new Ticket(++lastTicket, origin, client, bytes, respond);
    waiting.add(ticket);
    home.execute(this::grant);
    home.schedule(() -> timeOut(ticket), maxWait.toNanos());
  }

  /** Removes the runs of an origin whose link has closed. */
  void removeAll(RunMemory.Account origin) {
    waiting.removeIf(ticket -> ticket.origin.equals(origin));
    granted.stream()
        .filter(ticket -> ticket.origin.equals(origin))
        .toList()
        .forEach(this::endGrant);
    home.execute(this::grant);
  }

  private void grant() {
    while (!waiting.isEmpty() && fits(waiting.element().bytes)) {
      Ticket ticket = waiting.remove();
      usedBytes += ticket.bytes;
      granted.add(ticket);
      home.schedule(() -> endGrant(ticket), GRANT_NANOS);
      ticket.respond.accept(MemoryRejection.SEND_AGAIN);
    }
  }

  private void endGrant(Ticket ticket) {
    if (granted.remove(ticket)) {
      add(-ticket.bytes);
    }
  }

  private void timeOut(Ticket ticket) {
    if (waiting.remove(ticket)) {
      ticket.respond.accept(MemoryRejection.OVERLOADED);
      grant();
    }
  }
}
