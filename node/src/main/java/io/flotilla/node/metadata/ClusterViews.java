package io.flotilla.node.metadata;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Holds this node's latest {@link ClusterView} and notifies listeners of new ones.
 *
 * <p>One thread publishes (the metadata group's loop); any thread may read, at the cost of a single
 * volatile read. Listeners run on the publishing thread in subscription order and must not block.
 */
public final class ClusterViews implements Supplier<ClusterView> {
  private volatile ClusterView current = ClusterView.EMPTY;
  private final List<Consumer<ClusterView>> listeners = new CopyOnWriteArrayList<>();

  @Override
  public ClusterView get() {
    return current;
  }

  /** Calls the listener with every future view. Use {@link #get} for the current one. */
  public void subscribe(Consumer<ClusterView> listener) {
    listeners.add(listener);
  }

  /** Replaces the view with a newer one; an older one is ignored. */
  public void publish(ClusterView next) {
    if (next.version() < current.version()) {
      return;
    }
    current = next;
    for (Consumer<ClusterView> listener : listeners) {
      listener.accept(next);
    }
  }
}
