package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.proto.text.ProtocolMessage;
import io.flotilla.statemachine.apply.LockChecks;
import io.flotilla.statemachine.apply.LockFootprint;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.StepResult.Refusal;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The leader's queue of requests that wait for the locks of transactions across shards, in arrival
 * order. It only provides fairness and saves log entries: the state machine enforces the locks.
 *
 * <p>A request enters after an entry has deferred it, or at once if it would meet {@link
 * ExpectedLocks}. It returns to the {@link WriteQueue} once its keys are unlocked, or directly
 * behind the step that unlocks them. A LOCK step also waits for the earlier waiters that need one
 * of its keys, so it cannot starve them, and it enters without being logged. One that may not wait
 * is refused instead. A LOCK that has returned keeps its position until its entry is applied, so
 * each release of a hot key logs only the next LOCK.
 *
 * <p>This cannot deadlock: every waiter ultimately waits for a transaction that holds locks here,
 * which waits only at later shards and passes this queue.
 *
 * <p>Invariants: the later requests of a waiter's connection wait behind it, and no earlier one is
 * in a batch. Waiting requests do not count toward the shard's {@link Backpressure}, but toward the
 * node's {@link LockWaitMemory}.
 *
 * <p>Guarded by the proposer's lock. Methods that take the {@link LockChecks} run on the shard
 * loop.
 */
final class LockWaits {
  static final Failure TIMED_OUT =
      new Failure.Overloaded(ProtocolMessage.LOCK_WAIT_TIMED_OUT.text());

  /**
   * A forwarded waiter keeps its sender's floor from rising, which stops all of that node's writes
   * at the end of the window. After this many later commands its wait ends, and the node sends it
   * again with a new number. A resent one must keep its number, so it waits until its deadline.
   */
  private static final int MAX_LATER_COMMANDS = ShardStateMachine.SENDER_WINDOW / 2;

  private final Backpressure backpressure;
  private final LockWaitMemory memory;
  private final long maxWaitNanos;
  private final ExpectedLocks expected;
  private final NavigableMap<Long, Wait> byTicket = new TreeMap<>();
  private final Map<ShardStrand, Wait> byStrand = new HashMap<>();

  /** A connection's next run has another strand, and names the command that it follows. */
  private final Map<CommandId, Wait> byCommand = new HashMap<>();

  /** By sender, the number below which waits end at the next {@link #removeExpired}. */
  private final Map<Long, Long> minNumbers = new HashMap<>();

  /** Includes the keys of all waits. */
  private LockFootprint awaited = new LockFootprint();

  private long lastTicket;
  private long reviewedReleases;
  private volatile boolean empty = true;
  private volatile boolean changed;

  private record CommandId(long sender, long number) {}

  /** A request with those that must follow it, or a claim, which has none. */
  private final class Wait {
    final long ticket;
    final LockFootprint footprint;
    final List<Request> requests = new ArrayList<>(2);
    final LockWaitMemory.Holder reservation = memory.new Holder();
    TransactionStep.@Nullable Lock lock;

    /** Whether it is a LOCK that has returned to the write queue. */
    boolean returned;

    /** Whether the last review found it waiting for a lock that has been held for long. */
    boolean isStalled;

    Wait(long ticket, LockFootprint footprint) {
      this.ticket = ticket;
      this.footprint = footprint;
    }
  }

  LockWaits(
      Backpressure backpressure, LockWaitMemory memory, long maxWaitNanos, ExpectedLocks expected) {
    this.expected = expected;
    this.memory = memory;
    this.backpressure = backpressure;
    this.maxWaitNanos = maxWaitNanos;
  }

  /** Thread-safe. */
  boolean isEmpty() {
    return empty;
  }

  /** Whether a {@link #review} may end a wait even if no lock was released. Thread-safe. */
  boolean needsReview() {
    return changed;
  }

  // ------------------------------------------------------------------------------ entering

