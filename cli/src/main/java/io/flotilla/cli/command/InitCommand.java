package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.local.NodeFile;
import io.flotilla.cli.local.Ports;
import io.flotilla.cli.local.PreparedCluster;
import io.flotilla.cli.local.Readiness;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.InitRequest;
import io.flotilla.proto.admin.InitResponse;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.archiving.StartArchiveRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code flotilla init}. */
@Command(
    name = "init",
    description = {
      "Initialize a new cluster from running nodes that have not joined one.",
      "It waits for nodes that are still starting.",
      "Running it again with the same nodes prints the existing cluster. Not needed"
          + " with `flotilla up`."
    })
public final class InitCommand extends ClusterCommand {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final Duration POLL = Duration.ofMillis(250);

  @Parameters(
      arity = "0..*",
      split = COMMA,
      splitSynopsisLabel = ",",
      paramLabel = "HOST:PORT",
      description =
          "Admin endpoints of all initial nodes. Default: the nodes that `flotilla prepare` wrote to --dir.")
  private List<HostPort> admins = new ArrayList<>();

  @Option(
      names = "--shards",
      paramLabel = "M",
      description =
          "Number of shards. Default: the first node's cluster.shards, or else one per node, or one if the nodes have plain ports.")
  private int shards;

  @Option(
      names = "--replicas",
      paramLabel = "R",
      description =
          "Replicas per shard. Default: the first node's cluster.replicas, or 3; at most one per node.")
  private int replicas;

  @Option(
      names = "--archive",
      paramLabel = "URL",
      description = "Also start the archive, as `flotilla archive start URL` does.")
  private @Nullable String archive;

  public InitCommand(CliContext context) {
    super(context);
  }

  @Override
  public Integer call() throws InterruptedException {
    if (shards < 0 || replicas < 0) {
      throw new CliException(
          ExitCode.USAGE, "bad-count", "--shards and --replicas must be at least 1.");
    }
    boolean prepared = admins.isEmpty();
    if (prepared) {
      admins = preparedNodes();
    }
    InitRequest request =
        InitRequest.newBuilder()
            .addAllAdmins(admins.stream().map(HostPort::toEndpoint).toList())
            .setShards(shards)
            .setReplicas(replicas)
            .build();
    try (AdminSession session = openOnceStarted(admins.getFirst())) {
      if (admins.size() > 1 && !output.json()) {
        context.err().println("Waiting for all " + admins.size() + " nodes to respond.");
        context.err().flush();
      }
      InitResponse response = session.change(s -> s.init(request));
      if (prepared || archive != null) {
        awaitReady(session);
      }
      if (archive != null) {
        startArchive(session, archive);
      }
      ViewCommands.show(
          context,
          output,
          response,
          p ->
              "Cluster "
                  + response.getClusterId()
                  + " initialized with "
                  + response.getNodeIdsCount()
                  + (archive == null ? " nodes.\n" : " nodes, and archiving is on.\n"));
      return ExitCode.OK.number();
    }
  }

  private List<HostPort> preparedNodes() {
    List<NodeFile> nodes =
        new PreparedCluster(connection.localCluster(context).directory()).nodes();
    if (nodes.isEmpty()) {
      throw new CliException(
          ExitCode.USAGE,
          "usage",
          "Name the admin endpoint of each node, or the directory of `flotilla prepare` with --dir.");
    }
    return nodes.stream().map(PreparedCluster::adminOf).toList();
  }

  /** The first node waits for the others. Any failure at an open port is reported at once. */
  private AdminSession openOnceStarted(HostPort first) throws InterruptedException {
    long deadline = System.nanoTime() + connection.timeout(TIMEOUT).toNanos();
    for (boolean reported = false; ; reported = true) {
      boolean wasOpen = Ports.isOpen(first);
      try {
        return connection.openArgument(context, first, TIMEOUT);
      } catch (CliException e) {
        if (wasOpen || !e.reason().equals("unreachable") || System.nanoTime() - deadline > 0) {
          throw e;
        }
      }
      if (!reported && !output.json()) {
        context.err().println("Waiting for the node at " + first + " to start.");
        context.err().flush();
      }
      Thread.sleep(POLL);
    }
  }

  private void awaitReady(AdminSession session) throws InterruptedException {
    long deadline = System.nanoTime() + connection.timeout(TIMEOUT).toNanos();
    for (List<String> problems = problems(session);
        !problems.isEmpty();
        problems = problems(session)) {
      if (System.nanoTime() - deadline > 0) {
        throw unfinished("is not ready: " + String.join("; ", problems) + ".");
      }
      Thread.sleep(POLL);
    }
  }

  private static List<String> problems(AdminSession session) {
    try {
      ClusterStatus status = session.query(s -> s.status(StatusRequest.getDefaultInstance()));
      return Readiness.problems(
          status,
          status.getNodesList().stream().map(NodeStatus::getName).collect(Collectors.toSet()));
    } catch (CliException e) {
      return List.of(e.userMessage());
    }
  }

  private void startArchive(AdminSession session, String url) {
    try {
      ArchiveWriteCommands.Start.start(
          this, session, StartArchiveRequest.newBuilder().setUrl(url).build());
    } catch (CliException e) {
      throw unfinished("its archive is not complete: " + e.userMessage());
    }
  }

  private static CliException unfinished(String problem) {
    return new CliException(
        ExitCode.PARTIALLY_APPLIED,
        "not-finished",
        "The cluster is initialized, but " + problem + " You can repeat this command.");
  }
}
