package io.flotilla.node.server;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.guards.HealthReport;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.sentinel.MasterMonitor;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Gives the {@link MasterMonitor} access to a running node. */
record NamedMasterHost(
    ClusterMember member, ClusterViews views, LeaderHints hints, PeerLinks peers, NodeHealth health)
    implements MasterMonitor.Host {
  /** Short, because the reason for a proposal may soon be outdated. The monitor proposes again. */
  private static final Duration PROPOSAL_TIMEOUT = Duration.ofSeconds(2);

  @Override
  public ClusterView view() {
    return views.get();
  }

  @Override
  public long lastContact(NodeId node) {
    return peers.isAlive(node) ? peers.lastContactMillis(node) : 0;
  }

  @Override
  public long contactAgeMillis(NodeId node) {
    return peers.contactAgeMillis(node);
  }

  @Override
  public HealthReport reportOf(NodeId node) {
    return health.reportOf(member, node);
  }

  @Override
  public @Nullable NodeId leaderOf(GroupId group) {
    LeaderHint leader = hints.leader(group);
    return leader == null ? null : leader.node();
  }

  @Override
  public boolean leadsMetadata() {
    return member.metadata().log().isLeaderReady();
  }

  @Override
  public CompletableFuture<?> propose(MetadataEntry entry) {
    return member.client().change(entry, PROPOSAL_TIMEOUT);
  }
}
