package io.flotilla.node.routing;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.ids.NodeId;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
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
  private final Predicate<GroupId> isUnused;
  private final LedSlots ledSlots = new LedSlots();
  private final Object lock = new Object();
  private Set<Runnable> waiting = new LinkedHashSet<>();
  private volatile RouteTable table = RouteTable.EMPTY;
  private volatile ClusterView.@Nullable Endpoint servingPeer;

  /**
   * Creates this node's router, which subscribes to changes immediately.
   *
   * @param isUnused whether this node knows that a shard has had no keys, as in a new cluster
   */
  public Router(ClusterViews views, LeaderHints hints, NodeId self, Predicate<GroupId> isUnused) {
    this.isUnused = isUnused;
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

  /** The slots that this node leads according to any recent table. */
  public LedSlots ledSlots() {
    return ledSlots;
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
    Set<Runnable> woken;
    synchronized (lock) { // otherwise an older table could replace a newer one
      RouteTable next = RouteTable.of(views.get(), hints::leader, self);
      ledSlots.update(
          slotsOf(next.led().stream()),
          slotsOf(table.led().stream().filter(shard -> isUnused.test(shard.group()))),
          System.nanoTime());
      table = next;
      woken = waiting;
      waiting = new LinkedHashSet<>();
    }
    woken.forEach(Runnable::run);
  }

  /**
   * Runs the task once, at the first change after the given table; immediately if that table is
   * already outdated. The task runs on the thread that made the change and must not block. A task
   * that is already waiting is not added again, because an outage can last long without a change.
   */
  public void onChange(RouteTable seen, Runnable task) {
    synchronized (lock) {
      if (isCurrent(seen)) {
        waiting.add(task);
        return;
      }
    }
    task.run();
  }

  /** Removes a task of {@link #onChange}, if it is waiting. */
  public void stopWaiting(Runnable task) {
    synchronized (lock) {
      waiting.remove(task);
    }
  }

  @SuppressWarnings("ReferenceEquality") // identity is intended
  private boolean isCurrent(RouteTable seen) {
    return table == seen;
  }

  private static SlotSet slotsOf(Stream<ClusterView.Shard> shards) {
    return shards.map(ClusterView.Shard::slotSet).reduce(SlotSet.NONE, SlotSet::union);
  }
}
