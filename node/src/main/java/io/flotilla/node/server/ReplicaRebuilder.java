package io.flotilla.node.server;

import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.config.RaftTransport;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.raft.storage.Quarantine;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.rpc.RebuildRpcClient;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Node;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rebuilds this node's quarantined replicas, by requesting each step from the group's leader. It
 * tries every node that the data directory knows, because the damaged replica may be the one of the
 * metadata group. Single-threaded.
 */
final class ReplicaRebuilder {
  private static final Logger log = LoggerFactory.getLogger(ReplicaRebuilder.class);

  private final ClusterMember member;
  private final DataDirectory directory;
  private final RebuildRpcClient rpc;
  private final Quarantine quarantine;
  private final Map<GroupId, String> loggedObstacles = new HashMap<>();

  ReplicaRebuilder(ClusterMember member, DataDirectory directory, GrpcNodeClient nodeClient) {
    this.member = member;
    this.directory = directory;
    this.rpc = new RebuildRpcClient(nodeClient, directory.nodeId());
    this.quarantine = member.raft().quarantine();
  }

  /** Whether a damaged replica could be rebuilt; if not, the node refuses to start with one. */
  static boolean isEnabled(NodeConfig config, Membership membership) {
    return config.of(ConfigKeys.DISK_REBUILD_DAMAGED_REPLICAS)
        && config.of(ConfigKeys.RAFT_TRANSPORT) == RaftTransport.LINKS
        && membership.getKnownNodesCount() > 1;
  }

  void tick() {
    for (GroupId group : quarantine.findings().keySet()) {
      try {
        rebuild(group);
      } catch (MoveException | IOException e) {
        String obstacle = String.valueOf(e.getMessage());
        if (!obstacle.equals(loggedObstacles.put(group, obstacle))) {
          log.info("cannot rebuild a replica yet, retrying: group={} cause={}", group, obstacle);
        }
      }
    }
  }

  private void rebuild(GroupId group) throws IOException {
    List<Node> nodes = Objects.requireNonNull(directory.membership()).getKnownNodesList();
    if (quarantine.awaitsRemoval(group)) {
      quarantine.admit(group, rpc.request(nodes, group, false));
    }
    if (!group.equals(member.metadata().id())) {
      member.groups().reopenIfRemoved(group);
    }
    rpc.request(nodes, group, true);
    if (member.raft().hasReachedFence(group)) {
      quarantine.release(group);
      log.info("rebuilt a damaged replica: group={}", group);
      member.raft().finishRemovals();
    }
  }
}
