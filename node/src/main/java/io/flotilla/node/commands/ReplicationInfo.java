package io.flotilla.node.commands;

import io.flotilla.node.commands.NodeInfo.Follower;
import io.flotilla.node.commands.NodeInfo.Health;
import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.ClusterView.Node;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.session.SessionContext;
import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.admin.RedisReplicaState;
import io.flotilla.proto.json.JsonMapping;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.migration.MigrationState;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Presents this node's current state as that of a Redis master or replica, for ROLE and INFO
 * replication. Offsets count Raft log entries, summed over a node's shards. To a plain client every
 * node is a master without replicas, and at its replica port a replica of the named master that
 * never lags.
 */
final class ReplicationInfo {
  /** A connected follower of this node. */
  private record Connected(Endpoint endpoint, boolean online, long offset, long lagSeconds) {}

  private final NodeInfo nodeInfo;
  private final RouteTable routes;
  private final long offset;
  private final ClientPort port;

  ReplicationInfo(NodeInfo nodeInfo, SessionContext context, ClientPort port) {
    this.nodeInfo = nodeInfo;
    this.routes = context.router().table();
    this.port = port;
    this.offset = nodeInfo.offset(nodeInfo.self());
  }

  Reply role() {
    if (isMaster()) {
      List<Reply> replicas = new ArrayList<>();
      for (Connected each : connected()) {
        if (each.online()) {
          replicas.add(
              Reply.array(
                  Reply.bulk(each.endpoint().host()),
                  Reply.bulk(Integer.toString(each.endpoint().port())),
                  Reply.bulk(Long.toString(each.offset()))));
        }
      }
      return Reply.array(Reply.bulk("master"), Reply.integer(offset), Reply.array(replicas));
    }
    Node master = master();
    return Reply.array(
        Reply.bulk("slave"),
        Reply.bulk(master == null ? "" : address(master).host()),
        Reply.integer(master == null ? 0 : address(master).port()),
        Reply.bulk(!isLinked() ? "connect" : isCatchingUp() ? "sync" : "connected"),
        Reply.integer(offset));
  }

  /** Emits INFO's fields as name-value pairs. */
  void info(long nowMillis, BiConsumer<String, Object> field) {
    field.accept("role", isMaster() ? "master" : "slave");
    if (!isMaster()) {
      replicaInfo(nowMillis, field);
    }
    List<Connected> connected = isMaster() ? connected() : List.of();
    field.accept("connected_slaves", connected.size());
    for (int i = 0; i < connected.size(); i++) {
      Connected each = connected.get(i);
      field.accept(
          "slave" + i,
          "ip=%s,port=%s,state=%s,offset=%s,lag=%s"
              .formatted(
                  each.endpoint().host(),
                  each.endpoint().port(),
                  each.online() ? "online" : "send_bulk",
                  each.offset(),
                  each.lagSeconds()));
    }
    redisReplicas(field);
    migration(field);
    field.accept("master_failover_state", "no-failover");
    field.accept("master_replid", (routes.view().clusterId() + "0".repeat(40)).substring(0, 40));
    field.accept("master_repl_offset", offset);
  }

  /** Another cluster's {@code flotilla follow} reads these. */
  private void migration(BiConsumer<String, Object> field) {
    LiveMigration migration = nodeInfo.redisReplicas().migration();
    if (routes.view().featureLevel() >= FeatureLevel.STANDBYS) {
      field.accept("flotilla_migration", MigrationState.of(migration).label());
    }
    if (MigrationState.isStoppedByCutOver(migration)) {
      field.accept("min_slaves_good_slaves", 0);
    }
  }

