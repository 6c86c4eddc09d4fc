package io.flotilla.cli.command;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.local.LocalCluster;
import io.flotilla.cli.local.LocalClusterPlan;
import io.flotilla.cli.local.NodePlan;
import io.flotilla.cli.local.NodeProcess;
import io.flotilla.cli.local.Ports;
import io.flotilla.cli.output.OutputOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * Gracefully stops all node processes of a local cluster in parallel, and keeps their data.
 *
 * <p>Only a process that is verified to be the node's is signaled; see {@link NodeProcess}.
 */
@Command(
    name = "down",
    description = {
      "Stop the local cluster started by `flotilla up`.",
      "Sends SIGTERM and waits for the nodes to exit. Data is kept; run `flotilla up`"
          + " to start them again."
    })
public final class DownCommand implements Callable<Integer> {
  private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(30);
  private static final Duration POLL = Duration.ofMillis(25);

  /** How long a process may take to exit after SIGKILL when the disk is busy. */
  private static final Duration KILL_TIMEOUT = Duration.ofSeconds(10);

  private final CliContext context;

  @Option(
      names = "--dir",
      paramLabel = "DIR",
      description = "Directory of the local cluster. Default: FLOTILLA_DIR, or .flotilla.")
  private @Nullable String directory;

  @Option(
      names = "--timeout",
      paramLabel = "TIME",
      description = "How long to wait for the nodes to exit. Default: 30s.")
  private @Nullable Duration timeout;

  @Option(
      names = "--force",
      description =
          "Kill (SIGKILL) nodes still running after the timeout. No acknowledged writes"
              + " are lost.")
  private boolean force;

  @Mixin private OutputOptions output = new OutputOptions();

  public DownCommand(CliContext context) {
    this.context = context;
  }

  private record Stopping(NodePlan node, Path configuration, @Nullable ProcessHandle process) {
    boolean runs() {
      return process != null && NodeProcess.isRunning(process, configuration);
    }
  }

  @Override
  public Integer call() throws InterruptedException {
    LocalCluster cluster = LocalCluster.at(LocalCluster.directory(context, directory));
    LocalClusterPlan plan = cluster.read();
    if (plan == null) {
      throw new CliException(
          ExitCode.LOCAL_FAILURE,
          "no-cluster",
          "No local cluster found in " + cluster.directory() + ".");
    }
    try (LocalCluster.Lock lock = cluster.lock()) {
      List<Stopping> nodes = new ArrayList<>();
      for (NodePlan node : plan.nodes()) {
        Path configuration = cluster.configurationOf(node);
        nodes.add(
            new Stopping(
                node, configuration, NodeProcess.find(cluster.pidFileOf(node), configuration)));
      }
      nodes.stream().map(Stopping::process).forEach(DownCommand::terminate);
      await(nodes, timeout == null ? DEFAULT_TIMEOUT : timeout);
      List<Stopping> timedOut = nodes.stream().filter(Stopping::runs).toList();
      if (force) {
        timedOut.stream().map(Stopping::process).forEach(DownCommand::kill);
        await(nodes, KILL_TIMEOUT);
      }
      List<Stopping> stillRunning = nodes.stream().filter(Stopping::runs).toList();
      // Wait until the ports are free for the next start. Ignore ports that other processes hold.
      Ports.inUseAfterWait(
          nodes.stream()
              .filter(s -> s.process != null && !stillRunning.contains(s))
              .map(Stopping::node)
              .toList());
      report(cluster, nodes, timedOut, stillRunning);
      assert lock.channel().isOpen();
      return (stillRunning.isEmpty() ? ExitCode.OK : ExitCode.LOCAL_FAILURE).number();
    }
  }

  private static void terminate(@Nullable ProcessHandle process) {
    if (process != null) {
      process.destroy();
    }
  }

  private static void kill(@Nullable ProcessHandle process) {
    if (process != null) {
      process.destroyForcibly();
    }
  }

  private static void await(List<Stopping> nodes, Duration maxWait) throws InterruptedException {
    long deadline = System.nanoTime() + maxWait.toNanos();
    while (nodes.stream().anyMatch(Stopping::runs) && System.nanoTime() < deadline) {
      TimeUnit.NANOSECONDS.sleep(POLL.toNanos());
    }
  }

  private void report(
      LocalCluster cluster,
      List<Stopping> nodes,
      List<Stopping> timedOut,
      List<Stopping> stillRunning) {
    ArrayNode array = JsonNodeFactory.instance.arrayNode();
    for (Stopping s : nodes) {
      ProcessHandle process = s.process;
      String state =
          process == null
              ? "not-running"
              : stillRunning.contains(s) ? "running" : timedOut.contains(s) ? "killed" : "stopped";
      ObjectNode object = array.addObject();
      object.put("name", s.node.name());
      object.put("state", state);
      if (process == null) {
        object.putNull("pid");
      } else {
        object.put("pid", process.pid());
      }
      if (!output.json()) {
        String pid = process == null ? "" : " (pid " + process.pid() + ")";
        String description =
            switch (state) {
              case "not-running" -> "was not running";
              case "running" ->
                  "is still running; see "
                      + cluster.logOf(s.node)
                      + ", or kill it with `flotilla down --force`";
              default -> state;
            };
        context.out().println(s.node.name() + pid + " " + description);
      }
    }
    if (output.json()) {
      ObjectNode root = JsonNodeFactory.instance.objectNode();
      root.put("directory", cluster.directory().toString());
      root.set("nodes", array);
      output.print(context, root);
    }
    context.out().flush();
  }
}
