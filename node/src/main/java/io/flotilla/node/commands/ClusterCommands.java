package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.CommandFlag.ADMIN;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.STALE;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterView.Node;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.metadata.ClusterView.SlotRange;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.ServerQuery;
import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The CLUSTER subcommands, which present Flotilla's topology in Redis Cluster's format so that
 * clients can route by slot.
 *
 * <p>A Redis node is either a master or a replica of one master, whereas a Flotilla node holds
 * replicas of several shards and leads some of them. A node that leads any shard is therefore shown
 * as a master with the slots of all shards it leads, and never as a replica. A node that leads none
 * is shown as a replica of its first shard's leader, and CLUSTER SLOTS lists it under every shard
 * it holds, as long as it is readable. The reason is that clients keep one role per address:
 * redis-py and node-redis use the last one they read, so a node listed in both roles would silently
 * be omitted when they iterate over all masters (SCAN, KEYS, DBSIZE). All replies are derived from
 * the {@link RouteTable}; no command here contacts another node.
 */
final class ClusterCommands {
  static final List<CommandSpec> SPECS =
      List.of(
          spec("CLUSTER HELP", "5.0.0", "Returns helpful text about the different subcommands."),
          spec("CLUSTER INFO", "3.0.0", "Returns information about the state of a node.")
              .tips("nondeterministic_output"),
          spec("CLUSTER KEYSLOT key", "3.0.0", "Returns the hash slot for a key.").keys(),
          spec("CLUSTER LINKS", "7.0.0", "Returns a list of all TCP links to and from peer nodes.")
              .tips("nondeterministic_output"),
          spec("CLUSTER MYID", "3.0.0", "Returns the ID of a node."),
          spec("CLUSTER MYSHARDID", "7.2.0", "Returns the shard ID of a node.")
              .tips("nondeterministic_output"),
          spec("CLUSTER NODES", "3.0.0", "Returns the cluster configuration for a node.")
              .tips("nondeterministic_output"),
          spec("CLUSTER REPLICAS node-id", "5.0.0", "Lists the replica nodes of a master node.")
              .flags(ADMIN)
              .tips("nondeterministic_output"),
          spec("CLUSTER SLAVES node-id", "3.0.0", "Lists the replica nodes of a master node.")
              .flags(ADMIN)
              .tips("nondeterministic_output"),
          spec("CLUSTER SHARDS", "7.0.0", "Returns the mapping of cluster slots to shards.")
              .tips("nondeterministic_output"),
          spec("CLUSTER SLOTS", "3.0.0", "Returns the mapping of cluster slots to nodes.")
              .tips("nondeterministic_output"));

  private final NodeInfo nodeInfo;

  ClusterCommands(NodeInfo nodeInfo) {
    this.nodeInfo = nodeInfo;
  }

  private static CommandSpec spec(String syntax, String since, String summary) {
    return CommandSpec.node(syntax)
        .since(since)
        .summary(summary)
        .complexity("O(N) where N is the number of nodes")
        .flags(LOADING, STALE);
  }

  void bind(Bindings bindings) {
    bindings
        .inOrder("cluster|info", query((context, argv) -> CommandUtils.text(info(routes(context)))))
        .immediate("cluster|keyslot", query((context, argv) -> Reply.integer(HashSlot.of(argv[2]))))
        .inOrder("cluster|links", query((context, argv) -> links()))
        .immediate("cluster|myid", query((context, argv) -> Reply.bulk(nodeInfo.self().hex())))
        .inOrder(
            "cluster|myshardid", query((context, argv) -> Reply.bulk(myShard(routes(context)))))
        .inOrder(
            "cluster|nodes", query((context, argv) -> CommandUtils.text(nodes(routes(context)))))
        .inOrder("cluster|replicas", query(this::replicas))
        .inOrder("cluster|slaves", query(this::replicas))
        .inOrder("cluster|shards", query((context, argv) -> shards(routes(context))))
        .inOrder("cluster|slots", query((context, argv) -> slots(routes(context))));
  }

