package io.flotilla.node.routing;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.statemachine.ids.NodeId;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the {@link RouteTable} current with the latest view and leader hints, and wakes the tasks
 * that wait for a new one.
 *
 * <p>Thread-safe. The table is rebuilt whenever either changes; changes are rare (a failover, a
 * slot migration), while every command looks up a route.
 */
public final class Router {
  private final ClusterViews views;
  private final LeaderHints hints;
  private final NodeId self;
  private final Queue<Runnable> waiting = new ConcurrentLinkedQueue<>();
  private volatile RouteTable table = RouteTable.EMPTY;
  private volatile ClusterView.@Nullable Endpoint servingPeer;

  /** Creates this node's router, which subscribes to changes immediately. */
  public Router(ClusterViews views, LeaderHints hints, NodeId self) {
    this.views = views;
    this.hints = hints;
    this.self = self;
    views.subscribe(view -> refresh());
    hints.subscribe(
        new LeaderHints.Listener() {
          @Override
          public void leaderChanged(GroupId group, LeaderHint hint) {
            refresh();
          }

          @Override
          public void leaderReady(GroupId group) {
            refresh(); // the routes are unchanged, but waiters recheck
          }
        });
    refresh();
  }

  /** The current routes. */
  public RouteTable table() {
    return table;
  }

  /** Sets the client address of another node that is ready, or null if none is known. */
  public void setServingPeer(ClusterView.@Nullable Endpoint peer) {
    servingPeer = peer;
    refresh();
  }

  /**
   * Replaces the lack of a cluster view with a redirect to a node that has one. A restarting node
   * gets its view only after loading its data, while clients with an old slot map reach it earlier.
   */
  public Route redirectIfStarting(Route route, int slot) {
    ClusterView.Endpoint peer = servingPeer;
    return peer != null
            && route instanceof Route.Down(Route.Reason reason)
            && reason == Route.Reason.NO_VIEW
        ? new Route.Moved(slot, peer)
        : route;
  }

  /**
   * Rebuilds the routes. Must be called after a hint is withdrawn, which notifies no listener
   * ({@link LeaderHints#rejected}).
   */
  public void refresh() {
    synchronized (waiting) { // otherwise an older table could replace a newer one
      table = RouteTable.of(views.get(), hints::leader, self);
    }
    for (Runnable waiter = waiting.poll(); waiter != null; waiter = waiting.poll()) {
      waiter.run();
    }
  }

  /**
   * Runs the task once, at the first change after the given table; immediately if that table is
   * already outdated. The task runs on the thread that made the change and must not block.
   */
  public void onChange(RouteTable seen, Runnable task) {
    waiting.add(task);
    if (!isCurrent(seen) && waiting.remove(task)) {
      task.run();
    }
  }

  @SuppressWarnings("ReferenceEquality") // identity is intended
  private boolean isCurrent(RouteTable seen) {
    return table == seen;
  }
}
