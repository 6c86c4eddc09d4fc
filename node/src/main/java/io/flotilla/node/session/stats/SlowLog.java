package io.flotilla.node.session.stats;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.RecentEntries;
import io.flotilla.statemachine.bytes.Ascii;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Log of the most recent slow commands. As in Redis, the duration is the execution time in a
 * shard's state machine or on the node, so it shows which commands delay others. The latency that
 * clients see, including queuing and replication, is in the metrics and in LATENCY HISTOGRAM. A
 * command that cannot be slow (Redis flags it as fast, and it has few arguments) counts as zero.
 *
 * <p>COMMANDLOG uses two more instances for large requests and large replies.
 *
 * <p>Thread-safe; only slow commands take its lock. As in Redis, only the first arguments and the
 * first bytes of each are stored.
 */
public final class SlowLog {
  /** Redis's slowlog-entry-max-argc and slowlog-entry-max-string-len. */
  public record EntryLimits(int arguments, long argumentBytes) {
    public static final EntryLimits DEFAULTS = new EntryLimits(32, 128);
  }

  /** Caps the stored arguments of one entry, however high the {@link EntryLimits} are. */
  private static final int MAX_ENTRY_BYTES = 64 << 10;

  /** Overhead of a stored argument beyond its bytes. */
  private static final int ARGUMENT_BYTES = 24;

  /**
   * The most recent entries, newest first.
   *
   * @param added the number of entries ever added
   * @param length the number of entries in the log
   */
  public record Excerpt(long added, int length, List<Entry> entries) {}

  /** A command with its duration in microseconds, or its size in bytes in a log of sizes. */
  public record Entry(
      long unixMicros, long amount, List<byte[]> arguments, String client, String name) {}

  private final RecentEntries<Entry> entries;
  private long added;

  public SlowLog(MemoryPool pool) {
    entries =
        new RecentEntries<>(
            pool,
            entry ->
                entry.name.length()
                    + entry.arguments.stream()
                        .mapToLong(each -> ARGUMENT_BYTES + each.length)
                        .sum());
  }

  /** Adds a command, and drops the oldest entries beyond the maximum length. */
  public synchronized void add(
      long unixMicros,
      long amount,
      byte[][] argv,
      EntryLimits limits,
      String client,
      String name,
      int maxLength) {
    added++;
    // The logs of several nodes are merged by time, which must keep the order of each.
    long micros =
        Math.max(unixMicros, entries.stream().findFirst().map(Entry::unixMicros).orElse(0L));
    entries.add(new Entry(micros, amount, truncate(argv, limits), client, name), maxLength);
  }

  /** Returns up to this many entries. */
  public synchronized Excerpt latest(long count) {
    return new Excerpt(added, entries.size(), entries.stream().limit(count).toList());
  }

  /** The number of entries. */
  public synchronized int length() {
    return entries.size();
  }

  /** Removes all entries. */
  public synchronized void reset() {
    entries.clear();
  }

  private static List<byte[]> truncate(byte[][] argv, EntryLimits limits) {
    int freeBytes = MAX_ENTRY_BYTES;
    List<byte[]> arguments = new ArrayList<>();
    for (int i = 0; i < argv.length; i++) {
      if (freeBytes <= 0 || (argv.length > limits.arguments() && i == limits.arguments() - 1)) {
        arguments.add(Ascii.bytes("... (" + (argv.length - i) + " more arguments)"));
        break;
      }
      byte[] argument = argv[i];
      int kept = (int) Math.min(Math.min(argument.length, freeBytes), limits.argumentBytes());
      freeBytes -= kept + ARGUMENT_BYTES;
      if (argument.length > kept) {
        arguments.add(
            Ascii.bytes(
                Ascii.text(Arrays.copyOf(argument, kept))
                    + "... ("
                    + (argument.length - kept)
                    + " more bytes)"));
      } else {
        arguments.add(argument);
      }
    }
    return arguments;
  }
}
