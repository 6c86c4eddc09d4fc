package io.flotilla.node.session.stats;

import io.flotilla.statemachine.bytes.Ascii;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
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
  private static final int MAX_ARGUMENTS = 32;
  private static final int MAX_ARGUMENT_BYTES = 128;

  /** A command with its duration in microseconds, or its size in bytes in a log of sizes. */
  public record Entry(
      long id, long unixSeconds, long amount, List<byte[]> arguments, String client, String name) {}

  private final Deque<Entry> entries = new ArrayDeque<>();
  private long nextId;

  /** Adds a command, and drops the oldest entries beyond the maximum length. */
  public synchronized void add(
      long unixSeconds, long amount, byte[][] argv, String client, String name, int maxLength) {
    entries.addFirst(new Entry(nextId++, unixSeconds, amount, truncate(argv), client, name));
    while (entries.size() > maxLength) {
      entries.removeLast();
    }
  }

  /** The most recent entries, newest first. */
  public synchronized List<Entry> latest(int count) {
    return entries.stream().limit(count).toList();
  }

  /** The number of entries. */
  public synchronized int length() {
    return entries.size();
  }

  /** Removes all entries. */
  public synchronized void reset() {
    entries.clear();
  }

  private static List<byte[]> truncate(byte[][] argv) {
    List<byte[]> arguments = new ArrayList<>();
    for (int i = 0; i < argv.length; i++) {
      if (argv.length > MAX_ARGUMENTS && i == MAX_ARGUMENTS - 1) {
        arguments.add(
            Ascii.bytes("... (" + (argv.length - MAX_ARGUMENTS + 1) + " more arguments)"));
        break;
      }
      byte[] argument = argv[i];
      if (argument.length > MAX_ARGUMENT_BYTES) {
        arguments.add(
            Ascii.bytes(
                Ascii.text(Arrays.copyOf(argument, MAX_ARGUMENT_BYTES))
                    + "... ("
                    + (argument.length - MAX_ARGUMENT_BYTES)
                    + " more bytes)"));
      } else {
        arguments.add(argument);
      }
    }
    return arguments;
  }
}
