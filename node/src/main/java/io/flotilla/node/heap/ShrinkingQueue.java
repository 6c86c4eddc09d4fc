package io.flotilla.node.heap;

import java.util.AbstractQueue;
import java.util.ArrayDeque;
import java.util.Iterator;
import org.jspecify.annotations.Nullable;

/**
 * A queue that replaces a large array once it is empty. An {@link ArrayDeque} keeps the array of
 * its largest size, which would outlive the reservations of those elements. Not thread-safe.
 */
public final class ShrinkingQueue<E> extends AbstractQueue<E> {
  /** The array for this many elements is part of a connection's fixed memory. */
  private static final int MAX_KEPT_SIZE = 128;

  private ArrayDeque<E> elements = new ArrayDeque<>();
  private boolean isLarge;

  /** Creates an empty queue. */
  public ShrinkingQueue() {}

  @Override
  public boolean offer(E element) {
    elements.addLast(element);
    isLarge |= elements.size() > MAX_KEPT_SIZE;
    return true;
  }

  @Override
  public @Nullable E poll() {
    E first = elements.pollFirst();
    if (isLarge && elements.isEmpty()) {
      elements = new ArrayDeque<>();
      isLarge = false;
    }
    return first;
  }

  @Override
  public @Nullable E peek() {
    return elements.peekFirst();
  }

  /** The newest element, or null if there is none. */
  public @Nullable E peekLast() {
    return elements.peekLast();
  }

  @Override
  public boolean isEmpty() {
    return elements.isEmpty();
  }

  @Override
  public int size() {
    return elements.size();
  }

  @Override
  public Iterator<E> iterator() {
    return elements.iterator();
  }

  /** Iterates from the newest element to the oldest. */
  public Iterator<E> descendingIterator() {
    return elements.descendingIterator();
  }
}
