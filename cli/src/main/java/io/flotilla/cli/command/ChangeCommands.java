package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ShardVerification;
import io.flotilla.proto.admin.SnapshotResult;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.admin.TakeSnapshotRequest;
import io.flotilla.proto.admin.TakeSnapshotResponse;
import io.flotilla.proto.admin.TransferLeaderRequest;
import io.flotilla.proto.admin.TransferLeaderResponse;
import io.flotilla.proto.admin.VerifyRequest;
import io.flotilla.proto.admin.VerifyResponse;
import io.flotilla.proto.admin.VerifyVerdict;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Commands that act on shards or on the whole cluster. */
public final class ChangeCommands {
  /** Computing a digest or a snapshot visits every key of a shard. */
  private static final Duration WALK_TIMEOUT_PER_GIBIBYTE = Duration.ofMinutes(2);

  private ChangeCommands() {}

  /** The default timeout grows with the fullest heap, which bounds the data of any node. */
  private static AdminSession openForWalk(ConnectionOptions connection, CliContext context) {
    if (connection.hasTimeout()) {
      return connection.open(context);
    }
    try (AdminSession session = connection.open(context)) {
      return connection.open(
          context, walkTimeout(session.query(s -> s.status(StatusRequest.getDefaultInstance()))));
    }
  }

  static Duration walkTimeout(ClusterStatus status) {
    long bytes =
        status.getNodesList().stream().mapToLong(NodeStatus::getHeapUsedBytes).max().orElse(0);
    return WALK_TIMEOUT_PER_GIBIBYTE.multipliedBy(1 + (bytes >> 30));
  }

  /** {@code flotilla transfer-leader}. */
  @Command(
      name = "transfer-leader",
      description = {
        "Transfer a shard's leadership to another replica.",
        "The target becomes the preferred leader, and the command returns once it is"
            + " the leader. If this unbalances the cluster, the target transfers one of its"
            + " other shards in exchange."
      })
  public static final class TransferLeaderCommand extends ClusterCommand {

    @Parameters(
        index = "0",
        paramLabel = "SHARD",
        description = "Shard number or ID, or `metadata` for the metadata group.")
    private String shard = "";

    @Option(
        names = "--to",
        paramLabel = "NODE",
        description =
            "Name or ID of the new leader. Default: the preferred leader, or another"
                + " replica if that node is already the leader.",
        defaultValue = "")
    private String to = "";

    public TransferLeaderCommand(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      try (AdminSession session = connection.open(context)) {
        TransferLeaderRequest request =
            TransferLeaderRequest.newBuilder()
                .setShard(shard)
                .setToNode(to)
                .setTimeoutMillis(session.timeoutMillis())
                .build();
        TransferLeaderResponse response = session.change(s -> s.transferLeader(request));
        ViewCommands.show(
            context,
            output,
            response,
            p ->
                (shard.equals("metadata") ? "Metadata group: " : "Shard " + shard + ": ")
                    + response.getToNodeName()
                    + " is the leader in term "
                    + response.getTerm()
                    + " ("
                    + (response.getFromNodeId().equals(response.getToNodeId())
                        ? "unchanged"
                        : "was " + response.getFromNodeName())
                    + "), took "
                    + response.getTookMillis()
                    + " ms.\n");
        return ExitCode.OK.number();
      }
    }
  }

  /** {@code flotilla snapshot}. */
  @Command(
      name = "snapshot",
      description =
          "Take snapshots and compact the Raft logs. Returns when all snapshots are"
              + " durable; clients are not blocked.")
  public static final class SnapshotCommand extends ClusterCommand {

    @Parameters(
        arity = "0..*",
        split = COMMA,
        splitSynopsisLabel = ",",
        paramLabel = "SHARD",
        description = "Shard numbers or IDs, or `metadata`. Default: all.")
    private List<String> shards = new ArrayList<>();

    @Option(
        names = "--node",
        paramLabel = "NODE",
        description =
            "Snapshot only the replicas on this node (name or ID). Repeatable. Default: all"
                + " nodes.")
    private List<String> nodes = new ArrayList<>();

    public SnapshotCommand(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      try (AdminSession session = openForWalk(connection, context)) {
        TakeSnapshotRequest request =
            TakeSnapshotRequest.newBuilder().addAllShards(shards).addAllNodes(nodes).build();
        // Safe to repeat, because that only produces a newer snapshot, so treat it as read-only.
        TakeSnapshotResponse response = session.query(s -> s.takeSnapshot(request));
        ViewCommands.show(context, output, response, p -> p.snapshots(response));
        boolean all =
            response.getResultsList().stream()
                .map(SnapshotResult::getError)
                .allMatch(String::isEmpty);
        return (all ? ExitCode.OK : ExitCode.INCOMPLETE).number();
      }
    }
  }

  /** {@code flotilla verify}. */
  @Command(
      name = "verify",
      description = {
        "Check that replicas hold identical data by comparing digests at the same log index.",
        "Exits with 0 if all replicas agree, 5 if they differ, or 6 if a replica did"
            + " not report."
      })
  public static final class VerifyCommand extends ClusterCommand {

    @Parameters(
        arity = "0..*",
        split = COMMA,
        splitSynopsisLabel = ",",
        paramLabel = "SHARD",
        description = "Shard numbers or IDs, or `metadata` for the metadata group. Default: all.")
    private List<String> shards = new ArrayList<>();

    public VerifyCommand(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      try (AdminSession session = openForWalk(connection, context)) {
        VerifyRequest request =
            VerifyRequest.newBuilder()
                .addAllShards(shards)
                .setTimeoutMillis(session.timeoutMillis())
                .build();
        VerifyResponse response = session.query(s -> s.verify(request));
        ViewCommands.show(context, output, response, p -> p.verification(response));
        return exitCode(response).number();
      }
    }

    static ExitCode exitCode(VerifyResponse response) {
      List<ShardVerification> groups = new ArrayList<>(response.getShardsList());
      if (response.hasMetadata()) {
        groups.add(response.getMetadata());
      }
      if (groups.stream().anyMatch(s -> s.getVerdict() == VerifyVerdict.VERIFY_VERDICT_DIFFER)) {
        return ExitCode.DIVERGED;
      }
      boolean agree =
          !groups.isEmpty()
              && groups.stream()
                  .allMatch(s -> s.getVerdict() == VerifyVerdict.VERIFY_VERDICT_AGREE);
      return agree ? ExitCode.OK : ExitCode.INCOMPLETE;
    }
  }
}
