package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.FinalizeUpgradeRequest;
import io.flotilla.proto.admin.FinalizeUpgradeResponse;
import io.flotilla.proto.admin.GetUpgradeRequest;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.NodeProgram;
import io.flotilla.proto.admin.SetConfigRequest;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.admin.UpgradeStatus;
import java.util.List;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;

/**
 * {@code flotilla upgrade}: shows the state of a version upgrade and performs its last,
 * irreversible step.
 */
@Command(name = "upgrade", description = "Check, hold or finalize a version upgrade.")
public final class UpgradeCommand {

  /** {@code flotilla upgrade status}. */
  @Command(
      name = "status",
      description =
          "Show the cluster's feature level and the highest level that each node supports.")
  public static final class Status extends ClusterCommand {

    public Status(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      try (AdminSession session = connection.open(context)) {
        UpgradeStatus status = query(session);
        ViewCommands.show(
            context,
            output,
            status,
            p ->
                p.nodeVersions(status.getNodesList())
                    + "\n"
                    + nextStep(status)
                    + "\n"
                    + schedule(session));
        return ExitCode.OK.number();
      }
    }
  }

  /** {@code flotilla upgrade finalize}. */
  @Command(
      name = "finalize",
      description = {
        "Finalize an upgrade by enabling the new version's features.",
        "This cannot be undone: the nodes can no longer run the previous version."
      })
  public static final class Finalize extends ClusterCommand {

    public Finalize(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      try (AdminSession session = connection.open(context)) {
        FinalizeUpgradeResponse response =
            session.change(s -> s.finalizeUpgrade(FinalizeUpgradeRequest.getDefaultInstance()));
        ViewCommands.show(context, output, response, p -> outcome(response));
        return ExitCode.OK.number();
      }
    }
  }

  /** {@code flotilla upgrade hold}. */
  @Command(
      name = "hold",
      description = {
        "Keep the cluster from finalizing this upgrade by itself, so that it can be rolled back.",
        "The hold lasts until `flotilla upgrade finalize`, also after a rollback."
      })
  public static final class Hold extends ClusterCommand {
    public Hold(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      UpgradeStatus before;
      HostPort upgraded;
      try (AdminSession session = connection.open(context)) {
        before = query(session);
        requireUnfinalized(before, before.getNewestLevel() > before.getFeatureLevel());
        upgraded = upgradedNode(session, before.getNewestLevel());
      }
      try (AdminSession session = connection.open(context, upgraded, TopologyCommand.TIMEOUT)) {
        SetConfigRequest request =
            SetConfigRequest.newBuilder()
                .setName("flotilla-upgrade-hold")
                .setValue(Integer.toString(before.getFeatureLevel()))
                .build();
        session.change(s -> s.setConfig(request));
        // The upgrade may have been finalized meanwhile.
        UpgradeStatus status = query(session);
        requireUnfinalized(status, status.getFeatureLevel() == before.getFeatureLevel());
        ViewCommands.show(
            context,
            output,
            status,
            p ->
                "The cluster stays at feature level %d until `flotilla upgrade finalize`.%n"
                    .formatted(status.getFeatureLevel()));
        return ExitCode.OK.number();
      }
    }
  }

  private static void requireUnfinalized(UpgradeStatus status, boolean condition) {
    if (!condition) {
      throw new CliException(
          ExitCode.REFUSED,
          "no-upgrade",
          nextStep(status) + " An upgrade can be held once one node runs the new version.");
    }
  }

  /** Only such a node knows the setting. */
  private static HostPort upgradedNode(AdminSession session, int level) {
    if (session.query(s -> s.identify(IdentifyRequest.getDefaultInstance())).getFeatureLevel()
        == level) {
      return session.endpoint();
    }
    return clusterStatus(session).getNodesList().stream()
        .filter(node -> node.getReachable() && node.getFeatureLevel() == level)
        .map(node -> HostPort.of(node.getAdmin()))
        .findFirst()
        .orElse(session.endpoint());
  }

  private static ClusterStatus clusterStatus(AdminSession session) {
    return session.query(s -> s.status(StatusRequest.getDefaultInstance()));
  }

  /** Returns the deadline or the hold as a line, or nothing. */
  private static String schedule(AdminSession session) {
    return clusterStatus(session).getWarningsList().stream()
        .filter(warning -> warning.startsWith("the upgrade "))
        .map(warning -> "T" + warning.substring(1) + ".\n")
        .collect(Collectors.joining());
  }

  private static UpgradeStatus query(AdminSession session) {
    return session.query(s -> s.getUpgrade(GetUpgradeRequest.getDefaultInstance()));
  }

  /** Returns advice on the operator's next step. */
  public static String nextStep(UpgradeStatus status) {
    int level = status.getFeatureLevel();
    int newest = status.getNewestLevel();
    if (newest == level) {
      return "The cluster is at feature level " + level + ", the highest that its nodes support.";
    }
    List<String> old =
        status.getNodesList().stream()
            .filter(node -> node.getFeatureLevel() < newest)
            .map(NodeProgram::getName)
            .toList();
    return "The cluster is at feature level "
        + level
        + ". Nodes can still be rolled back to the previous version.\n"
        + (old.isEmpty()
            ? "All nodes support level "
                + newest
                + ". Run `flotilla upgrade finalize` to enable it. This cannot be undone."
            : "To enable level " + newest + ", first upgrade " + String.join(", ", old) + ".");
  }

  private static String outcome(FinalizeUpgradeResponse response) {
    String level = "The cluster is at feature level " + response.getFeatureLevel();
    String was =
        response.getPreviousLevel() == response.getFeatureLevel()
            ? " (unchanged).\n"
            : " (was " + response.getPreviousLevel() + ").\n";
    if (response.getShardsBehindCount() == 0) {
      return level + was;
    }
    return level
        + was
        + response.getShardsBehindList().stream()
            .map(shard -> "Shard " + shard + " will be upgraded as soon as it has a leader.\n")
            .collect(Collectors.joining());
  }
}
