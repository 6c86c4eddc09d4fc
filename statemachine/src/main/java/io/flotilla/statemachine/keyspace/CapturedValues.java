package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.keyspace.KeyspaceWalk.LargeValue;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Map;
import java.util.Queue;
import java.util.TreeMap;

/** The large values that a walk has yet to emit, and the memory that only they keep in use. */
final class CapturedValues {
  /** Approximate size of the objects that track and encode one value. */
  private static final int OVERHEAD_BYTES = 256;

  private final Queue<Capture> queue = new ArrayDeque<>();

  /** The captures whose value is still stored, by key. */
  private final Map<byte[], Capture> stored = new TreeMap<>(Arrays::compare);

  private long retainedBytes;

  private static final class Capture {
    final byte[] key;
    final LargeValue value;
    final long initialBytes;
    long retainedBytes;

    Capture(KeyEntry entry, LargeValue value) {
      this.key = entry.key();
      this.value = value;
      this.initialBytes = entry.bytes();
    }
  }

  void add(KeyEntry entry, LargeValue value) {
    Capture capture = new Capture(entry, value);
    queue.add(capture);
    if (!entry.isPacked()) { // otherwise the capture has a copy
      stored.put(capture.key, capture);
    }
    retainAtLeast(capture, entry.isPacked() ? entry.bytes() : value.unsharedBytes());
  }

  boolean isEmpty() {
    return queue.isEmpty();
  }

  long retainedBytes() {
    return retainedBytes + (long) OVERHEAD_BYTES * queue.size();
  }

  /** Emits the next chunk of the oldest value and returns its cost in bytes. */
  int emitNext() {
    Capture capture = queue.element();
    int cost = capture.value.next();
    if (capture.value.isDone()) {
      capture.value.close();
      queue.remove();
      stored.remove(capture.key);
      retainedBytes -= capture.retainedBytes;
    }
    return cost;
  }

  /** Called after an entry's value was modified in place and measured again. */
  void modified(KeyEntry entry) {
    Capture capture = stored.isEmpty() ? null : stored.get(entry.key());
    if (capture != null) {
      retainAtLeast(
          capture, Math.max(capture.value.unsharedBytes(), capture.initialBytes - entry.bytes()));
    }
  }

  /** Called when an entry's value is deleted or replaced, while the entry still has its size. */
  void removed(KeyEntry entry) {
    Capture capture = stored.isEmpty() ? null : stored.remove(entry.key());
    if (capture != null) {
      retainAtLeast(capture, capture.retainedBytes + entry.bytes());
    }
  }

  private void retainAtLeast(Capture capture, long bytes) {
    long growth = Math.max(0, bytes - capture.retainedBytes);
    capture.retainedBytes += growth;
    retainedBytes += growth;
  }

  void close() {
    queue.forEach(capture -> capture.value.close());
    queue.clear();
    stored.clear();
    retainedBytes = 0;
  }
}
