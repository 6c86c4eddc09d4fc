package io.flotilla.cli;

import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.DrainRequest;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.admin.StopRequest;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Supplier;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * {@code flotilla restart --rolling}: never more than one node is away, and none while the cluster
 * could not spare it.
 */
@Command(
    name = "restart",
    description = {
      "Restarts the nodes one by one: each hands its leaderships over first, and is back and has caught up before the next.",
      "Nodes of `flotilla up` are started with this program; others by their supervisor, which must restart after exit code 0."
    })
final class RestartCommand extends ClusterCommand {
  private static final Duration POLL = Duration.ofMillis(200);
  private static final Duration CALL = Duration.ofSeconds(30);

  @Option(
      names = "--rolling",
      required = true,
      description = "One node at a time, which is the only way.")
  boolean rolling;

  @Option(
      names = "--node-timeout",
      paramLabel = "TIME",
      description = "How long a node may take to be back. Default: 10m.")
  private Duration nodeTimeout = Duration.ofMinutes(10);

  RestartCommand(Context context) {
    super(context);
  }

  @Override
  public Integer call() throws InterruptedException {
    ClusterStatus before;
    try (AdminSession session = connection.open(context)) {
      before = status(session);
    }
    if (!lacks(before).isEmpty()) {
      throw new CliException(
          ExitCode.REFUSED,
          "not-healthy",
          "The cluster cannot spare a node: " + String.join("; ", lacks(before)) + ".");
    }
    ObjectNode result = JsonNodeFactory.instance.objectNode();
    ArrayNode restarted = result.putArray("restarted");
    for (NodeStatus node :
        before.getNodesList().stream().sorted(Comparator.comparing(NodeStatus::getName)).toList()) {
      long began = System.nanoTime();
      restart(node, began);
      restarted.add(node.getName());
      if (!output.json()) {
        context
            .out()
            .printf(
                Locale.ROOT,
                "%s is back after %.1f s.%n",
                node.getName(),
                (System.nanoTime() - began) / 1e9)
            .flush();
      }
    }
    if (output.json()) {
      output.print(context, result);
    }
    return ExitCode.OK.number();
  }

  private void restart(NodeStatus node, long beganNanos) throws InterruptedException {
    LocalCluster cluster = connection.localCluster(context);
    ClusterPlan plan = cluster.read();
    Optional<NodePlan> local =
        plan == null
            ? Optional.empty()
            : plan.nodes().stream()
                .filter(each -> each.name().equals(node.getName()) && runs(cluster, each, node))
                .findAny();
    try (AdminSession session = connection.open(context, HostPort.of(node.getAdmin()), CALL)) {
      session.change(s -> s.drain(DrainRequest.getDefaultInstance()));
      session.change(s -> s.stop(StopRequest.getDefaultInstance()));
    }
    if (local.isPresent()) {
      NodePlan own = local.get();
      awaitNoLack(
          node,
          beganNanos,
          () -> runs(cluster, own, node) ? List.of("it does not end") : Ports.taken(List.of(own)));
      NodeProcess.start(
          NodeProcess.launcher(context),
          cluster.configurationOf(own),
          cluster.logOf(own),
          cluster.pidFileOf(own),
          context.environment());
    }
    // The old process says that it is drained or stops, to its end.
    awaitNoLack(
        node,
        beganNanos,
        () -> {
          try (AdminSession session = connection.open(context)) {
            return lacks(status(session));
          } catch (CliException e) {
            return List.of(e.sentence());
          }
        });
  }

  private static boolean runs(LocalCluster cluster, NodePlan local, NodeStatus node) {
    ProcessHandle process =
        NodeProcess.find(cluster.pidFileOf(local), cluster.configurationOf(local));
    return process != null && process.pid() == node.getPid();
  }

  private static ClusterStatus status(AdminSession session) {
    return session.ask(s -> s.status(StatusRequest.getDefaultInstance()));
  }

  private static List<String> lacks(ClusterStatus status) {
    if (status.getHealth() != Health.HEALTH_OK) {
      return status.getProblemsCount() == 0
          ? List.of("it is not healthy")
          : status.getProblemsList();
    }
    return status.getNodesList().stream()
        .filter(node -> !node.getReachable() || node.getPhase() != NodePhase.NODE_PHASE_SERVING)
        .map(node -> node.getName() + " is " + Words.phase(node).text())
        .toList();
  }

  private void awaitNoLack(NodeStatus node, long beganNanos, Supplier<List<String>> look)
      throws InterruptedException {
    for (List<String> lacks = look.get(); !lacks.isEmpty(); lacks = look.get()) {
      if (System.nanoTime() - beganNanos > nodeTimeout.toNanos()) {
        throw new CliException(
            ExitCode.PART_WAY,
            "not-back",
            node.getName()
                + " is not back in time, and no further node was stopped: "
                + String.join("; ", lacks)
                + ".");
      }
      Thread.sleep(POLL);
    }
  }
}
