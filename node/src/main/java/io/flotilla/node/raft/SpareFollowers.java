package io.flotilla.node.raft;

import io.flotilla.node.proposal.ShardLog.Voters;
import io.flotilla.statemachine.metadata.NodeId;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Which followers of a busy leader get their entries in bunches, because its majority does without
 * them (decision 0023). An append costs a follower the same for one small entry as for twenty.
 *
 * <pre>
 *   all get each entry ── some small entries in close order ──▶ the quickest get each entry,
 *            ▲                                                  the others a bunch now and then
 *            └── a pause, a large entry, a commit that stalls, somebody needs all, or it is time to compare again
 * </pre>
 *
 * <p>It only delays messages, which Raft bears from any network. Entries are held back from a
 * follower only while its appender's thread has promised to {@link #look} again soon, so nobody has
 * to be woken when they are due.
 *
 * <p>Any thread.
 */
final class SpareFollowers {
  /** So many entries go to all, to see who is quickest. */
  static final int COMPARED_ENTRIES = 8;

  /** A larger entry costs by its bytes, and a bunch of them would hold up the others' link. */
  static final int SMALL_ENTRY_BYTES = 256 << 10;

  /** A bunch leaves early with so many entries: a transfer of leadership can wait for them. */
  static final int BUNCH_ENTRIES = 64;

  /** Or with so many bytes. */
  static final int BUNCH_BYTES = 1 << 20;

  /** Followers are compared again after so many lags. */
  static final int LAGS_OF_A_CHOICE = 40;

  /** A commit stalls that takes from one look to the next. */
  private static final int LOOKS_IN_A_LAG = 5;

  /** What becomes of the entries that a follower lacks. */
  enum Verdict {
    SEND,
    /** The follower is spare, and its appender's thread does not know yet. */
    SEND_AND_LOOK,
    HOLD
  }

  private final NodeId self;
  private final Supplier<Voters> voters;
  private final LongSupplier nanoTime;
  private final long lagNanos;

  // All below is guarded by this.
  private final Set<NodeId> spare = new HashSet<>();
  private final Set<NodeId> lookedAfter = new HashSet<>();
  private final Map<NodeId, Long> quickestAnswerNanos = new HashMap<>();
  private long comparedFromIndex;
  private long lastIndex;
  private long appendedNanos;
  private long allNeededUntilNanos;
  private long chosenNanos;
  private long lookedNanos;
  private long lastIndexAtLook;
  private long releasedIndex;
  private long releasedNanos;
  private long heldBytes;

  /**
   * @param lag the time between two bunches; zero: no follower is ever spare
   */
  SpareFollowers(NodeId self, Supplier<Voters> voters, Duration lag, LongSupplier nanoTime) {
    this.self = self;
    this.voters = voters;
    this.nanoTime = nanoTime;
    this.lagNanos = lag.toNanos();
    this.allNeededUntilNanos = nanoTime.getAsLong();
    this.appendedNanos = allNeededUntilNanos - lagNanos;
  }

  /** How soon a {@link #look} is followed by the next. */
  long lookNanos() {
    return lagNanos / LOOKS_IN_A_LAG;
  }

  /** The leader is about to append an entry. */
  synchronized void appending(long index, int bytes) {
    long now = nanoTime.getAsLong();
    boolean pays =
        now - appendedNanos < lagNanos
            && bytes <= SMALL_ENTRY_BYTES
            && now - allNeededUntilNanos >= 0;
    appendedNanos = now;
    lastIndex = index;
    if (!pays || (!spare.isEmpty() && now - chosenNanos >= LAGS_OF_A_CHOICE * lagNanos)) {
      compareAgain();
    } else if (!spare.isEmpty()) {
      heldBytes += bytes;
      if (heldBytes >= BUNCH_BYTES || index - releasedIndex >= BUNCH_ENTRIES) {
        release(index, now);
      }
    } else if (index - comparedFromIndex >= COMPARED_ENTRIES) {
      choose(now);
    }
  }

  /** A follower has all entries up to this one on its disk, so long after they were sent. */
  synchronized void answered(NodeId follower, long index, long tookNanos) {
    if (spare.isEmpty() && index >= comparedFromIndex) {
      quickestAnswerNanos.merge(follower, tookNanos, Math::min);
    }
  }

  private void choose(long now) {
    Voters members = voters.get();
    int needed = members.current().size() / 2;
    List<NodeId> quickest =
        quickestAnswerNanos.entrySet().stream()
            .filter(answer -> members.current().contains(answer.getKey()))
            .sorted(Map.Entry.comparingByValue())
            .limit(needed)
            .map(Map.Entry::getKey)
            .toList();
    if (quickest.size() == needed && members.old().isEmpty() && members.current().contains(self)) {
      members.current().stream()
          .filter(voter -> !voter.equals(self) && !quickest.contains(voter))
          .forEach(spare::add);
    }
    if (spare.isEmpty()) {
      compareAgain();
      return;
    }
    chosenNanos = now;
    lookedNanos = now;
    lastIndexAtLook = lastIndex;
    release(lastIndex, now);
  }

  private void release(long index, long now) {
    releasedIndex = index;
    releasedNanos = now;
    heldBytes = 0;
  }

  /** All followers get each entry, until it is seen anew who is quickest. */
  synchronized void compareAgain() {
    spare.clear();
    lookedAfter.clear();
    quickestAnswerNanos.clear();
    comparedFromIndex = lastIndex;
  }

  /** All followers get each entry for so long at least: somebody waits for them. */
  synchronized void needAll(Duration time) {
    long until = nanoTime.getAsLong() + time.toNanos();
    if (until - allNeededUntilNanos > 0) {
      allNeededUntilNanos = until;
    }
    compareAgain();
  }

  /** For a follower that is to be sent this entry next. */
  synchronized Verdict verdict(NodeId follower, long nextIndex) {
    if (!spare.contains(follower)) {
      return Verdict.SEND;
    }
    if (!lookedAfter.contains(follower)) {
      return Verdict.SEND_AND_LOOK;
    }
    return nextIndex > releasedIndex ? Verdict.HOLD : Verdict.SEND;
  }

  /**
   * The thread of a follower's appender is about to send what is due.
   *
   * @return whether entries may be held back from now on; then it must look again within {@link
   *     #lookNanos}
   */
  synchronized boolean look(NodeId follower, long logEndIndex, long committedIndex) {
    if (!spare.contains(follower)) {
      return false;
    }
    long now = nanoTime.getAsLong();
    boolean due = now - lookedNanos >= lookNanos();
    if ((due && committedIndex < lastIndexAtLook) || now - appendedNanos >= lagNanos) {
      compareAgain();
      return false;
    }
    if (due) {
      lookedNanos = now;
      lastIndexAtLook = logEndIndex;
    }
    if (now - releasedNanos >= lagNanos) {
      release(logEndIndex, now);
    }
    lookedAfter.add(follower);
    return true;
  }
}
