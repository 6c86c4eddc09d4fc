package io.flotilla.cli.command;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.local.LocalCluster;
import io.flotilla.cli.local.LocalClusterPlan;
import io.flotilla.cli.local.NodePlan;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code flotilla detach-copy}: makes a cold copy of a cluster a separate cluster. */
@Command(
    name = "detach-copy",
    description = {
      "Give a cold copy of a cluster its own identity, for example for staging.",
      "The copy gets a new cluster ID, stops archiving, abandons a live migration and forgets"
          + " the original's addresses. Run this before the copy's first start: once with --dir for a"
          + " local cluster, or else on every node with the same NAME. It can be repeated."
    })
public final class DetachCopyCommand implements Callable<Integer> {
  private final CliContext context;

  @Parameters(
      index = "0",
      paramLabel = "NAME",
      description = "A name that no other copy has. The new cluster ID is derived from it.")
  private String name = "";

  @Option(
      names = "--config",
      paramLabel = "FILE",
      description =
          "The copied node's configuration, with the copy's directory and addresses, also in"
              + " cluster.members. Default: settings from the environment.")
  private @Nullable Path config;

  @Option(
      names = "--dir",
      paramLabel = "DIR",
      description =
          "A copy of a local cluster's directory. The node, cluster, listen and advertise"
              + " sections of its node.yaml files are generated again.")
  private @Nullable String directory;

  @Option(
      names = "--port",
      paramLabel = "P",
      description = "With --dir: client port of the copy's first node.")
  private @Nullable Integer port;

  @Option(
      names = "--same-addresses",
      description = "Allow the original's addresses, for a copy in a separate network.")
  private boolean sameAddresses;

  public DetachCopyCommand(CliContext context) {
    this.context = context;
  }

  @Override
  public Integer call() {
    require(
        name.matches("\\w[\\w.-]*"),
        "NAME must consist of letters, digits, dots, hyphens and underscores.");
    if (directory == null) {
      require(port == null, "--port requires --dir.");
      return detach(config);
    }
    require(config == null, "Use either --config or --dir.");
    require(
        port != null || sameAddresses,
        "Choose the copy's ports with --port, or pass --same-addresses.");
    LocalCluster cluster = LocalCluster.at(LocalCluster.directory(context, directory));
    require(Files.isDirectory(cluster.directory()), cluster.directory() + " is not a directory.");
    try (LocalCluster.Lock lock = cluster.lock()) {
      LocalClusterPlan plan = cluster.configureCopy(port);
      for (NodePlan node : plan.nodes()) {
        int code = detach(cluster.configurationOf(node));
        if (code != ExitCode.OK.number()) {
          return code;
        }
      }
      cluster.change(plan, List.of()); // Until now, `up` refuses the directory.
      assert lock.channel().isOpen();
    }
    context.out().println("Start the copy with: flotilla up --dir " + directory);
    context.out().flush();
    return ExitCode.OK.number();
  }

  private int detach(@Nullable Path file) {
    String flag = "--detach-copy=" + name;
    return OfflineNodeTask.run(
        context, file, sameAddresses ? List.of(flag, "--same-addresses") : List.of(flag));
  }

  private static void require(boolean condition, String problem) {
    if (!condition) {
      throw new CliException(ExitCode.USAGE, "usage", problem);
    }
  }
}
