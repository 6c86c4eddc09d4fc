package io.flotilla.node.server;

import io.flotilla.node.metadata.ClusterJoin;
import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.MetadataRpc;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.MembershipHandler;
import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.AdoptRequest;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Executes requests to bootstrap or join a cluster, and to drain or stop the running node. */
final class LocalMembershipHandler implements MembershipHandler {
  private static final Logger log = LoggerFactory.getLogger(LocalMembershipHandler.class);

  private final Node self;
  private final NodeRuntimeState state;
  private final MemberAccess access;
  private final DataDirectory directory;
  private final ClusterJoin clusterJoin;
  private final LeadershipEvacuation evacuation;
  private final NodeShutdown shutdown;

  LocalMembershipHandler(
      Node self,
      NodeRuntimeState state,
      MemberAccess access,
      DataDirectory directory,
      ClusterJoin clusterJoin,
      LeadershipEvacuation evacuation,
      NodeShutdown shutdown) {
    this.self = self;
    this.state = state;
    this.access = access;
    this.directory = directory;
    this.clusterJoin = clusterJoin;
    this.evacuation = evacuation;
    this.shutdown = shutdown;
  }

  @Override
  public Greeting greet(GreetRequest request) {
    if (clusterJoin.guard().revealsSecondCluster(request)) {
      stopSecondCluster(request);
    }
    ClusterMember member = state.member();
    boolean retired =
        directory.isLost(request.getNodeId())
            || (member != null
                && member.metadata().state().getRetiredNodesList().contains(request.getNodeId()));
    return clusterJoin.greeting(request).toBuilder().setAskerRetired(retired).build();
  }

  private void stopSecondCluster(GreetRequest request) {
    try {
      clusterJoin.guard().markSecondCluster();
    } catch (IOException e) {
      log.error(
          "cannot mark the data directory, so do not restart this node: node={}",
          self.getName(),
          e);
    }
    shutdown.stopUntrusted(
        "the node at "
            + request.getMissing().getCallerAdmin()
            + " reports that "
            + clusterJoin.guard().secondClusterMessage());
  }

  @Override
  public String joinState() {
    return access.joinState();
  }

  @Override
  public Node adopt(AdoptRequest request) {
    try {
      return clusterJoin.adopt(request);
    } catch (IOException e) {
      throw new AdminException(
          Kind.INTERNAL,
          "disk",
          "cannot persist this node's cluster membership: " + e.getMessage());
    }
  }

  @Override
  public FormationPlan init(List<Endpoint> admins, int shards, int replicas) {
    try {
      return clusterJoin.init(admins, shards, replicas);
    } catch (MetadataRpc.RejectedException e) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION, "not-formed", String.valueOf(e.getMessage()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AdminException(Kind.UNKNOWN_OUTCOME, "interrupted", "the node is shutting down");
    } catch (IOException e) {
      throw new AdminException(
          Kind.INTERNAL, "disk", "cannot persist the cluster formation plan: " + e.getMessage());
    }
  }

  @Override
  public int drain(boolean undrain) {
    ClusterMember m = access.member();
    log.info(
        "{}: node={}",
        undrain
            ? "stopped draining, accepting leaderships again"
            : "draining this node, transferring its leaderships",
        self.getName());
    if (undrain) {
      state.setDraining(false);
      return 0;
    }
    return evacuation.drain(m);
  }

  @Override
  public void stop(Duration snapshotTimeout) {
    shutdown.requestStop("requested by an operator", snapshotTimeout);
  }
}