  /**
   * Takes a request that is about to join a batch, if it follows a waiter of its connection or is a
   * LOCK that may overtake a waiter. Its bytes must count toward the shard's backpressure.
   */
  boolean intercept(Request request, long nowNanos) {
    if (empty) {
      return false;
    }
    BatchItem.Forwarded item = request.forwarded();
    countLaterCommand(item);
    if (follow(request)) {
      return true;
    }
    if (request.step != TransactionStep.Kind.LOCK
        || request.lockTicket != 0
        || item == null
        || item.continuesRun()) {
      return false;
    }
    LockFootprint footprint = LockFootprint.of(lockOf(request));
    if (!awaited.overlaps(footprint)) {
      return false;
    }
    enter(request, footprint, nowNanos);
    changed = true;
    return true;
  }

  private void countLaterCommand(BatchItem.@Nullable Forwarded item) {
    if (item != null && item.number() - MAX_LATER_COMMANDS > item.floor()) {
      minNumbers.merge(item.sender(), item.number() - MAX_LATER_COMMANDS, Math::max);
    }
  }

  /** Like {@link #intercept}, for a new request that would meet a lock. */
  boolean interceptBlocked(Request request, long nowNanos) {
    LockFootprint footprint = expected.blockedKeys(request);
    if (footprint != null) {
      countLaterCommand(request.forwarded());
      enter(request, footprint, nowNanos);
    }
    return footprint != null;
  }

  void proposed(WriteBatch batch) {
    expected.proposed(batch);
  }

  /**
   * Takes the deferred requests that would meet a lock again, and returns the others. Their bytes
   * must count toward the shard's backpressure.
   */
  List<Request> takeBlocked(List<Request> deferred, LockChecks locks, long nowNanos) {
    List<Request> others = new ArrayList<>();
    Set<ShardStrand> seen = new HashSet<>();
    for (Request request : deferred) {
      if (follow(request)) {
        continue;
      }
      if (seen.add(request.strand()) && locks.mustWait(request.unpackedItem())) {
        enter(request, locks.footprint(request.unpackedItem()), nowNanos);
      } else {
        others.add(request);
      }
    }
    return others;
  }

  private boolean follow(Request request) {
    Wait wait = byStrand.get(request.strand());
    BatchItem.Forwarded item = request.forwarded();
    if (wait == null && item != null && item.predecessor() != 0) {
      wait = byCommand.get(new CommandId(item.sender(), item.predecessor()));
    }
    if (wait != null) {
      append(wait, request);
    }
    return wait != null;
  }

  private void enter(Request request, LockFootprint footprint, long nowNanos) {
    if (request.lockTicket == 0) {
      request.lockTicket = ++lastTicket;
      request.lockDeadlineNanos = nowNanos + maxWaitNanos;
    }
    Wait wait = add(request.lockTicket, footprint);
    wait.lock = request.step == TransactionStep.Kind.LOCK ? lockOf(request) : null;
    append(wait, request);
  }

  private Wait add(long ticket, LockFootprint footprint) {
    Wait wait = new Wait(ticket, footprint);
    byTicket.put(ticket, wait);
    awaited.addAll(footprint);
    empty = false;
    return wait;
  }

  private void append(Wait wait, Request request) {
    wait.requests.add(request);
    byStrand.put(request.strand(), wait);
    BatchItem.Forwarded item = request.forwarded();
    if (item != null) {
      byCommand.put(new CommandId(item.sender(), item.number()), wait);
    }
    backpressure.release(request.bytes);
    request.onLockWait();
  }

  private static TransactionStep.Lock lockOf(Request request) {
    return (TransactionStep.Lock) StepCodec.decode(request.argv());
  }

  /**
   * Holds back the LOCKs on these keys for something that waits elsewhere, until {@link #remove}.
   *
   * @param first whether it also precedes the LOCKs that are already waiting
   * @return its ticket
   */
  long claim(LockFootprint footprint, boolean first) {
    lastTicket++;
    return add(first ? -lastTicket : lastTicket, footprint).ticket;
  }

  // ------------------------------------------------------------------------------ leaving

