package io.flotilla.search.replica;

import static java.util.Objects.requireNonNull;

import io.flotilla.search.index.IndexResources;
import io.flotilla.search.index.IndexingHeap;
import io.flotilla.search.replica.Due.Urgency;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.NavigableSet;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Orders the steps of all indexes of a node, and limits how many indexes are open. Thread-safe.
 *
 * <p>Waiting searches have their own {@link Lane}, so they never wait for another index's
 * background work. Routine steps take a tenth of one thread's time: with many indexes, each gets
 * them less often, and indexes a larger batch.
 *
 * <p>Invariant: an index has at most one {@link Turn}, and at most one thread has claimed it. Its
 * turn is in a queue unless it is claimed.
 */
public final class IndexScheduler {
  /** The work of a group of threads. */
  public enum Lane {
    SEARCHES,
    BACKGROUND
  }

  /** A reconciliation keeps its index open, so only this many run at a time. */
  private static final int MAX_RECONCILIATIONS = 8;

  /** The limit for starting one that a search waits for. */
  private static final int MAX_AWAITED_RECONCILIATIONS = 64;

  private static final int PAUSE_PER_ROUTINE_TIME = 9;
  private static final long MAX_PAUSE_NANOS = 1_000_000_000;

  /** So many indexes stay open whatever they take, because reopening one takes milliseconds. */
  private static final int MIN_OPEN_INDEXES = 32;

  /** More than a step opens, because an index that is merging stays open. */
  private static final int MAX_EVICTIONS_PER_STEP = 4;

  /** A thread is not woken for a step that it would start at most this late. */
  private static final long ALARM_SLACK_NANOS = 1_000_000;

  private record Turn(ReplicaIndex index, Due due, long sequence) {}

  final IndexResources resources;
  final IndexerMemory memory;

  private final LongSupplier nanoTime;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition searchesChanged = lock.newCondition();
  private final Condition backgroundChanged = lock.newCondition();
  private final Map<Urgency, NavigableSet<Turn>> queues = new EnumMap<>(Urgency.class);
  private final Map<ReplicaIndex, Turn> turns = new HashMap<>();
  private final Set<ReplicaIndex> claimed = new HashSet<>();
  private final Set<ReplicaIndex> reconciling = new HashSet<>();

  /** The least recently used first. */
  private final SequencedSet<ReplicaIndex> open = new LinkedHashSet<>();

  private long sequence;
  private long routineAtNanos;

  /** When a waiting background thread will check the queues unasked; null if that is unknown. */
  private @Nullable Long alarmNanos;

  private boolean isStopped;

  /** Creates a scheduler whose dirty keys and captures share this heap. */
  public IndexScheduler(IndexResources resources, IndexingHeap heap, LongSupplier nanoTime) {
    this.resources = resources;
    this.memory = new IndexerMemory(heap);
    this.nanoTime = nanoTime;
    long originNanos = nanoTime.getAsLong();
    this.routineAtNanos = originNanos;
    Comparator<Turn> order =
        Comparator.<Turn>comparingLong(turn -> turn.due.atNanos() - originNanos)
            .thenComparingLong(Turn::sequence);
    for (Urgency urgency : Urgency.values()) {
      queues.put(urgency, new TreeSet<>(order));
    }
  }

  /** Requests a step. Called during writes, so it only takes a lock that is held briefly. */
  void schedule(ReplicaIndex index, Due due) {
    lock.lock();
    try {
      Turn old = turns.get(index);
      if (old == null || !old.due.covers(due)) {
        dequeue(old);
        turns.put(index, new Turn(index, due, sequence++));
        enqueue(index);
      }
    } finally {
      lock.unlock();
    }
  }

  /** Whether a claimed index may reconcile. It then may until it has no dirty slots. */
  boolean admitReconciliation(ReplicaIndex index, boolean isAwaited) {
    lock.lock();
    try {
      if (reconciling.size() < (isAwaited ? MAX_AWAITED_RECONCILIATIONS : MAX_RECONCILIATIONS)) {
        reconciling.add(index);
      }
      return reconciling.contains(index);
    } finally {
      lock.unlock();
    }
  }

  /** Waits until a step of this lane is due. Returns false once the scheduler has stopped. */
  public boolean awaitStep(Lane lane) throws InterruptedException {
    lock.lock();
    try {
      for (long wait = nanosUntilStep(lane); wait > 0 && !isStopped; wait = nanosUntilStep(lane)) {
        long limited = Math.min(wait, Long.MAX_VALUE / 2);
        if (lane == Lane.BACKGROUND) {
          alarmNanos = nanoTime.getAsLong() + limited;
        }
        long unused = changed(lane).awaitNanos(limited);
      }
      return !isStopped;
    } finally {
      lock.unlock();
    }
  }

  /** Runs the most urgent step of this lane. Returns false if none is due. */
  public boolean runStep(Lane lane) {
    Turn turn = take(lane);
    if (turn == null) {
      return false;
    }
    long startNanos = nanoTime.getAsLong();
    boolean wasOpen = turn.index.isOpen();
    try {
      turn.index.step(lane);
    } finally {
      release(turn.index);
    }
    if (lane == Lane.BACKGROUND || !wasOpen) {
      evictAboveLimit();
    }
    if (turn.due.urgency() == Urgency.ROUTINE) {
      pauseRoutine(startNanos);
    }
    return true;
  }

