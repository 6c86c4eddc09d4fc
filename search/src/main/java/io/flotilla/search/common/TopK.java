package io.flotilla.search.common;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the first items of an order. It allocates for the items that it holds, not for its limit.
 */
public final class TopK<T> {
  private final int limit;
  private final Comparator<T> order;
  private final ToLongFunction<T> bytes;
  private final Budget budget;
  private final PriorityQueue<T> lastFirst;

  /** Creates an empty selection, whose items and comparisons count towards the budget. */
  public TopK(int limit, Comparator<T> order, ToLongFunction<T> bytes, Budget budget) {
    this.limit = limit;
    this.order =
        (a, b) -> {
          budget.work(5);
          return order.compare(a, b);
        };
    this.bytes = bytes;
    this.budget = budget;
    this.lastFirst = new PriorityQueue<>(this.order.reversed());
  }

  /** The item that a new one must precede, or null if there is none. */
  public @Nullable T threshold() {
    return lastFirst.size() < limit ? null : lastFirst.peek();
  }

  /** Keeps the item if it is among the first so far. */
  public void offer(T item) {
    if (lastFirst.size() == limit) {
      if (limit == 0 || order.compare(item, lastFirst.element()) >= 0) {
        return;
      }
      budget.release(bytes.applyAsLong(lastFirst.remove()));
    }
    budget.hold(bytes.applyAsLong(item));
    lastFirst.add(item);
  }

  /** The items in any order. */
  public Collection<T> items() {
    return Collections.unmodifiableCollection(lastFirst);
  }

  /** Returns a new list of the items in order. */
  public List<T> sorted() {
    List<T> items = new ArrayList<>(lastFirst);
    items.sort(order);
    return items;
  }
}
