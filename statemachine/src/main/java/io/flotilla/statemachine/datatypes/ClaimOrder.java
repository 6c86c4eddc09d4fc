package io.flotilla.statemachine.datatypes;

import java.util.function.Predicate;

/**
 * Index of a group's pending entries in the order in which XREADGROUP CLAIM takes them: released
 * entries in the order of their release, then the others by delivery time and ID.
 *
 * <p>It more than doubles the memory of a pending entry, so a group has one only after its first
 * XNACK or CLAIM.
 */
public final class ClaimOrder {
  /** Bytes per pending entry: a key and a tree node. */
  public static final long ENTRY_BYTES = 80;

  /**
   * The position of a pending entry.
   *
   * @param rank the release number of a released entry, otherwise the delivery time
   */
  record Key(boolean released, long rank, long ms, long seq) implements Comparable<Key> {
    @Override
    public int compareTo(Key other) {
      if (released != other.released) {
        return released ? -1 : 1;
      }
      int order = Long.compare(rank, other.rank);
      return order != 0 ? order : StreamId.compare(ms, seq, other.ms, other.seq);
    }
  }

  /** Greater than the keys of released entries, and not greater than any other. */
  private static final Key FIRST_OWNED = new Key(false, Long.MIN_VALUE, 0, 0);

  private final CopyOnWriteTree<Key, Key> keys;
  private long releasedCount;

  ClaimOrder() {
    keys = new CopyOnWriteTree<>(Key::compareTo);
  }

  private ClaimOrder(ClaimOrder original) {
    keys = original.keys.copy();
    releasedCount = original.releasedCount;
  }

  /** Visits the IDs in order until the visitor returns false. It must not change the group. */
  public void visit(Predicate<StreamId> visitor) {
    for (Key key : keys.keys()) {
      if (!visitor.test(new StreamId(key.ms, key.seq))) {
        return;
      }
    }
  }

  long size() {
    return keys.size();
  }

  long releasedCount() {
    return releasedCount;
  }

  /** The release number that sorts after all released entries. */
  long nextReleaseNumber() {
    Key last = keys.lowerKey(FIRST_OWNED);
    return last == null ? 0 : last.rank + 1;
  }

  void add(Key key) {
    keys.put(key, key);
    releasedCount += key.released ? 1 : 0;
  }

  void remove(Key key) {
    keys.remove(key);
    releasedCount -= key.released ? 1 : 0;
  }

  ClaimOrder copy() {
    return new ClaimOrder(this);
  }
}
