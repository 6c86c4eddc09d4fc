package io.flotilla.node.commands;

import io.flotilla.node.commands.NodeFacts.Follower;
import io.flotilla.node.commands.NodeFacts.Health;
import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.ClusterView.Node;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * This node as a master or a replica of Redis, at one moment: ROLE, and INFO's section. Offsets
 * count entries of Raft's logs, summed over a node's shards.
 */
final class Replication {
  /** A node that follows this one, and to which there is a link. */
  private record Connected(Endpoint at, boolean online, long offset, long lagSeconds) {}

  private final NodeFacts facts;
  private final RouteTable routes;
  private final long offset;

  Replication(NodeFacts facts, RouteTable routes) {
    this.facts = facts;
    this.routes = routes;
    this.offset = facts.offset(facts.self());
  }

  Reply role() {
    if (isMaster()) {
      List<Reply> replicas = new ArrayList<>();
      for (Connected each : connected()) {
        if (each.online()) {
          replicas.add(
              Reply.array(
                  Reply.bulk(each.at().host()),
                  Reply.bulk(Integer.toString(each.at().port())),
                  Reply.bulk(Long.toString(each.offset()))));
        }
      }
      return Reply.array(Reply.bulk("master"), Reply.integer(offset), Reply.array(replicas));
    }
    Node master = master();
    return Reply.array(
        Reply.bulk("slave"),
        Reply.bulk(master == null ? "" : master.client().host()),
        Reply.integer(master == null ? 0 : master.client().port()),
        Reply.bulk(!isLinked() ? "connect" : isCatchingUp() ? "sync" : "connected"),
        Reply.integer(offset));
  }

  /** Tells INFO's fields, by name and value. */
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
                  each.at().host(),
                  each.at().port(),
                  each.online() ? "online" : "send_bulk",
                  each.offset(),
                  each.lagSeconds()));
    }
    field.accept("master_failover_state", "no-failover");
    field.accept("master_replid", (routes.view().clusterId() + "0".repeat(40)).substring(0, 40));
    field.accept("master_repl_offset", offset);
  }

  private void replicaInfo(long nowMillis, BiConsumer<String, Object> field) {
    Node master = master();
    boolean up = isLinked() && !isCatchingUp();
    long heardMillis = master == null ? 0 : facts.lastHeardMillis(master.id());
    long silentSeconds = heardMillis == 0 ? -1 : Math.max(0, nowMillis - heardMillis) / 1000;
    field.accept("master_host", master == null ? "" : master.client().host());
    field.accept("master_port", master == null ? 0 : master.client().port());
    field.accept("master_link_status", up ? "up" : "down");
    field.accept("master_last_io_seconds_ago", up ? silentSeconds : -1);
    field.accept("master_sync_in_progress", isLinked() && !up ? 1 : 0);
    field.accept("slave_read_repl_offset", offset);
    field.accept("slave_repl_offset", offset);
    if (!up) {
      field.accept("master_link_down_since_seconds", silentSeconds);
    }
    field.accept("slave_priority", 100);
    field.accept("slave_read_only", 1);
  }

  private boolean isMaster() {
    return !routes.led().isEmpty() || routes.held().isEmpty();
  }

  private boolean isCatchingUp() {
    return facts.health(facts.self()) == Health.LOADING;
  }

  private boolean isLinked() {
    NodeId leader = routes.leader(routes.held().getFirst());
    return leader != null && facts.health(leader) != Health.FAIL;
  }

  /** Who leads this node's first shard, or was the last other node to. */
  private @Nullable Node master() {
    Shard shard = routes.held().getFirst();
    NodeId leader = routes.leader(shard);
    NodeId master = leader == null ? shard.recordedLeader() : leader;
    return master == null || master.equals(facts.self()) ? null : routes.view().node(master);
  }

  private List<Connected> connected() {
    Map<NodeId, Follower> byNode = new TreeMap<>();
    for (Follower each : facts.followers()) {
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
      Health health = facts.health(each.node());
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
