package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.local.LocalCluster;
import io.flotilla.cli.local.LocalClusterPlan;
import io.flotilla.cli.local.NodePlan;
import io.flotilla.cli.local.NodeProcess;
import io.flotilla.cli.local.Ports;
import io.flotilla.cli.local.Readiness;
import io.flotilla.cli.output.CellFormat;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.DrainRequest;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.admin.StopRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * {@code flotilla restart --rolling}: stops at most one node at a time, and only while the cluster
 * is healthy.
 */
@Command(
    name = "restart",
    description = {
      "Restart all nodes, one at a time.",
      "Each node transfers its leaderships and takes snapshots of long logs before it stops,"
          + " and must rejoin and catch up before the next one restarts. Nodes of a local cluster (`flotilla up`) are"
          + " restarted with this version of Flotilla. Other nodes need a supervisor that"
          + " restarts them after exit code 0."
    })
public final class RestartCommand extends ClusterCommand {
  private static final Duration POLL = Duration.ofMillis(200);
  private static final Duration START_TIMEOUT = Duration.ofSeconds(5);
  private static final Duration RPC_TIMEOUT = Duration.ofSeconds(30);

  /** A stopping node may use this fraction of {@code --node-timeout} for snapshots. */
  private static final int SNAPSHOT_TIME_DIVISOR = 3;

  @Option(
      names = "--rolling",
      required = true,
      description = "Restart one node at a time. This is the only supported mode.")
  boolean rolling;

  @Option(
      names = "--node-timeout",
      paramLabel = "TIME",
      description = "How long to wait for each node to become healthy again. Default: 10m.")
  private Duration nodeTimeout = Duration.ofMinutes(10);

  public RestartCommand(CliContext context) {
    super(context);
  }

  @Override
  public Integer call() throws InterruptedException {
    ClusterStatus before = requireHealthy();
    ObjectNode result = JsonNodeFactory.instance.objectNode();
    ArrayNode restarted = result.putArray("restarted");
    for (NodeStatus node :
        before.getNodesList().stream().sorted(Comparator.comparing(NodeStatus::getName)).toList()) {
      long startNanos = System.nanoTime();
      restart(node, startNanos);
      restarted.add(node.getName());
      if (!output.json()) {
        context
            .out()
            .printf(
                Locale.ROOT,
                "%s restarted in %.1f s.%n",
                node.getName(),
                (System.nanoTime() - startNanos) / 1e9)
            .flush();
      }
    }
    if (output.json()) {
      output.print(context, result);
    }
    return ExitCode.OK.number();
  }

  /** Allows a moment for a problem to pass, such as an election. */
  private ClusterStatus requireHealthy() throws InterruptedException {
    Duration timeout = Collections.min(List.of(START_TIMEOUT, nodeTimeout));
    HealthProbe probe = new HealthProbe();
    try (AdminSession session = connection.open(context)) {
      long startNanos = System.nanoTime();
      while (true) {
        // A slow first query must not be the last, because it only sets the target for replay.
        boolean lastAttempt = System.nanoTime() - startNanos > timeout.toNanos();
        ClusterStatus status = status(session);
        List<String> problems = probe.problems(status);
        if (problems.isEmpty()) {
          return status;
        }
        if (lastAttempt) {
          throw new CliException(
              ExitCode.REFUSED,
              "not-healthy",
              "Cannot restart while the cluster is unhealthy: "
                  + String.join("; ", problems)
                  + ".");
        }
        Thread.sleep(POLL);
      }
    }
  }

  private void restart(NodeStatus node, long startNanos) throws InterruptedException {
    LocalCluster cluster = connection.localCluster(context);
    LocalClusterPlan plan = cluster.read();
    Optional<NodePlan> local =
        plan == null
            ? Optional.empty()
            : plan.nodes().stream()
                .filter(
                    each -> each.name().equals(node.getName()) && isRunning(cluster, each, node))
                .findAny();
    try (AdminSession session =
        connection.open(context, HostPort.of(node.getAdmin()), RPC_TIMEOUT)) {
      session.change(s -> s.drain(DrainRequest.getDefaultInstance()));
      int snapshotMillis =
          Math.clamp(nodeTimeout.toMillis() / SNAPSHOT_TIME_DIVISOR, 0, Integer.MAX_VALUE);
      session.change(
          s -> s.stop(StopRequest.newBuilder().setSnapshotMillis(snapshotMillis).build()));
    }
    if (local.isPresent()) {
      NodePlan localNode = local.get();
      awaitNoProblems(
          node,
          startNanos,
          () ->
              isRunning(cluster, localNode, node)
                  ? List.of("the old process has not exited")
                  : Ports.inUse(List.of(localNode)));
      NodeProcess.start(
          NodeProcess.launcher(context),
          cluster.configurationOf(localNode),
          cluster.logOf(localNode),
          cluster.pidFileOf(localNode),
          context.environment());
    }
    // The old process reports drained or stopping until it exits, so it cannot pass this check.
    HealthProbe probe = new HealthProbe();
    awaitNoProblems(
        node,
        startNanos,
        () -> {
          try (AdminSession session = connection.open(context)) {
            return probe.problems(status(session));
          } catch (CliException e) {
            return List.of(e.userMessage());
          }
        });
  }

  private static boolean isRunning(LocalCluster cluster, NodePlan local, NodeStatus node) {
    ProcessHandle process =
        NodeProcess.find(cluster.pidFileOf(local), cluster.configurationOf(local));
    return process != null && process.pid() == node.getPid();
  }

  private static ClusterStatus status(AdminSession session) {
    return session.query(s -> s.status(StatusRequest.getDefaultInstance()));
  }

  /** Finds what prevents the restart of the next node. */
  private static final class HealthProbe {
    private @Nullable ClusterStatus firstHealthy;

    List<String> problems(ClusterStatus status) {
      List<String> problems = reported(status);
      if (!problems.isEmpty()) {
        firstHealthy = null;
        return problems;
      }
      if (firstHealthy == null) {
        firstHealthy = status;
      }
      // Older versions do not report lag, and newer ones tolerate a few seconds of it.
      return Readiness.replaying(
          status,
          firstHealthy,
          status.getNodesList().stream().map(NodeStatus::getName).collect(Collectors.toSet()));
    }

    private static List<String> reported(ClusterStatus status) {
      if (status.getHealth() != Health.HEALTH_OK && status.getProblemsCount() == 0) {
        return List.of("cluster health is not ok");
      }
      // A restart with a larger heap is the remedy for a lack of memory.
      List<String> problems = new ArrayList<>(status.getProblemsList());
      problems.removeAll(status.getMemoryProblemsList());
      return !problems.isEmpty()
          ? problems
          : status.getNodesList().stream()
              .filter(
                  node -> !node.getReachable() || node.getPhase() != NodePhase.NODE_PHASE_SERVING)
              .map(node -> node.getName() + " is " + CellFormat.phase(node).text())
              .toList();
    }
  }

  private void awaitNoProblems(NodeStatus node, long startNanos, Supplier<List<String>> check)
      throws InterruptedException {
    for (List<String> problems = check.get(); !problems.isEmpty(); problems = check.get()) {
      if (System.nanoTime() - startNanos > nodeTimeout.toNanos()) {
        throw new CliException(
            ExitCode.PARTIALLY_APPLIED,
            "not-back",
            node.getName()
                + " did not recover within --node-timeout, so no further nodes were restarted: "
                + String.join("; ", problems)
                + ".");
      }
      Thread.sleep(POLL);
    }
  }
}