  private static ServerQuery query(ServerQuery query) {
    return query;
  }

  private static RouteTable routes(SessionContext context) {
    return context.router().table();
  }

  /**
   * Returns the node shown as a shard's master: its leader, else the last recorded leader, else any
   * replica.
   */
  private static @Nullable NodeId master(RouteTable routes, Shard shard) {
    NodeId leader = routes.leader(shard);
    if (leader != null && routes.view().node(leader) != null) {
      return leader;
    }
    NodeId recorded = shard.recordedLeader();
    if (recorded != null && shard.replicas().contains(recorded)) {
      return recorded;
    }
    return shard.replicas().isEmpty() ? null : shard.replicas().get(0);
  }

  private static List<Shard> shardsLedBy(RouteTable routes, NodeId node) {
    return routes.view().shards().stream()
        .filter(shard -> node.equals(master(routes, shard)))
        .toList();
  }

  /**
   * Returns a shard's master, followed by its replicas that are not the master of another shard.
   */
  private static List<Node> members(RouteTable routes, Shard shard) {
    NodeId master = master(routes, shard);
    List<Node> members = new ArrayList<>();
    for (NodeId id : shard.replicas()) {
      Node node = routes.view().node(id);
      if (node == null) {
        continue;
      }
      if (id.equals(master)) {
        members.add(0, node);
      } else if (shardsLedBy(routes, id).isEmpty()) {
        members.add(node);
      }
    }
    return members;
  }

  // ------------------------------------------------------------------ SLOTS and SHARDS

  private Reply slots(RouteTable routes) {
    record Owned(SlotRange range, Shard shard) {}
    List<Owned> all = new ArrayList<>();
    for (Shard shard : routes.view().shards()) {
      shard.slots().forEach(range -> all.add(new Owned(range, shard)));
    }
    all.sort(Comparator.comparingInt(owned -> owned.range().first()));
    List<Reply> entries = new ArrayList<>();
    for (Owned owned : all) {
      List<Reply> entry = new ArrayList<>();
      entry.add(Reply.integer(owned.range().first()));
      entry.add(Reply.integer(owned.range().last()));
      NodeId master = master(routes, owned.shard());
      for (Node node : members(routes, owned.shard())) {
        if (!node.id().equals(master) && nodeInfo.health(node.id()) != NodeInfo.Health.ONLINE) {
          continue; // clients connect to every node listed here
        }
        entry.add(
            Reply.array(
                Reply.bulk(node.client().host()),
                Reply.integer(node.client().port()),
                Reply.bulk(node.id().hex()),
                Reply.EMPTY_MAP)); // empty metadata rather than nil, which some clients reject
      }
      entries.add(Reply.array(entry));
    }
    return Reply.array(entries);
  }

  /** Returns one entry per master, as in Redis, where each node belongs to one shard. */
  private Reply shards(RouteTable routes) {
    return Reply.array(
        routes.view().shards().stream()
            .map(shard -> master(routes, shard))
            .filter(Objects::nonNull)
            .distinct()
            .map(master -> shardOf(routes, master))
            .toList());
  }

  private Reply shardOf(RouteTable routes, NodeId master) {
    List<Reply> ranges = new ArrayList<>();
    for (SlotRange range : slotsOf(shardsLedBy(routes, master))) {
      ranges.add(Reply.integer(range.first()));
      ranges.add(Reply.integer(range.last()));
    }
    List<Reply> nodes = new ArrayList<>();
    for (Node node : routes.view().nodes().values()) {
      if (node.id().equals(master)) {
        nodes.addFirst(describeNode(node, "master"));
      } else if (master.equals(masterOf(routes, node.id()))) {
        nodes.add(describeNode(node, "replica"));
      }
    }
    return new Reply.Map(
        List.of(Reply.bulk("slots"), Reply.array(ranges), Reply.bulk("nodes"), Reply.array(nodes)));
  }

