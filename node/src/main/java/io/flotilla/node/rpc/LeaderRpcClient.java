package io.flotilla.node.rpc;

import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.node.clusterwide.MetadataMemory;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.MetadataRpc;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.rdbimport.ImportBatch;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.proto.nodes.LoadVerdict;
import io.flotilla.proto.nodes.LocalStatusRequest;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Sends import, script and function library requests to a group's presumed leader, local or remote.
 */
public final class LeaderRpcClient implements ClusterAccess {
  /** Timeout of one small command. If the leader hangs, the shard has elected another by then. */
  private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(3);

  private static final String UNFORMED =
      "the node is starting, or does not belong to a cluster yet; see 'flotilla status'";

  private final StatusHandler node;
  private final ImportHandler imports;
  private final GrpcNodeClient nodeClient;
  private final Supplier<@Nullable ClusterContext> joined;
  private final MetadataMemory memory;

  public LeaderRpcClient(
      StatusHandler node,
      ImportHandler imports,
      GrpcNodeClient nodeClient,
      Supplier<@Nullable ClusterContext> joined,
      MetadataMemory memory) {
    this.memory = memory;
    this.node = node;
    this.imports = imports;
    this.nodeClient = nodeClient;
    this.joined = joined;
  }

  @Override
  public MetadataState metadata() {
    ClusterContext cluster = joined.get();
    return cluster == null ? MetadataState.getDefaultInstance() : cluster.state().get();
  }

  @Override
  public MetadataMemory memory() {
    return memory;
  }

  ClusterContext cluster() {
    ClusterContext cluster = joined.get();
    if (cluster == null) {
      throw new MetadataUnavailableException(false, UNFORMED);
    }
    return cluster;
  }

  @Override
  public ApplyResult change(MetadataEntry entry, Duration timeout) {
    try {
      return cluster().client().change(entry, timeout).join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof MetadataUnavailableException unavailable ? unavailable : e;
    }
  }

  @Override
  public long librariesVersion(GroupId shard) {
    return appliedVersion(shard, LocalStatusResponse.LocalReplica::getLibrariesVersion);
  }

  @Override
  public long settingsVersion(GroupId shard) {
    return appliedVersion(shard, LocalStatusResponse.LocalReplica::getSettingsVersion);
  }

  private long appliedVersion(
      GroupId shard, ToLongFunction<LocalStatusResponse.LocalReplica> version) {
    LeaderHint leader = cluster().hints().leader(shard);
    if (leader == null) {
      return 0;
    }
    try {
      return status(DisplayNames.node(metadata(), leader.node().hex())).getReplicasList().stream()
          .filter(replica -> replica.getGroupId().equals(shard.toString()))
          .mapToLong(version)
          .findAny()
          .orElse(0);
    } catch (AdminException | StatusRuntimeException e) {
      return 0;
    }
  }

  @Override
  public long usersVersion(String nodeId) {
    Node member = DisplayNames.maybeNode(metadata(), nodeId);
    return member == null ? 0 : statusOrEmpty(member).getUsersVersion();
  }

  /** Empty if the node does not respond. */
  public LocalStatusResponse statusOrEmpty(Node member) {
    try {
      LocalStatusResponse response = status(member);
      return response.getNode().getNodeId().equals(member.getId())
          ? response
          : LocalStatusResponse.getDefaultInstance();
    } catch (AdminException | StatusRuntimeException e) {
      return LocalStatusResponse.getDefaultInstance();
    }
  }

  private LocalStatusResponse status(Node member) {
    return member.getId().equals(node.identity().getNodeId())
        ? node.status()
        : nodeClient
            .probe(NodeRpcClient.admin(member), NodeRpcClient.STATUS_TIMEOUT)
            .localStatus(LocalStatusRequest.getDefaultInstance());
  }

  @Override
  public LoadOutcome run(GroupId shard, byte[][] command) {
    if (Arrays.stream(command).anyMatch(argument -> argument.length > imports.commandBytesMax())) {
      throw new CommandException(
          "ERR the command is too large: a script may have at most "
              + (imports.commandBytesMax() >> 20)
              + " MiB");
    }
    LoadRequest request =
        LoadRequest.newBuilder()
            .setGroupId(shard.toString())
            .setBounded(true)
            .addWork(ImportBatch.of(List.<byte[][]>of(command)))
            .build();
    return load(cluster(), shard, request, COMMAND_TIMEOUT).getOutcomes(0);
  }

  /** Sends an import batch to the shard's leader once, without retrying. */
  public LoadResponse load(
      ClusterContext cluster, GroupId group, LoadRequest request, Duration timeout) {
    LeaderHint leader = cluster.hints().leader(group);
    if (leader == null) {
      return ImportBatch.allFailed(
          request, LoadVerdict.LOAD_VERDICT_NOT_DONE, "no leader is known");
    }
    try {
      if (leader.node().hex().equals(node.identity().getNodeId())) {
        return imports.load(request, timeout);
      }
      Node leaderNode = DisplayNames.node(cluster.state().get(), leader.node().hex());
      return nodeClient.probe(NodeRpcClient.admin(leaderNode), timeout).load(request);
    } catch (AdminException e) {
      boolean unknown = e.kind() == Kind.UNKNOWN_OUTCOME || e.kind() == Kind.INTERNAL;
      return ImportBatch.allFailed(
          request,
          unknown ? LoadVerdict.LOAD_VERDICT_UNKNOWN : LoadVerdict.LOAD_VERDICT_NOT_DONE,
          e.message());
    } catch (StatusRuntimeException e) {
      boolean rejected = RpcErrors.ofCall(e) instanceof MetadataRpc.RejectedException;
      return ImportBatch.allFailed(
          request,
          rejected ? LoadVerdict.LOAD_VERDICT_NOT_DONE : LoadVerdict.LOAD_VERDICT_UNKNOWN,
          RpcErrors.describe(e.getStatus()));
    }
  }
}
