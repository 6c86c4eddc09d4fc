package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.blocking.KeyBuckets;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.SortPatterns;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import org.jspecify.annotations.Nullable;

/**
 * The keys that a follower's unapplied entries may change. An ordinary write, a sweep and an
 * eviction affect the keys that they name, in all databases; anything else affects all keys.
 * Entries need no removal, because each key is marked with an index.
 *
 * <p>Not thread-safe.
 */
public final class PendingKeys {
  private final CommandTable table;

  /** For each of the {@link KeyBuckets}, the last entry that names one of its keys. */
  private final long[] lastChanges = new long[KeyBuckets.COUNT];

  private long lastChangeOfAll = -1;
  private long lastIndex = -1;
  private long lastTimestampMillis;

  public PendingKeys(CommandTable table) {
    this.table = table;
  }

  /** Adds an entry of the same leader as all others. Entries that it skips affect all keys. */
  public void add(long index, LogEntry entry) {
    if (index <= lastIndex) {
      return;
    }
    if (index > lastIndex + 1) {
      lastChangeOfAll = index - 1;
    }
    if (index > lastIndex + 1 || entry instanceof LogEntry.ResetClock) {
      lastTimestampMillis = 0; // Reads wait for the earlier entries, whose time may be reset.
    }
    lastIndex = index;
    lastTimestampMillis = Math.max(lastTimestampMillis, entry.timestampMillis());
    switch (entry) {
      case LogEntry.Batch batch -> batch.items().forEach(this::addItem);
      case LogEntry.Sweep sweep -> sweep.keys().forEach(each -> addKey(each.key()));
      case LogEntry.Evict evict -> evict.keys().forEach(each -> addKey(each.key()));
      case LogEntry.Advance advance -> {}
      default -> lastChangeOfAll = index;
    }
  }

  private void addItem(BatchItem item) {
    switch (item) {
      case BatchItem.Single single -> addCommand(single.argv());
      case BatchItem.Transaction transaction -> transaction.commands().forEach(this::addCommand);
      case BatchItem.Forwarded forwarded -> addItem(forwarded.item());
      default -> lastChangeOfAll = lastIndex;
    }
  }

  private void addCommand(byte[][] argv) {
    Command command = table.find(argv);
    int[] keys = command == null ? null : namedKeys(command, argv);
    if (command == null || keys == null) {
      lastChangeOfAll = lastIndex;
    } else if (command.writes()) {
      for (int key : keys) {
        addKey(argv[key]);
      }
    }
  }

  private void addKey(byte[] key) {
    lastChanges[KeyBuckets.of(key)] = lastIndex;
  }

  /** The positions of a command's keys; null if it has none, or may use others. */
  static int @Nullable [] namedKeys(Command command, byte[][] argv) {
    int[] keys =
        command.acceptsCount(argv.length)
                && command.coverage() == Coverage.NAMED_KEYS
                && !command.runsScript()
                && !SortPatterns.isSort(command)
            ? command.keyIndexes(argv)
            : null;
    return keys == null || keys.length == 0 ? null : keys;
  }

  /** The last entry that was added; −1 if there is none. */
  public long lastIndex() {
    return lastIndex;
  }

  /** The time to which these entries advance the replicated clock. */
  public long lastTimestampMillis() {
    return lastTimestampMillis;
  }

  boolean mayChange(byte[] key, ShardState state) {
    if (lastIndex <= state.index) {
      return false;
    }
    int bucket = KeyBuckets.of(key);
    return lastChangeOfAll > state.index
        || lastChanges[bucket] > state.index
        || state.blocked.waiters.mayChange(bucket);
  }
}
