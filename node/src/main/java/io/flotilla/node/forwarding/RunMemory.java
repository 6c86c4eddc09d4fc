package io.flotilla.node.forwarding;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.resp.RequestMemoryLimit;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Reserves the memory of the runs that a leader holds for other nodes. Resent runs count like first
 * attempts: rejecting an attempt says nothing about earlier ones.
 *
 * <p>A large run that does not fit is discarded, but its rejection is delayed until memory is
 * reserved for its next attempt. Its origin therefore does not transmit it repeatedly, and later
 * runs cannot starve it. The steps that end a transaction never wait for other runs, because those
 * may be waiting for its locks.
 *
 * <p>Confined to the home loop.
 */
public final class RunMemory {
  /** How long memory stays reserved for an attempt that has not started to arrive. */
  static final long GRANT_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** The small runs that each origin may have, however much the others hold. */
  private static final long GUARANTEED_BYTES = 1 << 20;

  /** Covers what a run has beyond its request, such as its user's ACL rules. */
  private static final long ENVELOPE_BYTES = 1 << 20;

  /** As at the cluster port, a larger request must fit in the free heap. */
  private static final long HEAP_CHECK_BYTES = 16 << 20;

  /** A run, and the heap that it needs. */
  record Claim(Message.Header run, Footprint size, long heapBytes) {
    static Claim of(Message.Execute run) {
      boolean isUrgent = StepClass.of(run.calls().getFirst()).isUrgent();
      Footprint size = Footprint.of(run);
      return new Claim(
          new Message.Header(run.group(), run.attempt(), run.client(), isUrgent),
          size,
          size.heapBytes());
    }
  }

  /** A large run that waits or may be sent again. A client has one, which bounds their number. */
  private record Ticket(long client, Reservation memory) {}

  private final RequestMemoryLimit requests;
  private final MemoryPool pool;
  private final LongSupplier freeHeapBytes;
  private final ConnectionLoop home;
  private final Duration maxWait;
  private final Reservation largeRuns;
  private final Reservation largeUrgentSteps;

  /**
   * Creates the limit.
   *
   * @param freeHeapBytes how much more data fits in the heaps of this node and its followers
   * @param maxWait how long a large run waits for memory
   */
  public RunMemory(
      RequestMemoryLimit requests,
      MemoryPool pool,
      LongSupplier freeHeapBytes,
      ConnectionLoop home,
      Duration maxWait) {
    this.requests = requests;
    this.pool = pool;
    this.freeHeapBytes = freeHeapBytes;
    this.home = home;
    this.maxWait = maxWait;
    this.largeRuns = pool.open(MemoryUse.LARGE_FORWARDED);
    this.largeUrgentSteps = pool.open(MemoryUse.LARGE_FORWARDED);
  }

  /**
   * Opens the account of an origin.
   *
   * @param isLocal whether it is this node, whose connections have reserved their requests
   */
  Account open(boolean isLocal) {
    return new Account(isLocal);
  }

  /** The runs of one origin. */
  final class Account {
    private final boolean isLocal;
    private final Reservation smallRuns = pool.open(MemoryUse.FORWARDED);
    private final List<Ticket> tickets = new ArrayList<>();
    private boolean isUnlimited;

    private Account(boolean isLocal) {
      this.isLocal = isLocal;
    }

    /** Counts a run until {@link #release} and returns null, or returns why it does not fit. */
    @Nullable MemoryRejection reserve(Claim claim) {
      MemoryRejection rejection = isUnlimited ? null : rejectionBySize(claim);
      if (rejection != null || isLocal) {
        return rejection;
      }
      if (isUnlimited || isGuaranteed(claim)) {
        memoryOf(claim).add(claim.heapBytes);
      } else if (!tryReserve(claim)) {
        return MemoryRejection.OVERLOADED;
      }
      requests.count(claim.size.bytes());
      return null;
    }

