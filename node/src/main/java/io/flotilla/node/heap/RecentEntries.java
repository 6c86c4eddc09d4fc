package io.flotilla.node.heap;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/**
 * The newest entries of a log such as SLOWLOG, as many as its setting and the {@link MemoryPool}
 * allow. Not thread-safe.
 */
public final class RecentEntries<T> {
  /** A node has four such logs, which leave half of the use's limit to monitors. */
  private static final int LIMIT_FRACTION = 8;

  /** The objects of an entry, beyond its text. */
  private static final long ENTRY_BYTES = 200;

  private final Deque<T> entries = new ArrayDeque<>();
  private final MemoryPool pool;
  private final Reservation memory;
  private final ToLongFunction<T> textBytes;

  public RecentEntries(MemoryPool pool, ToLongFunction<T> textBytes) {
    this.pool = pool;
    this.memory = pool.open(MemoryUse.DIAGNOSTICS);
    this.textBytes = textBytes;
  }

  /** Adds an entry, and drops the oldest ones beyond the limits. */
  public void add(T entry, int maxEntries) {
    entries.addFirst(entry);
    memory.add(bytesOf(entry));
    long maxBytes = pool.limitBytes(memory.use()) / LIMIT_FRACTION;
    while (entries.size() > maxEntries || (memory.bytes() > maxBytes && entries.size() > 1)) {
      memory.add(-bytesOf(entries.removeLast()));
    }
  }

  /** Removes an entry, if it is there. */
  public void remove(T entry) {
    if (entries.remove(entry)) {
      memory.add(-bytesOf(entry));
    }
  }

  /** The entries, newest first. */
  public Stream<T> stream() {
    return entries.stream();
  }

  public int size() {
    return entries.size();
  }

  public void clear() {
    entries.clear();
    memory.close();
  }

  private long bytesOf(T entry) {
    return ENTRY_BYTES + textBytes.applyAsLong(entry);
  }
}