  /** Removes a claim, or a LOCK that had returned. Does nothing if it is no longer there. */
  void remove(long ticket) {
    if (byTicket.remove(ticket) != null) {
      empty = byTicket.isEmpty();
      changed = !empty;
      awaited = empty ? new LockFootprint() : awaited;
    }
  }

  /** Called on the shard loop when a batch has been applied. */
  void applied(WriteBatch batch, LockChecks locks) {
    changed |= expected.retainHeld(locks) && !empty;
    completed(batch);
  }

  void failed(WriteBatch batch) {
    changed |= expected.failed(batch) && !empty;
    completed(batch);
  }

  /**
   * Ends the waits that a new step lets run in its own entry. They overtake no LOCK. A wait that
   * misses that entry loses its turn to the next LOCK, so each tries only once.
   *
   * @return their requests, which count toward backpressure again
   */
  List<Request> takeUnlockedBy(Request step) {
    LockFootprint unlocked = expected.unlockedBy(step);
    if (unlocked == null || empty) {
      return List.of();
    }
    List<Request> returning = new ArrayList<>();
    LockFootprint earlierLocks = new LockFootprint();
    for (Wait wait : List.copyOf(byTicket.values())) {
      if (wait.lock != null) {
        earlierLocks.addAll(wait.footprint);
      } else if (!wait.requests.isEmpty()
          && !wait.requests.getFirst().followedUnlock
          && unlocked.overlaps(wait.footprint)
          && !earlierLocks.overlaps(wait.footprint)
          && !expected.blocks(wait.footprint)) {
        wait.requests.getFirst().followedUnlock = true;
        returning.addAll(take(wait));
        remove(wait.ticket);
      }
    }
    return returning;
  }

  /** Removes the LOCKs that had returned and whose batch has now been applied or has failed. */
  private void completed(WriteBatch batch) {
    if (empty || !batch.hasSteps()) {
      return;
    }
    for (Request request : batch.requests()) {
      Wait wait = request.lockTicket == 0 ? null : byTicket.get(request.lockTicket);
      if (wait != null && wait.returned) {
        remove(wait.ticket);
      }
    }
  }

  /**
   * Ends the waits that may end now, and refuses the LOCKs that may neither wait nor overtake.
   *
   * @param nowMillis the time of the leader
   * @return the requests that return to the write queue, which count toward backpressure again
   */
  List<Request> review(LockChecks locks, long nowMillis) {
    if (!changed && reviewedReleases == locks.releases()) {
      return List.of();
    }
    reviewedReleases = locks.releases();
    List<Request> returning = new ArrayList<>();
    long longAgoMillis = nowMillis - TransactionStep.Lock.LONG_HELD_MILLIS;
    boolean hasOldLocks = locks.hasLocksSince(longAgoMillis);
    LockFootprint stalled = new LockFootprint();
    LockFootprint earlier = new LockFootprint();
    LockFootprint aboutToBeLocked = new LockFootprint();
    for (Wait wait : List.copyOf(byTicket.values())) {
      // An old lock may last much longer, so its waiters hold back no LOCKs on other keys.
      wait.isStalled =
          hasOldLocks && wait.ticket > 0 && locks.blocksSince(wait.footprint, longAgoMillis);
      boolean stays =
          wait.requests.isEmpty()
              || wait.returned
              || reviewWaiter(wait, locks, earlier, stalled, aboutToBeLocked, returning);
      if (!stays) {
        remove(wait.ticket);
        continue;
      }

      (wait.isStalled ? stalled : earlier).addAll(wait.footprint);
      if (wait.returned) {
        aboutToBeLocked.addAll(wait.footprint);
      }
    }
    awaited = earlier;
    awaited.addAll(stalled);
    changed = false;
    return returning;
  }