  /** Claims an index out of turn, unless another thread has. The caller must release it. */
  boolean tryClaim(ReplicaIndex index) {
    lock.lock();
    try {
      boolean isFree = claimed.add(index);
      if (isFree) {
        dequeue(turns.get(index));
      }
      return isFree;
    } finally {
      lock.unlock();
    }
  }

  /** Makes {@link #awaitStep} return false. */
  public void stop() {
    lock.lock();
    try {
      isStopped = true;
      searchesChanged.signalAll();
      backgroundChanged.signalAll();
    } finally {
      lock.unlock();
    }
  }

  private @Nullable Turn take(Lane lane) {
    lock.lock();
    try {
      Urgency urgency = lane == Lane.SEARCHES ? Urgency.SEARCH : chooseBackground();
      if (nanosUntil(urgency) > 0) {
        return null;
      }
      Turn turn = queue(urgency).removeFirst();
      turns.remove(turn.index);
      claimed.add(turn.index);
      if (urgency == Urgency.ROUTINE) {
        routineAtNanos = nanoTime.getAsLong() + MAX_PAUSE_NANOS;
      }
      if (lane == Lane.BACKGROUND) {
        alarmNanos = null;
      }
      if (nanosUntilStep(lane) < Long.MAX_VALUE) {
        changed(lane).signal(); // Another thread takes over the wait for the next step.
      }
      return turn;
    } finally {
      lock.unlock();
    }
  }

  /** The pause of routine steps lets them go first without starving a backlog. */
  private Urgency chooseBackground() {
    if (nanosUntil(Urgency.QUEUED) <= 0) {
      ReplicaIndex next = queue(Urgency.QUEUED).getFirst().index;
      reconciling.add(next);
      schedule(next, new Due(Urgency.BACKLOG, nanoTime.getAsLong()));
    }
    boolean hasPaused = nanoTime.getAsLong() - routineAtNanos >= 0;
    return (hasPaused && nanosUntil(Urgency.ROUTINE) <= 0) || nanosUntil(Urgency.BACKLOG) > 0
        ? Urgency.ROUTINE
        : Urgency.BACKLOG;
  }

  private long nanosUntilStep(Lane lane) {
    return lane == Lane.SEARCHES
        ? nanosUntil(Urgency.SEARCH)
        : Math.min(
            nanosUntil(Urgency.BACKLOG),
            Math.min(nanosUntil(Urgency.QUEUED), nanosUntil(Urgency.ROUTINE)));
  }

  private long nanosUntil(Urgency urgency) {
    if (queue(urgency).isEmpty()
        || (urgency == Urgency.QUEUED && reconciling.size() >= MAX_RECONCILIATIONS)) {
      return Long.MAX_VALUE;
    }
    long nowNanos = nanoTime.getAsLong();
    long nanos = queue(urgency).getFirst().due.atNanos() - nowNanos;
    return urgency == Urgency.ROUTINE && !memory.isShortOfDirtyKeys()
        ? Math.max(nanos, routineAtNanos - nowNanos)
        : nanos;
  }

  private void pauseRoutine(long startNanos) {
    lock.lock();
    try {
      long nowNanos = nanoTime.getAsLong();
      routineAtNanos =
          nowNanos + Math.min(PAUSE_PER_ROUTINE_TIME * (nowNanos - startNanos), MAX_PAUSE_NANOS);
    } finally {
      lock.unlock();
    }
  }

  private void evictAboveLimit() {
    for (int i = 0; i < MAX_EVICTIONS_PER_STEP && resources.areTooManyOpen(); i++) {
      ReplicaIndex unused = claimLeastRecentlyUsed();
      if (unused == null) {
        return;
      }
      try {
        unused.evict();
      } finally {
        release(unused);
      }
    }
  }

  private @Nullable ReplicaIndex claimLeastRecentlyUsed() {
    lock.lock();
    try {
      if (open.size() > MIN_OPEN_INDEXES) {
        for (ReplicaIndex index : open) {
          if (tryClaim(index)) {
            return index;
          }
        }
      }
      return null;
    } finally {
      lock.unlock();
    }
  }

  void release(ReplicaIndex index) {
    boolean needsReconciliation = index.needsReconciliation();
    lock.lock();
    try {
      if (!needsReconciliation && reconciling.remove(index)) {
        backgroundChanged.signal();
      }
      open.remove(index);
      if (index.isOpen()) {
        open.add(index);
      }
      claimed.remove(index);
      if (index.isClosed()) {
        turns.remove(index);
      }
      enqueue(index);
    } finally {
      lock.unlock();
    }
  }

  private void enqueue(ReplicaIndex index) {
    Turn turn = turns.get(index);
    if (turn == null || claimed.contains(index)) {
      return;
    }
    Urgency urgency = turn.due.urgency();
    queue(urgency).add(turn);
    if (urgency == Urgency.SEARCH) {
      searchesChanged.signal();
    } else if (alarmNanos == null
        || nanosUntil(urgency) < alarmNanos - nanoTime.getAsLong() - ALARM_SLACK_NANOS) {
      backgroundChanged.signal();
    }
  }

  private void dequeue(@Nullable Turn turn) {
    if (turn != null) {
      queue(turn.due.urgency()).remove(turn);
    }
  }

  private NavigableSet<Turn> queue(Urgency urgency) {
    return requireNonNull(queues.get(urgency));
  }

  private Condition changed(Lane lane) {
    return lane == Lane.SEARCHES ? searchesChanged : backgroundChanged;
  }
}
