package io.flotilla.cli;

import io.flotilla.proto.admin.FinalizeUpgradeRequest;
import io.flotilla.proto.admin.FinalizeUpgradeResponse;
import io.flotilla.proto.admin.GetUpgradeRequest;
import io.flotilla.proto.admin.NodeProgram;
import io.flotilla.proto.admin.UpgradeStatus;
import java.util.List;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;

/** {@code flotilla upgrade}: the last step of a change of program, which has no way back. */
@Command(name = "upgrade", description = "Shows and ends an upgrade to a newer program.")
final class UpgradeCommand {

  /** {@code flotilla upgrade status}. */
  @Command(
      name = "status",
      description =
          "Shows which feature level the cluster is at, and which one each node's program knows.")
  static final class Status extends ClusterCommand {

    Status(Context context) {
      super(context);
    }

    @Override
    public Integer call() {
      try (AdminSession session = connection.open(context)) {
        UpgradeStatus status =
            session.ask(s -> s.getUpgrade(GetUpgradeRequest.getDefaultInstance()));
        ViewCommands.show(
            context,
            output,
            status,
            p -> p.programs(status.getNodesList()) + "\n" + whatIsNext(status) + "\n");
        return ExitCode.OK.number();
      }
    }
  }

  /** {@code flotilla upgrade finalize}. */
  @Command(
      name = "finalize",
      description = {
        "Ends an upgrade: the cluster begins to use what is new in its nodes' program.",
        "There is no way back: from then on the old program cannot run these nodes."
      })
  static final class Finalize extends ClusterCommand {

    Finalize(Context context) {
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

  /** What the operator may do now. */
  static String whatIsNext(UpgradeStatus status) {
    int level = status.getFeatureLevel();
    int newest = status.getNewestLevel();
    if (newest == level) {
      return "The cluster is at feature level " + level + ", the newest that its nodes know.";
    }
    List<String> old =
        status.getNodesList().stream()
            .filter(node -> node.getFeatureLevel() < newest)
            .map(NodeProgram::getName)
            .toList();
    return "The cluster is at feature level "
        + level
        + ": every node can still go back to the old program.\n"
        + (old.isEmpty()
            ? "All nodes know level "
                + newest
                + ". `flotilla upgrade finalize` raises the cluster to it, for good."
            : "Level " + newest + " needs the new program on " + String.join(", ", old) + " too.");
  }

  private static String outcome(FinalizeUpgradeResponse response) {
    String level = "The cluster is at feature level " + response.getFeatureLevel();
    String was =
        response.getPreviousLevel() == response.getFeatureLevel()
            ? ", as before.\n"
            : "; before: " + response.getPreviousLevel() + ".\n";
    if (response.getShardsBehindCount() == 0) {
      return level + was;
    }
    return level
        + was
        + response.getShardsBehindList().stream()
            .map(shard -> "Shard " + shard + " follows as soon as it has a leader.\n")
            .collect(Collectors.joining());
  }
}
