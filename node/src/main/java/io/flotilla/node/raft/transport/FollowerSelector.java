package io.flotilla.node.raft.transport;

import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * Selects the followers that a busy node needs for its quorums, and releases the entries of the
 * others in batches (decision 0023). An append costs a follower the same for one small entry as for
 * twenty.
 *
 * <pre>
 *   all get each entry ── several small entries in quick succession ──▶ the fastest get each entry,
 *            ▲                                                          the others periodic batches
 *            └────────── a pause, a failed RPC, or it is time to compare again ──────────┘
 * </pre>
 *
 * <p>All groups with the same voters share one {@link Selection}, so their appends go to the same
 * follower and share its socket writes and fsyncs. One timer releases their batches together. Each
 * group's {@link DeferredFollowers} suspends deferral for that group alone.
 *
 * <p>Thread-safe. Its monitor also guards the selections and the groups, and is never held while
 * entries are sent.
 */
public final class FollowerSelector {
  /** Followers are compared until one group has sent this many entries to all of them. */
  static final int COMPARED_ENTRIES = 8;

  /** Batches are also sent early when they add up to this many bytes. */
  static final int MAX_BATCH_BYTES = 1 << 20;

  /** Followers are compared again after this many batch intervals. */
  static final int INTERVALS_PER_SELECTION = 40;

  /** An entry that is unacknowledged from one tick to the next counts as stalled. */
  static final int TICKS_PER_INTERVAL = 5;

  /** Runs a task later, on the thread that writes the frames. Must not block. */
  @FunctionalInterface
  public interface Timer {
    void schedule(Runnable task, long delayNanos);
  }

  private final NodeId self;
  private final long intervalNanos;
  private final LongSupplier nanoTime;
  private final Timer timer;

  private final Map<Voters, Selection> selections = new HashMap<>();

  /** Groups with released entries whose appenders have not been notified yet. */
  private final Set<DeferredFollowers> released = new LinkedHashSet<>();

  private boolean ticking;

  /**
   * @param interval the interval between batches; zero disables deferral
   */
  public FollowerSelector(NodeId self, Duration interval, LongSupplier nanoTime, Timer timer) {
    this.self = self;
    this.intervalNanos = interval.toNanos();
    this.nanoTime = nanoTime;
    this.timer = timer;
  }

  /** A selector that never defers a follower, for Ratis's own transport. */
  public static FollowerSelector disabled(NodeId self) {
    return new FollowerSelector(self, Duration.ZERO, System::nanoTime, (task, delayNanos) -> {});
  }

  long nowNanos() {
    return nanoTime.getAsLong();
  }

  /** Adds the group to the selection for these voters. Requires the monitor. */
  Selection join(DeferredFollowers group, Voters voters) {
    Selection selection = selections.computeIfAbsent(voters, Selection::new);
    selection.groups.add(group);
    return selection;
  }

  /** Has the group's appenders send what was just released. Requires the monitor. */
  void sendSoon(DeferredFollowers group) {
    if (released.isEmpty()) {
      timer.schedule(this::sendReleased, 0);
    }
    released.add(group);
  }

  private void sendReleased() {
    List<DeferredFollowers> groups;
    synchronized (this) {
      groups = List.copyOf(released);
      released.clear();
    }
    groups.forEach(DeferredFollowers::notifyAppenders);
  }

  private void startTicking() {
    if (!ticking) {
      ticking = true;
      timer.schedule(this::tick, intervalNanos / TICKS_PER_INTERVAL);
    }
  }

  private synchronized void tick() {
    ticking = false;
    long now = nowNanos();
    for (Selection selection : selections.values()) {
      selection.tick(now);
    }
  }

  /** The choice of followers for one set of voters. All methods require the selector's monitor. */
  final class Selection {
    private final Voters voters;
    private final List<DeferredFollowers> groups = new ArrayList<>();
    private final Map<NodeId, Long> minRoundTripNanos = new HashMap<>();

    /** Both are empty while the followers are compared. */
    private List<NodeId> needed = List.of();

    private Set<NodeId> deferred = Set.of();

    private long appendedNanos = nowNanos() - intervalNanos;
    private long chosenNanos;
    private long releasedNanos;
    private long heldBytes;

    private Selection(Voters voters) {
      this.voters = voters;
    }

    boolean isFor(Voters others) {
      return voters.equals(others);
    }

    boolean needs(NodeId follower) {
      return needed.contains(follower);
    }

    boolean defers(NodeId follower) {
      return deferred.contains(follower);
    }

    boolean isDeferring() {
      return !deferred.isEmpty();
    }

    void leave(DeferredFollowers group) {
      groups.remove(group);
      if (groups.isEmpty()) {
        selections.remove(voters);
      }
    }

    /**
     * Records a small entry.
     *
     * @param comparedEntries the entries that its group has appended since the comparison began
     */
    void appending(long comparedEntries, long now) {
      boolean wasIdle = now - appendedNanos >= intervalNanos;
      appendedNanos = now;
      if (wasIdle) {
        compareAgain();
      } else if (!isDeferring() && comparedEntries >= COMPARED_ENTRIES) {
        choose(now);
      }
    }

    /** Records that an entry of this size is held back. */
    void held(int bytes, long now) {
      heldBytes += bytes;
      if (heldBytes >= MAX_BATCH_BYTES) {
        release(now);
      }
    }

    void recordRoundTrip(NodeId follower, long nanos) {
      if (!isDeferring() && voters.current().contains(follower)) {
        minRoundTripNanos.merge(follower, nanos, Math::min);
      }
    }

    private void choose(long now) {
      int count = voters.current().size() / 2;
      List<NodeId> fastest =
          minRoundTripNanos.entrySet().stream()
              .sorted(Map.Entry.comparingByValue())
              .limit(count)
              .map(Map.Entry::getKey)
              .toList();
      Set<NodeId> others =
          voters.current().stream()
              .filter(voter -> !voter.equals(self) && !fastest.contains(voter))
              .collect(Collectors.toUnmodifiableSet());
      if (fastest.size() < count
          || others.isEmpty()
          || !voters.old().isEmpty()
          || !voters.current().contains(self)) {
        compareAgain();
        return;
      }
      needed = fastest;
      deferred = others;
      chosenNanos = now;
      release(now);
      groups.forEach(DeferredFollowers::watchForStall);
      startTicking();
    }

    /** Sends every entry to all followers until the fastest have been determined again. */
    void compareAgain() {
      needed = List.of();
      deferred = Set.of();
      minRoundTripNanos.clear();
      groups.forEach(DeferredFollowers::beginComparison);
    }

    /** Releases the batches of all groups. */
    void release(long now) {
      releasedNanos = now;
      heldBytes = 0;
      groups.forEach(DeferredFollowers::release);
    }

    private void tick(long now) {
      if (!isDeferring()) {
        return;
      }
      if (now - appendedNanos >= intervalNanos
          || now - chosenNanos >= INTERVALS_PER_SELECTION * intervalNanos) {
        compareAgain();
        return;
      }
      groups.forEach(group -> group.checkForStall(needed));
      if (now - releasedNanos >= intervalNanos) {
        release(now);
      }
      startTicking();
    }
  }
}