    /** Runs the handler of a large run whose pieces have been admitted. */
    void withoutLimit(Runnable handler) {
      isUnlimited = true;
      try {
        handler.run();
      } finally {
        isUnlimited = false;
      }
    }

    void release(Claim claim) {
      if (!isLocal) {
        memoryOf(claim).add(-claim.heapBytes);
        requests.count(-claim.size.bytes());
      }
    }

    private Reservation memoryOf(Claim claim) {
      return !claim.size.isLarge()
          ? smallRuns
          : claim.run.isUrgent() ? largeUrgentSteps : largeRuns;
    }

    /** A COMMIT cannot be refused, even if the leader that took its locks had a larger heap. */
    private @Nullable MemoryRejection rejectionBySize(Claim claim) {
      long bytes = claim.size.bytes();
      if (!claim.size.isLarge() || claim.run.isUrgent()) {
        return null;
      }
      if (bytes > requests.maxBytes() + ENVELOPE_BYTES) {
        return MemoryRejection.TOO_LARGE;
      }
      // The state machine decodes a second copy of a request before the heap's guard sees either.
      return (!isLocal && claim.heapBytes > pool.maxReservationBytes())
              || (bytes > HEAP_CHECK_BYTES && 2 * bytes > freeHeapBytes.getAsLong())
          ? MemoryRejection.OUT_OF_MEMORY
          : null;
    }

    private boolean isGuaranteed(Claim claim) {
      long heldBytes = memoryOf(claim).bytes();
      if (!claim.size.isLarge()) {
        return claim.run.isUrgent() || heldBytes + claim.heapBytes <= GUARANTEED_BYTES;
      }
      return claim.run.isUrgent()
          && (heldBytes == 0
              || heldBytes + claim.heapBytes <= pool.limitBytes(MemoryUse.LARGE_FORWARDED) / 2);
    }

    private boolean tryReserve(Claim claim) {
      if (!claim.size.isLarge() || claim.run.isUrgent()) {
        Reservation shared = memoryOf(claim);
        return claim.heapBytes <= pool.remainingBytes(shared.use())
            && shared.tryAdd(claim.heapBytes);
      }
      try (Reservation own = takeGrant(claim.run.client())) {
        boolean fits = own.tryAdd(Math.max(0, claim.heapBytes - own.bytes()));
        largeRuns.add(fits ? claim.heapBytes : 0);
        return fits;
      }
    }

    /** Without a grant it returns an empty reservation, which overtakes no waiting run. */
    private Reservation takeGrant(long client) {
      for (Ticket ticket : tickets) {
        if (ticket.client == client && ticket.memory.bytes() > 0) {
          tickets.remove(ticket);
          return ticket.memory;
        }
      }
      return pool.open(MemoryUse.LARGE_FORWARDED);
    }

    /** Sends a rejection from {@link #reserve}, after a large run has waited for its turn. */
    void reject(MemoryRejection reason, Claim claim, Link link) {
      Message.Header run = claim.run;
      if (reason != MemoryRejection.OVERLOADED || !claim.size.isLarge() || run.isUrgent()) {
        link.send(reason.resultOf(run.group(), run.attempt()));
        return;
      }
      Ticket ticket = new Ticket(run.client(), pool.open(MemoryUse.LARGE_FORWARDED));
      tickets.add(ticket);
      Runnable grant =
          () -> {
            home.schedule(() -> end(ticket), GRANT_NANOS);
            link.send(MemoryRejection.SEND_AGAIN.resultOf(run.group(), run.attempt()));
          };
      ticket.memory.await(claim.heapBytes, () -> home.execute(grant));
      home.schedule(
          () -> {
            if (ticket.memory.cancel()) {
              end(ticket);
              link.send(reason.resultOf(run.group(), run.attempt()));
            }
          },
          maxWait.toNanos());
    }

    private void end(Ticket ticket) {
      if (tickets.remove(ticket)) {
        ticket.memory.close();
      }
    }

    /** Called when the origin's link has closed. */
    void closed() {
      List.copyOf(tickets).forEach(this::end);
    }
  }
}