  private Reply describeNode(Node node, String role) {
    NodeInfo.Health known = nodeInfo.health(node.id());
    // A master serves its slots while its replicas of other shards catch up.
    boolean serves = role.equals("master") && known == NodeInfo.Health.LOADING;
    String health = (serves ? NodeInfo.Health.ONLINE : known).name().toLowerCase(Locale.ROOT);
    return new Reply.Map(
        List.of(
            Reply.bulk("id"), Reply.bulk(node.id().hex()),
            Reply.bulk("port"), Reply.integer(node.client().port()),
            Reply.bulk("ip"), Reply.bulk(node.client().host()),
            Reply.bulk("endpoint"), Reply.bulk(node.client().host()),
            Reply.bulk("role"), Reply.bulk(role),
            Reply.bulk("replication-offset"), Reply.integer(nodeInfo.offset(node.id())),
            Reply.bulk("health"), Reply.bulk(health)));
  }

  private static List<SlotRange> slotsOf(List<Shard> shards) {
    return shards.stream()
        .flatMap(shard -> shard.slots().stream())
        .sorted(Comparator.comparingInt(SlotRange::first))
        .toList();
  }

  /** Returns the master that a node is shown as replicating, or null if the node is a master. */
  private static @Nullable NodeId masterOf(RouteTable routes, NodeId node) {
    List<Shard> held = routes.view().shardsOn(node);
    return held.isEmpty() || !shardsLedBy(routes, node).isEmpty()
        ? null
        : master(routes, held.getFirst());
  }

  // ------------------------------------------------------------------ NODES and REPLICAS

  private String nodes(RouteTable routes) {
    StringBuilder lines = new StringBuilder();
    for (Node node : routes.view().nodes().values()) {
      lines.append(line(routes, node)).append('\n');
    }
    return lines.toString();
  }

  private String line(RouteTable routes, Node node) {
    List<Shard> ledShards = shardsLedBy(routes, node.id());
    List<Shard> held = routes.view().shardsOn(node.id());
    boolean self = node.id().equals(nodeInfo.self());
    boolean failed = !self && nodeInfo.health(node.id()) == NodeInfo.Health.FAIL;
    NodeId master = masterOf(routes, node.id());
    long epoch =
        (ledShards.isEmpty() && !held.isEmpty() ? List.of(held.get(0)) : ledShards)
            .stream().mapToLong(Shard::epoch).max().orElse(0);
    StringBuilder line = new StringBuilder();
    line.append(node.id().hex()).append(' ');
    line.append(node.client().host())
        .append(':')
        .append(node.client().port())
        .append('@')
        .append(node.raft().port());
    line.append(self ? " myself," : " ")
        .append(master == null ? "master" : "slave")
        .append(failed ? ",fail " : " ");
    line.append(master == null ? "-" : master.hex());
    line.append(" 0 ").append(self ? 0 : nodeInfo.lastContactMillis(node.id()));
    line.append(' ').append(epoch).append(failed ? " disconnected" : " connected");
    for (SlotRange range : slotsOf(ledShards)) {
      line.append(' ').append(range.first());
      if (range.last() != range.first()) {
        line.append('-').append(range.last());
      }
    }
    return line.toString();
  }

  private Reply replicas(SessionContext context, byte[][] argv) {
    RouteTable routes = routes(context);
    String nodeId = Ascii.text(argv[2]);
    Node master =
        routes.view().nodes().values().stream()
            .filter(node -> node.id().hex().equals(nodeId))
            .findFirst()
            .orElse(null);
    if (master == null) {
      return Reply.error("ERR Unknown node " + nodeId);
    }
    List<Shard> ledShards = shardsLedBy(routes, master.id());
    if (ledShards.isEmpty() && !routes.view().shardsOn(master.id()).isEmpty()) {
      return Reply.error("ERR The specified node is not a master");
    }
    return Reply.array(
        ledShards.stream()
            .flatMap(shard -> members(routes, shard).stream())
            .filter(node -> !node.id().equals(master.id()))
            .distinct()
            .map(node -> new Reply.Bulk(line(routes, node).getBytes(StandardCharsets.UTF_8)))
            .toList());
  }

