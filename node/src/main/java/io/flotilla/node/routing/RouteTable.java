package io.flotilla.node.routing;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterView.Node;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The routes of all slots, precomputed from a cluster view and the leader hints.
 *
 * <p>The view determines ownership; leadership comes from hints, where the highest term wins
 * (docs/internals/cluster.md#metadata-group). Two rules prevent redirect loops: a node never
 * redirects a client to itself, and never to a node that rejected a request in the hint's term (the
 * hints no longer name it). If that leaves no node, the route is {@link Route.Down} and the session
 * waits for a better table. A wrong route is harmless, because the shard's state machine checks
 * ownership again when it applies the command.
 *
 * <p>Immutable and thread-safe. Slot-independent routes are created once, so a lookup with a Local
 * result allocates nothing.
 */
public final class RouteTable {
  /** The table before the first view arrives. */
  public static final RouteTable EMPTY =
      new RouteTable(ClusterView.EMPTY, group -> null, new NodeId("0".repeat(40)));

  private static final Route.Down NO_VIEW = new Route.Down(Route.Reason.NO_VIEW);
  private static final Route.Down NOT_SERVED = new Route.Down(Route.Reason.NOT_SERVED);
  private static final Route.Down NO_LEADER = new Route.Down(Route.Reason.NO_LEADER);

  /** A shard's presumed leader, and the ways in which this node can serve it. */
  private record ShardRoutes(
      Shard shard,
      @Nullable LeaderHint leader,
      @Nullable Node leaderNode,
      Route.@Nullable Local asLeader,
      Route.@Nullable Local asReplica) {}

  private final ClusterView view;
  private final NodeId self;
  private final Map<GroupId, ShardRoutes> routesByGroup = new HashMap<>();
  private final List<Shard> led = new ArrayList<>();

  /**
   * The first slot of each range of slots with the same owner (or none), ascending from 0. Usually
   * a handful of numbers, whereas a per-slot table would cost a cache miss per command.
   */
  private final int[] runs;

  /** The owner of each range; null if it has none. */
  private final @Nullable ShardRoutes[] owners;

  private RouteTable(
      ClusterView view, Function<GroupId, @Nullable LeaderHint> leaders, NodeId self) {
    this.view = view;
    this.self = self;
    @Nullable ShardRoutes[] bySlot = new ShardRoutes[ClusterView.SLOTS];
    for (Shard shard : view.shards()) {
      LeaderHint leader = leaders.apply(shard.group());
      Node node = leader == null ? null : view.node(leader.node());
      boolean here = leader != null && leader.node().equals(self);
      ShardRoutes shardRoutes =
          new ShardRoutes(
              shard,
              leader,
              node,
              here ? new Route.Local(shard, true) : null,
              shard.replicas().contains(self) ? new Route.Local(shard, false) : null);
      routesByGroup.put(shard.group(), shardRoutes);
      if (here) {
        led.add(shard);
      }
      for (ClusterView.SlotRange range : shard.slots()) {
        Arrays.fill(bySlot, range.first(), range.last() + 1, shardRoutes);
      }
    }
    runs =
        IntStream.range(0, bySlot.length)
            .filter(slot -> slot == 0 || !Objects.equals(bySlot[slot], bySlot[slot - 1]))
            .toArray();
    owners = new ShardRoutes[runs.length];
    Arrays.setAll(owners, run -> bySlot[runs[run]]);
  }

  /**
   * Builds the routes for a view.
   *
   * @param leaders returns a group's presumed leader; null if there is none to redirect to
   * @param self this node
   */
  public static RouteTable of(
      ClusterView view, Function<GroupId, @Nullable LeaderHint> leaders, NodeId self) {
    return new RouteTable(view, leaders, self);
  }

  /** The view from which the routes were built. */
  public ClusterView view() {
    return view;
  }

  /** The shards that this node leads, as far as it knows, by number. */
  public List<Shard> led() {
    return led;
  }

  /** The shards of which this node has a replica, by number. */
  public List<Shard> held() {
    return view.shardsOn(self);
  }

  /** The shard's presumed leader. */
  public @Nullable NodeId leader(Shard shard) {
    ShardRoutes shardRoutes = routesByGroup.get(shard.group());
    LeaderHint hint = shardRoutes == null ? null : shardRoutes.leader();
    return hint == null ? null : hint.node();
  }

  /** The term of the shard's leader hint; −1 if there is no hint. */
  public long leaderTerm(Shard shard) {
    ShardRoutes shardRoutes = routesByGroup.get(shard.group());
    LeaderHint hint = shardRoutes == null ? null : shardRoutes.leader();
    return hint == null ? -1 : hint.term();
  }

  /**
   * The route of a slot.
   *
   * @param replicaReads whether the command is read-only and its connection reads from replicas
   */
  public Route route(int slot, boolean replicaReads) {
    ShardRoutes shardRoutes = owners[runOf(slot)];
    if (shardRoutes == null) {
      return view.version() == 0 ? NO_VIEW : NOT_SERVED;
    }
    if (shardRoutes.asLeader() != null) {
      return shardRoutes.asLeader();
    }
    if (replicaReads && shardRoutes.asReplica() != null) {
      return shardRoutes.asReplica();
    }
    Node leader = shardRoutes.leaderNode();
    return leader == null ? NO_LEADER : new Route.Moved(slot, leader.client());
  }

  /** Like {@link ClusterView#shardOf}, without its cache miss. */
  public @Nullable Shard shardOf(int slot) {
    ShardRoutes shardRoutes = owners[runOf(slot)];
    return shardRoutes == null ? null : shardRoutes.shard();
  }

  private int runOf(int slot) {
    int low = 0;
    int high = runs.length;
    while (high - low > 1) {
      int middle = (low + high) >>> 1;
      if (runs[middle] <= slot) {
        low = middle;
      } else {
        high = middle;
      }
    }
    return low;
  }

  /** This node. */
  public NodeId self() {
    return self;
  }
}