  /** Redis's Sentinel would promote a replica that is listed under Redis's own field names. */
  private void redisReplicas(BiConsumer<String, Object> field) {
    List<RedisReplica> replicas = nodeInfo.redisReplicas().status();
    field.accept(
        "connected_redis_replicas",
        replicas.stream()
            .filter(each -> each.getState() != RedisReplicaState.REDIS_REPLICA_STATE_DISCONNECTED)
            .count());
    for (int i = 0; i < replicas.size(); i++) {
      RedisReplica each = replicas.get(i);
      int colon = each.getAddress().lastIndexOf(':');
      field.accept(
          "redis_replica" + i,
          "ip=%s,port=%s,state=%s,offset=%s,lag=%s,backlog=%s"
              .formatted(
                  each.getAddress().substring(0, colon),
                  each.getAddress().substring(colon + 1),
                  JsonMapping.enumName(each.getState().getValueDescriptor()),
                  each.getAcknowledgedOffset(),
                  each.getLagMillis() / 1000,
                  each.getOffset() - each.getAcknowledgedOffset()));
    }
  }

  private void replicaInfo(long nowMillis, BiConsumer<String, Object> field) {
    Node master = master();
    boolean up = isLinked() && !isCatchingUp();
    long lastContactMillis = master == null ? 0 : nodeInfo.lastContactMillis(master.id());
    long silentSeconds =
        lastContactMillis == 0 ? -1 : Math.max(0, nowMillis - lastContactMillis) / 1000;
    field.accept("master_host", master == null ? "" : address(master).host());
    field.accept("master_port", master == null ? 0 : address(master).port());
    field.accept("master_link_status", up ? "up" : "down");
    field.accept("master_last_io_seconds_ago", up ? silentSeconds : -1);
    field.accept("master_sync_in_progress", isLinked() && !up ? 1 : 0);
    field.accept("slave_read_repl_offset", offset);
    field.accept("slave_repl_offset", offset);
    if (!up) {
      field.accept("master_link_down_since_seconds", silentSeconds);
    }
    field.accept("slave_priority", 100);
    field.accept("slave_read_only", port == ClientPort.REPLICA ? 0 : 1);
  }

  private boolean isMaster() {
    return switch (port) {
      case CLUSTER -> !routes.led().isEmpty() || routes.held().isEmpty();
      case PLAIN -> true;
      case REPLICA -> false;
    };
  }

  private boolean isCatchingUp() {
    return port == ClientPort.CLUSTER && nodeInfo.health(nodeInfo.self()) == Health.LOADING;
  }

  private boolean isLinked() {
    if (port == ClientPort.REPLICA) {
      return true; // the port closes when the node reaches no leader
    }
    NodeId leader = routes.leader(routes.held().getFirst());
    return leader != null && nodeInfo.health(leader) != Health.FAIL;
  }

  /**
   * Returns the leader of this node's first shard, or its last recorded leader if that is another
   * node.
   */
  private @Nullable Node master() {
    if (port == ClientPort.REPLICA) {
      return routes.view().namedMaster();
    }
    Shard shard = routes.held().getFirst();
    NodeId leader = routes.leader(shard);
    NodeId master = leader == null ? shard.recordedLeader() : leader;
    return master == null || master.equals(nodeInfo.self()) ? null : routes.view().node(master);
  }

  private Endpoint address(Node master) {
    Endpoint plain = master.plain();
    return port == ClientPort.REPLICA && plain != null ? plain : master.client();
  }

  private List<Connected> connected() {
    if (port != ClientPort.CLUSTER) {
      return List.of();
    }
    Map<NodeId, Follower> byNode = new TreeMap<>();
    for (Follower each : nodeInfo.followers()) {
      byNode.merge(
          each.node(),
          each,
          (a, b) ->
              new Follower(
                  a.node(),
                  a.missingEntries() + b.missingEntries(),
                  Math.max(a.silentMillis(), b.silentMillis())));
    }
    List<Connected> connected = new ArrayList<>();
    for (Follower each : byNode.values()) {
      Node node = routes.view().node(each.node());
      Health health = nodeInfo.health(each.node());
      if (node != null && health != Health.FAIL) {
        connected.add(
            new Connected(
                node.client(),
                health == Health.ONLINE,
                Math.max(0, offset - each.missingEntries()),
                each.silentMillis() / 1000));
      }
    }
    return connected;
  }
}