  // ------------------------------------------------------------------ INFO and others

  private String info(RouteTable routes) {
    ClusterView view = routes.view();
    int served = 0;
    for (Shard shard : view.shards()) {
      if (routes.leader(shard) != null) {
        served += shard.slots().stream().mapToInt(range -> range.last() - range.first() + 1).sum();
      }
    }
    int assigned = view.slotsAssigned();
    long masters =
        view.nodes().keySet().stream()
            .filter(node ->
                shardsLedBy(routes, node).stream().anyMatch(shard -> !shard.slots().isEmpty()))
            .count();
    long epoch = routes.led().stream().mapToLong(Shard::epoch).max().orElse(0);
    return "cluster_state:"
        + (isOk(view, served) ? "ok" : "fail")
        + "\r\n"
        + "cluster_slots_assigned:"
        + assigned
        + "\r\n"
        + "cluster_slots_ok:"
        + served
        + "\r\n"
        + "cluster_slots_pfail:"
        + (assigned - served)
        + "\r\n"
        + "cluster_slots_fail:0\r\n"
        + "cluster_known_nodes:"
        + Math.max(1, view.nodes().size())
        + "\r\n"
        + "cluster_size:"
        + masters
        + "\r\n"
        + "cluster_current_epoch:"
        + view.epoch()
        + "\r\n"
        + "cluster_my_epoch:"
        + epoch
        + "\r\n"
        + "cluster_stats_messages_sent:"
        + nodeInfo.messagesSent()
        + "\r\n"
        + "cluster_stats_messages_received:"
        + nodeInfo.messagesReceived()
        + "\r\n"
        + "total_cluster_links_buffer_limit_exceeded:0\r\n";
  }

  /**
   * Behaves like Redis without cluster-require-full-coverage: a leaderless shard does not stop
   * clients from using the others. Only a node that is starting or partitioned reports "fail".
   */
  private boolean isOk(ClusterView view, int servedSlots) {
    long reachable =
        view.nodes().keySet().stream()
            .filter(node -> nodeInfo.health(node) != NodeInfo.Health.FAIL)
            .count();
    // After an unsafe recovery, most nodes are lost although every shard has its quorum.
    return (2 * reachable > view.nodes().size() || nodeInfo.isInQuorumOfAllShards())
        && (servedSlots == ClusterView.SLOTS || !nodeInfo.isLoading());
  }

  private String myShard(RouteTable routes) {
    List<Shard> ledShards = shardsLedBy(routes, nodeInfo.self());
    List<Shard> held = routes.view().shardsOn(nodeInfo.self());
    if (!ledShards.isEmpty()) {
      return ledShards.get(0).id().hex();
    }
    return held.isEmpty() ? nodeInfo.self().hex() : held.get(0).id().hex();
  }

  private Reply links() {
    return Reply.array(
        nodeInfo.links().stream()
            .map(link ->
                new Reply.Map(
                    List.of(
                        Reply.bulk("direction"), Reply.bulk(link.outgoing() ? "to" : "from"),
                        Reply.bulk("node"), Reply.bulk(link.node().hex()),
                        Reply.bulk("create-time"), Reply.integer(link.createdMillis()),
                        Reply.bulk("events"), Reply.bulk(link.outgoing() ? "rw" : "r"),
                        Reply.bulk("send-buffer-allocated"), Reply.integer(link.sendBufferBytes()),
                        Reply.bulk("send-buffer-used"), Reply.integer(link.sendBufferBytes()))))
            .toList());
  }
}
