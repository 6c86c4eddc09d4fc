package io.flotilla.search.common;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the first items of an order. It allocates for the items that it holds, not for its limit.
 *
 * <p>It collects up to half as many again before it sorts and drops them. For a deep page that
 * takes far fewer comparisons than a heap, which would also need a final sort.
 */
public final class TopK<T> {
  private final int limit;
  private final Comparator<T> order;
  private final ToLongFunction<T> bytes;
  private final Budget budget;
  private final List<T> items = new ArrayList<>();
  private @Nullable T threshold;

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
  }

  /** An item that a new one must precede, or null if there is none yet. */
  public @Nullable T threshold() {
    return threshold;
  }

  /** Keeps the item if it may be among the first. */
  public void offer(T item) {
    if (limit == 0 || (threshold != null && order.compare(item, threshold) >= 0)) {
      return;
    }
    budget.hold(bytes.applyAsLong(item));
    items.add(item);
    if (items.size() - limit > limit / 2) {
      trim();
    }
  }

  /** The first items in order. The list is valid until the next offer. */
  public List<T> sorted() {
    trim();
    return Collections.unmodifiableList(items);
  }

  private void trim() {
    items.sort(order);
    if (items.size() > limit) {
      List<T> dropped = items.subList(limit, items.size());
      budget.release(dropped.stream().mapToLong(bytes).sum());
      dropped.clear();
      threshold = items.getLast();
    }
  }
}
