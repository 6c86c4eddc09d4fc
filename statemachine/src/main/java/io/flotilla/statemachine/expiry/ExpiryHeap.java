package io.flotilla.statemachine.expiry;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Binary heap ordered by expiration time. Each item stores its own heap index, so it can be
 * rescheduled or removed in O(log n) without leaving stale entries.
 *
 * <p>The order of equal expiration times depends on history but is not observable: only the
 * leader's sweep queries the heap, and its result goes through the log as a list of keys.
 */
public final class ExpiryHeap<T extends Expirable> {
  private static final int INITIAL_CAPACITY = 4;

  private @Nullable Expirable[] heap = new Expirable[INITIAL_CAPACITY];
  private int size;

  /** The number of items. */
  public int size() {
    return size;
  }

  /** The item that expires first, or null if the heap is empty. */
  @SuppressWarnings("unchecked") // only T is inserted
  public @Nullable T first() {
    return (T) heap[0];
  }

  /** The item at an index from 0 to {@link #size} − 1, for sampling. */
  @SuppressWarnings("unchecked") // only T is inserted
  public T itemAt(int index) {
    return (T) at(index);
  }

  /** Inserts an item, or reschedules it if it is already present. */
  public void schedule(T item, long expiresAtMillis) {
    item.expiresAtMillis(expiresAtMillis);
    if (item.heapIndex() == Expirable.NOT_IN_HEAP) {
      if (size == heap.length) {
        heap = Arrays.copyOf(heap, size * 2);
      }
      item.heapIndex(size);
      heap[size++] = item;
      siftUp(item);
    } else {
      siftUp(item);
      siftDown(item);
    }
  }

  /** Removes an item if it is present. */
  @SuppressWarnings("ReferenceEquality") // identity comparison
  public void cancel(T item) {
    int index = item.heapIndex();
    if (index == Expirable.NOT_IN_HEAP) {
      return;
    }
    Expirable last = at(--size);
    heap[size] = null;
    item.heapIndex(Expirable.NOT_IN_HEAP);
    if (last != item) {
      heap[index] = last;
      last.heapIndex(index);
      siftUp(last);
      siftDown(last);
    }
    if (heap.length > INITIAL_CAPACITY && size < heap.length / 4) {
      heap = Arrays.copyOf(heap, heap.length / 2);
    }
  }

  /** Visits up to {@code limit} items that expire at or before this time, without removing them. */
  @SuppressWarnings("unchecked") // only T is inserted
  public void due(long nowMillis, int limit, java.util.function.Consumer<T> visitor) {
    if (size > 0) {
      int left = limit;
      int[] stack = new int[64]; // depth-first search needs at most one pending sibling per level,
      // and a heap has fewer than 32 levels
      int top = 0;
      stack[top++] = 0;
      while (top > 0 && left > 0) {
        int index = stack[--top];
        Expirable item = at(index);
        if (item.expiresAtMillis() <= nowMillis) {
          visitor.accept((T) item);
          left--;
          int child = 2 * index + 1;
          if (child + 1 < size) {
            stack[top++] = child + 1;
          }
          if (child < size) {
            stack[top++] = child;
          }
        }
      }
    }
  }

  private Expirable at(int index) {
    Expirable item = heap[index];
    if (item == null) {
      throw new AssertionError("heap of " + size + " items has no item at index " + index);
    }
    return item;
  }

  private void siftUp(Expirable item) {
    int index = item.heapIndex();
    while (index > 0) {
      int parent = (index - 1) >>> 1;
      Expirable above = at(parent);
      if (above.expiresAtMillis() <= item.expiresAtMillis()) {
        break;
      }
      heap[index] = above;
      above.heapIndex(index);
      index = parent;
    }
    heap[index] = item;
    item.heapIndex(index);
  }

  private void siftDown(Expirable item) {
    int index = item.heapIndex();
    while (2 * index + 1 < size) {
      int child = 2 * index + 1;
      Expirable below = at(child);
      if (child + 1 < size && at(child + 1).expiresAtMillis() < below.expiresAtMillis()) {
        below = at(++child);
      }
      if (below.expiresAtMillis() >= item.expiresAtMillis()) {
        break;
      }
      heap[index] = below;
      below.heapIndex(index);
      index = child;
    }
    heap[index] = item;
    item.heapIndex(index);
  }
}
