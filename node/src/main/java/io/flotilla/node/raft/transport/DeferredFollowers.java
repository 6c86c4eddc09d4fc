package io.flotilla.node.raft.transport;

import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.node.raft.transport.FollowerSelector.Selection;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds back one group's entries from the followers that the node's {@link FollowerSelector} has
 * deferred. This only delays messages, which Raft tolerates from any network.
 *
 * <p>The group sends to all followers, without affecting other groups, if an entry is large, if a
 * caller needs all followers, and for as long as a selected follower lags in this group.
 *
 * <p>Invariant: entries are held back only while the selector's timer runs, and every release
 * notifies the appenders.
 *
 * <p>Thread-safe: guarded by the selector's monitor.
 */
public final class DeferredFollowers {
  private static final Logger log = LoggerFactory.getLogger(DeferredFollowers.class);

  /**
   * The cost of a larger entry is dominated by its size, and a batch of them would delay other
   * traffic on the link.
   */
  static final int SMALL_ENTRY_BYTES = 256 << 10;

  /**
   * A batch is sent early at this many entries, few enough for a leadership transfer to wait for.
   */
  static final int MAX_BATCH_ENTRIES = 64;

  private static final long NONE = -1;

  private final FollowerSelector selector;
  private final Supplier<Voters> voters;
  private final Runnable notifyAppenders;

  private final Map<NodeId, Long> acknowledged = new HashMap<>();
  private @Nullable Selection selection;
  private long lastIndex = NONE;

  /** The entries after this one, up to {@link #lastIndex}, are held back. */
  private long releasedIndex = NONE;

  private long comparedFromIndex;
  private long lastIndexAtTick = NONE;
  private long allNeededUntilNanos;
  private boolean stalled;
  private boolean closed;

  /**
   * @param notifyAppenders makes the group's appenders send what is due; runs on the timer's thread
   */
  public DeferredFollowers(
      FollowerSelector selector, Supplier<Voters> voters, Runnable notifyAppenders) {
    this.selector = selector;
    this.voters = voters;
    this.notifyAppenders = notifyAppenders;
    this.allNeededUntilNanos = selector.nowNanos();
  }

  /** Called before the leader appends an entry. */
  public void appending(long index, int bytes) {
    Voters members = voters.get();
    synchronized (selector) {
      if (closed) {
        return;
      }
      Selection current = selection;
      if (current == null || !current.isFor(members)) {
        leaveSelection();
        current = selector.join(this, members);
        selection = current;
        comparedFromIndex = index;
        lastIndex = index - 1;
        releasedIndex = lastIndex;
      }
      long now = selector.nowNanos();
      boolean mayDefer = bytes <= SMALL_ENTRY_BYTES && now - allNeededUntilNanos >= 0;
      if (mayDefer) {
        current.appending(index - comparedFromIndex, now);
      }
      if (mayDefer && !stalled && current.isDeferring()) {
        lastIndex = index;
        current.held(bytes, now);
        if (index - releasedIndex >= MAX_BATCH_ENTRIES) {
          current.release(now);
        }
      } else {
        // The append itself notifies the appenders.
        lastIndex = index;
        releasedIndex = index;
      }
    }
  }

  /** Whether the entries of a follower with this next index must wait for its next batch. */
  public boolean holdsBack(NodeId follower, long nextIndex) {
    synchronized (selector) {
      return nextIndex > releasedIndex
          && nextIndex <= lastIndex
          && selection != null
          && selection.defers(follower);
    }
  }

  /** Records that a follower has all entries up to this index on disk, and the round-trip time. */
  void onAcknowledged(NodeId follower, long index, long tookNanos) {
    synchronized (selector) {
      acknowledged.put(follower, index);
      if (selection != null && index >= comparedFromIndex) {
        selection.recordRoundTrip(follower, tookNanos);
      }
    }
  }

  /** Records that a follower has stopped responding. */
  void onFailed(NodeId follower) {
    synchronized (selector) {
      if (selection != null && selection.needs(follower)) {
        selection.compareAgain();
      }
    }
  }

  /**
   * Sends every entry to all followers for at least this long, because a caller is waiting for
   * them.
   */
  public void needAll(Duration time) {
    synchronized (selector) {
      long until = selector.nowNanos() + time.toNanos();
      if (until - allNeededUntilNanos > 0) {
        allNeededUntilNanos = until;
      }
      release();
    }
  }

  /** Forgets the followers and the log, because a leadership or a membership has begun. */
  public void reset() {
    synchronized (selector) {
      leaveSelection();
      acknowledged.clear();
    }
  }

  /** Removes the group from the selector permanently. */
  public void close() {
    synchronized (selector) {
      closed = true;
      leaveSelection();
    }
  }

  private void leaveSelection() {
    release();
    if (selection != null) {
      selection.leave(this);
      selection = null;
    }
    lastIndex = NONE;
    releasedIndex = NONE;
    lastIndexAtTick = NONE;
    stalled = false;
  }

  // ------------------------------------------------------------ for the selector

  /** Called without the monitor; the other methods below require it. */
  void notifyAppenders() {
    try {
      notifyAppenders.run();
    } catch (IllegalStateException e) {
      // The log was closed after the release, which must not keep other groups from sending.
      log.debug("cannot send a batch to a deferred follower", e);
    }
  }

  void release() {
    if (releasedIndex < lastIndex) {
      releasedIndex = lastIndex;
      selector.sendSoon(this);
    }
  }

  void beginComparison() {
    release();
    comparedFromIndex = lastIndex + 1;
  }

  /** The entries so far have until the next tick to be acknowledged. */
  void watchForStall() {
    lastIndexAtTick = lastIndex;
  }

  void checkForStall(List<NodeId> needed) {
    stalled = false;
    for (NodeId follower : needed) {
      stalled |= acknowledged.getOrDefault(follower, NONE) < lastIndexAtTick;
    }
    if (stalled) {
      release();
    }
    watchForStall();
  }
}