  /**
   * Returns whether it keeps its position.
   *
   * @param earlier the keys of the earlier waits, apart from the stalled ones
   * @param stalled the keys of the earlier waits for a lock that has been held for long
   */
  private boolean reviewWaiter(
      Wait wait,
      LockChecks locks,
      LockFootprint earlier,
      LockFootprint stalled,
      LockFootprint aboutToBeLocked,
      List<Request> returning) {
    TransactionStep.Lock lock = wait.lock;
    if (lock == null) {
      if (wait.requests.getFirst().replyIfAbandoned() == null
          && (locks.blocks(wait.footprint) || aboutToBeLocked.overlaps(wait.footprint))) {
        return true;
      }
    } else if (wait.requests.getFirst().replyCapacity() == ReplyCapacity.CLOSED
        || wait.requests.getFirst().hasSilentCoordinator()) {
      refuse(take(wait), returning); // Its keys would stay locked until it is resolved.
      return false;
    } else if (lock.yields() && wait.isStalled) {
      refuse(take(wait), returning);
      return false;
    } else if (!lock.waits()) {
      boolean overtakes =
          earlier.overlaps(wait.footprint)
              || (stalled.overlaps(wait.footprint) && locks.blocks(wait.footprint));
      if (overtakes && !locks.isHolder(lock.id())) {
        refuse(take(wait), returning);
        return false;
      }
    } else if (locks.isHolder(lock.id())
        ? locks.mustWait(wait.requests.getFirst().unpackedItem())
        : earlier.overlaps(wait.footprint) || locks.blocks(wait.footprint)) {
      return true;
    }
    returning.addAll(take(wait));
    wait.returned = lock != null;
    return wait.returned;
  }

  private static void refuse(List<Request> requests, List<Request> returning) {
    Request lock = requests.getFirst();
    BatchSlice.sendReply(lock, Refusal.CONFLICT.toReply());
    for (Request request : requests.subList(1, requests.size())) {
      if (request.step == TransactionStep.Kind.EVALUATE && request.strand().equals(lock.strand())) {
        BatchSlice.sendReply(request, Refusal.LOCKS_LOST.toReply());
      } else {
        returning.add(request);
      }
    }
  }

  private List<Request> take(Wait wait) {
    wait.reservation.release();
    for (Request request : wait.requests) {
      backpressure.reserve(request.bytes);
      byStrand.remove(request.strand());
      BatchItem.Forwarded item = request.forwarded();
      if (item != null) {
        byCommand.remove(new CommandId(item.sender(), item.number()), wait);
      }
    }
    return wait.requests;
  }

  /** Removes the requests that have waited too long. They count toward backpressure again. */
  List<Request> removeExpired(long nowNanos) {
    List<Request> expired =
        removeIf(wait -> {
          Request first = wait.requests.getFirst();
          changed = true; // A LOCK's review depends on time, and an expected lock may not exist.
          return nowNanos - first.lockDeadlineNanos >= 0 || holdsBackSender(first);
        });
    minNumbers.clear();
    return expired;
  }

  /** Like {@link #removeExpired}, for the requests that exceed the {@link LockWaitMemory}. */
  List<Request> removeExcess(long nowNanos) {
    return removeIf(wait ->
        !wait.reservation.update(
            wait.requests, maxWaitNanos + nowNanos - wait.requests.getFirst().lockDeadlineNanos));
  }

  private List<Request> removeIf(Predicate<Wait> condition) {
    if (empty) {
      return List.of();
    }
    List<Request> removed = new ArrayList<>();
    for (Wait wait : List.copyOf(byTicket.values())) {
      if (!wait.requests.isEmpty() && !wait.returned && condition.test(wait)) {
        removed.addAll(take(wait));
        remove(wait.ticket);
      }
    }
    return removed;
  }

  private boolean holdsBackSender(Request request) {
    BatchItem.Forwarded item = request.forwarded();
    return item != null
        && !request.isResent()
        && item.number() < minNumbers.getOrDefault(item.sender(), 0L);
  }

  /** Removes everything, and returns the waiting requests. They count toward backpressure again. */
  List<Request> removeAll() {
    expected.clear();
    List<Request> all = new ArrayList<>();
    for (Wait wait : List.copyOf(byTicket.values())) {
      all.addAll(wait.returned ? List.of() : take(wait));
      remove(wait.ticket);
    }
    return all;
  }
}
