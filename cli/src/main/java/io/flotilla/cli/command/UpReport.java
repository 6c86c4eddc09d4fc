package io.flotilla.cli.command;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.local.LocalCluster;
import io.flotilla.cli.local.LocalClusterPlan;
import io.flotilla.cli.local.NodePlan;
import io.flotilla.cli.local.PlainUrls;
import io.flotilla.cli.output.CellStyle;
import io.flotilla.cli.output.OutputOptions;
import io.flotilla.cli.output.Table;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.NodeStatus;
import java.io.PrintWriter;
import java.util.List;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** What {@code flotilla up} prints once the cluster is serving: its nodes, and how to connect. */
record UpReport(
    LocalCluster cluster,
    LocalClusterPlan plan,
    ClusterStatus status,
    List<Node> nodes,
    PlainUrls urls,
    String token,
    long tookMillis) {
  /** The feature level from which plain clients are served. */
  private static final int PLAIN_CLIENTS_LEVEL = 3;

  private static final int CROSS_SHARD_LEVEL = 4;

  /**
   * One node of the cluster.
   *
   * @param started whether this command started it
   */
  record Node(NodePlan plan, NodeStatus status, long pid, boolean started, boolean running) {}

  void print(CliContext context, OutputOptions output) {
    if (output.json()) {
      output.print(context, json());
      return;
    }
    PrintWriter out = context.out();
    out.print(table(context).render(output.terminal(context)));
    out.printf(
        "%nCluster ready: %d nodes, %d %s (%.1f s). Connect with: redis-cli -c -p %d%n",
        nodes.stream().filter(Node::running).count(),
        shards(),
        shards() == 1 ? "shard" : "shards",
        tookMillis / 1000.0,
        plan.port());
    out.println("Console:          " + ConsoleCommand.link(consoleUrl(), token));
    printPlainUrls(out);
    out.flush();
  }

  private int shards() {
    return status.getShardsCount() > 0 ? status.getShardsCount() : plan.shards();
  }

  /** Returns the console of the first running node; a serving cluster has one. */
  private String consoleUrl() {
    Node node = nodes.stream().filter(Node::running).findFirst().orElseThrow();
    return ConsoleCommand.url(node.plan.httpEndpoint(), node.status.getHttpTls());
  }

  private ObjectNode json() {
    ObjectNode root = JsonNodeFactory.instance.objectNode();
    root.put("directory", cluster.directory().toString());
    root.put("shards", shards());
    root.put("replicas", plan.replicas());
    root.put("took_millis", tookMillis);
    root.put("console_url", consoleUrl());
    root.put("console_link", ConsoleCommand.link(consoleUrl(), token));
    root.put("plain_url", urls.plain().isEmpty() ? null : urls.plain());
    root.put("sentinel_url", urls.sentinel().isEmpty() ? null : urls.sentinel());
    ArrayNode array = root.putArray("nodes");
    for (Node each : nodes) {
      ObjectNode node = array.addObject();
      node.put("name", each.plan.name());
      node.put("pid", each.pid);
      node.put("running", each.running);
      node.put("started", each.started);
      node.put("client", each.plan.clientEndpoint().toString());
      node.put("admin", each.plan.adminEndpoint().toString());
      node.put("http", each.plan.httpEndpoint().toString());
      node.put(
          "plain", each.status.hasPlain() ? HostPort.of(each.status.getPlain()).toString() : null);
      node.put(
          "sentinel",
          each.status.hasSentinel() ? HostPort.of(each.status.getSentinel()).toString() : null);
      node.put("log", cluster.logOf(each.plan).toString());
    }
    return root;
  }

  private Table table(CliContext context) {
    Table table =
        new Table()
            .column("NODE", 0)
            .column("STATE", 1)
            .number("PID", 4)
            .column("CLIENT", 0)
            .column("ADMIN", 3)
            .column("HTTP", 5)
            .column("LOG", 6);
    for (Node node : nodes) {
      table.row(
          node.plan.name(),
          node.running
              ? new Table.Cell(node.started ? "started" : "running", CellStyle.GOOD)
              : new Table.Cell("ended", CellStyle.BAD),
          node.pid,
          node.plan.clientEndpoint(),
          node.plan.adminEndpoint(),
          node.plan.httpEndpoint(),
          context.workingDirectory().relativize(cluster.logOf(node.plan)));
    }
    return table;
  }

  private void printPlainUrls(PrintWriter out) {
    if (urls.plain().isEmpty()) {
      return;
    }
    out.println("Plain clients:    " + urls.plain());
    if (!urls.sentinel().isEmpty()) {
      out.println("Sentinel clients: " + urls.sentinel());
    }
    if (status.getFeatureLevel() < PLAIN_CLIENTS_LEVEL) {
      out.println("These ports serve no commands until you run `flotilla upgrade finalize`.");
    } else if (status.getFeatureLevel() < CROSS_SHARD_LEVEL
        && status.getShardsList().stream().filter(shard -> shard.getSlotCount() > 0).count() > 1) {
      out.println(
          "With "
              + shards()
              + " shards, keys used together in database 0 must share a hash slot."
              + " `flotilla upgrade finalize` removes this rule.");
    }
  }
}
