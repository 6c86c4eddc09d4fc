package io.flotilla.statemachine.blocking;

import io.flotilla.statemachine.command.BlockingCondition;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.Scope;
import java.util.ArrayList;
import java.util.List;

/**
 * A blocked client.
 *
 * @param name its ID, which also gives the arrival order
 * @param condition its blocking condition
 * @param scope the database of its keys, and the rules of its port
 */
public record Waiter(Name name, BlockingCondition condition, Scope scope) {
  /** Overhead of a waiter beyond its argument bytes: about a dozen objects. */
  private static final int OVERHEAD_BYTES = 400;

  /** A tree entry, a reference, and the key's header: a step's keys are not among its arguments. */
  private static final int QUEUE_ENTRY_BYTES = 68;

  /**
   * ID of a waiter: the log index of the blocking command and its position among the entry's
   * commands. IDs are never reused, are equal on all replicas, and sort in arrival order.
   */
  public record Name(long index, int position) implements Comparable<Name> {
    @Override
    public int compareTo(Name other) {
      int byIndex = Long.compare(index, other.index);
      return byIndex != 0 ? byIndex : Integer.compare(position, other.position);
    }
  }

  /** The keys that it is blocked on. */
  public List<DatabaseKey> keys() {
    List<DatabaseKey> keys = new ArrayList<>(condition.keys().size());
    condition.keys().forEach(key -> keys.add(new DatabaseKey(scope.database(), key)));
    return keys;
  }

  /** The heap that it uses on a replica, without the queues of keys that it is the first on. */
  long heapBytes() {
    long bytes = bytes(condition.retryArgv());
    for (byte[] key : condition.keys()) {
      bytes += QUEUE_ENTRY_BYTES + key.length;
    }
    return bytes;
  }

  /** Approximate memory usage if this command blocks. */
  public static long bytes(byte[][] argv) {
    long bytes = OVERHEAD_BYTES;
    for (byte[] argument : argv) {
      bytes += argument.length + 16L;
    }
    return bytes;
  }
}
