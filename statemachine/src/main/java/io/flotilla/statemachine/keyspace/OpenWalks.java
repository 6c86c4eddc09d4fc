package io.flotilla.statemachine.keyspace;

import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** The walks that are running on a keyspace, at most {@link KeyspaceWalk#MAX_WALKS}. */
final class OpenWalks {
  private final @Nullable KeyspaceWalk[] walks = new KeyspaceWalk[KeyspaceWalk.MAX_WALKS];
  private int walksRunning;
  private int lastWalk;

  /** Starts a walk over these tables. Returns null if the maximum number of walks is running. */
  @Nullable KeyspaceWalk begin(
      Keyspace keyspace, @Nullable SlotTable[] snapshotTables, KeyspaceWalk.Visitor visitor) {
    for (int walkIndex = 0; walkIndex < walks.length; walkIndex++) {
      if (walks[walkIndex] == null) {
        lastWalk++;
        KeyspaceWalk walk =
            new KeyspaceWalk(this, walkIndex, lastWalk, keyspace, snapshotTables, visitor);
        walks[walkIndex] = walk;
        walksRunning++;
        return walk;
      }
    }
    return null;
  }

  void end(KeyspaceWalk walk) {
    if (walks[walk.walkIndex] == walk) {
      walks[walk.walkIndex] = null;
      walksRunning--;
    }
  }

  boolean anyRunning() {
    return walksRunning > 0;
  }

  /** The number of the walk that started last; no running walk has a larger one. */
  int lastNumber() {
    return lastWalk;
  }

  /** Makes every walk that has not passed this key visit it before it changes. */
  void beforeWrite(int slot, KeyEntry entry) {
    for (KeyspaceWalk walk : walks) {
      if (walk != null) {
        walk.maybeVisitKey(slot, entry);
      }
    }
  }

  /** Hides a new key from the running walks. */
  void inserted(KeyEntry entry) {
    forEach(
        entry,
        (walk, each) -> {
          if (!each.range.visitedBy(walk)) {
            each.range.mark(each.position, walk);
          }
        });
  }

  void modified(KeyEntry entry) {
    forEach(entry, (walk, each) -> walk.captured.modified(each));
  }

  void removed(KeyEntry entry) {
    forEach(entry, (walk, each) -> walk.captured.removed(each));
  }

  void dropped(SlotTable table) {
    forEach(table, KeyspaceWalk::dropped);
  }

  void reattached(SlotTable table) {
    forEach(table, KeyspaceWalk::reattached);
  }

  /** Takes the argument separately, so that a write allocates no lambda. */
  private <T> void forEach(T argument, BiConsumer<KeyspaceWalk, T> action) {
    if (walksRunning > 0) {
      for (KeyspaceWalk walk : walks) {
        if (walk != null) {
          action.accept(walk, argument);
        }
      }
    }
  }

  /** Makes every walk that has not passed this range visit it before it is split or merged. */
  void visitRange(SlotTable table, KeyRange range) {
    if (walksRunning > 0) {
      for (KeyspaceWalk walk : walks) {
        if (walk != null) {
          walk.maybeVisit(table, range);
        }
      }
    }
  }
}
