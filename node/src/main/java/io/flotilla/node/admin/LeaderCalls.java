package io.flotilla.node.admin;

import io.flotilla.node.admin.AdminException.Kind;
import io.flotilla.node.errands.ClusterReach;
import io.flotilla.node.loading.Work;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.metadata.NodeLinks;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.ShardLog.LeaderHint;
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
import io.flotilla.statemachine.metadata.Verdict;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What imports, scripts and libraries ask of whoever is said to lead a group, here or elsewhere.
 */
final class LeaderCalls implements ClusterReach {
  /** For one small command: after that, its shard has another leader if that one hangs. */
  private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(3);

  private static final String UNFORMED =
      "the node belongs to no cluster yet; see 'flotilla node add'";

  private final LocalNode node;
  private final GrpcLinks links;
  private final Supplier<@Nullable ClusterContext> joined;

  LeaderCalls(LocalNode node, GrpcLinks links, Supplier<@Nullable ClusterContext> joined) {
    this.node = node;
    this.links = links;
    this.joined = joined;
  }

  @Override
  public MetadataState metadata() {
    ClusterContext cluster = joined.get();
    return cluster == null ? MetadataState.getDefaultInstance() : cluster.state().get();
  }

  ClusterContext cluster() {
    ClusterContext cluster = joined.get();
    if (cluster == null) {
      throw new MetadataUnavailableException(false, UNFORMED);
    }
    return cluster;
  }

  @Override
  public Verdict change(MetadataEntry entry, Duration timeout) {
    try {
      return cluster().client().change(entry, timeout).join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof MetadataUnavailableException unavailable ? unavailable : e;
    }
  }

  @Override
  public long librariesVersion(GroupId shard) {
    LeaderHint leader = cluster().hints().leader(shard);
    if (leader == null) {
      return 0;
    }
    try {
      return status(leader.node().hex()).getReplicasList().stream()
          .filter(replica -> replica.getGroupId().equals(shard.toString()))
          .mapToLong(LocalStatusResponse.LocalReplica::getLibrariesVersion)
          .findAny()
          .orElse(0);
    } catch (AdminException | StatusRuntimeException unanswered) {
      return 0;
    }
  }

  @Override
  public long usersVersion(String nodeId) {
    try {
      LocalStatusResponse told = status(nodeId);
      return told.getNode().getNodeId().equals(nodeId) ? told.getUsersVersion() : 0;
    } catch (AdminException | StatusRuntimeException unanswered) {
      return 0;
    }
  }

  private LocalStatusResponse status(String nodeId) {
    return nodeId.equals(node.identity().getNodeId())
        ? node.status()
        : links
            .node(NodeCalls.admin(Names.node(metadata(), nodeId)), NodeCalls.STATUS_TIMEOUT)
            .localStatus(LocalStatusRequest.getDefaultInstance());
  }

  @Override
  public LoadOutcome run(GroupId shard, byte[][] command) {
    if (Arrays.stream(command).anyMatch(argument -> argument.length > node.commandBytesMax())) {
      throw new CommandException(
          "ERR the command is too large: a script may have "
              + (node.commandBytesMax() >> 20)
              + " MiB");
    }
    LoadRequest request =
        LoadRequest.newBuilder()
            .setGroupId(shard.toString())
            .setBounded(true)
            .addWork(Work.of(List.<byte[][]>of(command)))
            .build();
    return load(cluster(), shard, request, COMMAND_TIMEOUT).getOutcomes(0);
  }

  /** Has a shard's leader do some work, once. */
  LoadResponse load(ClusterContext cluster, GroupId group, LoadRequest request, Duration timeout) {
    LeaderHint leader = cluster.hints().leader(group);
    if (leader == null) {
      return Work.unanswered(request, LoadVerdict.LOAD_VERDICT_NOT_DONE, "no leader is known");
    }
    try {
      if (leader.node().hex().equals(node.identity().getNodeId())) {
        return node.load(request, timeout);
      }
      Node there = Names.node(cluster.state().get(), leader.node().hex());
      return links.load(NodeCalls.admin(there), request, timeout);
    } catch (AdminException e) {
      boolean unknown = e.kind() == Kind.UNKNOWN_OUTCOME || e.kind() == Kind.INTERNAL;
      return Work.unanswered(
          request,
          unknown ? LoadVerdict.LOAD_VERDICT_UNKNOWN : LoadVerdict.LOAD_VERDICT_NOT_DONE,
          e.message());
    } catch (StatusRuntimeException e) {
      boolean refused = Errors.ofCall(e) instanceof NodeLinks.Refused;
      return Work.unanswered(
          request,
          refused ? LoadVerdict.LOAD_VERDICT_NOT_DONE : LoadVerdict.LOAD_VERDICT_UNKNOWN,
          Errors.describe(e.getStatus()));
    }
  }
}
