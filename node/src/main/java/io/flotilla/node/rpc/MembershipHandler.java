package io.flotilla.node.rpc;

import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.AdoptRequest;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import java.time.Duration;
import java.util.List;

/**
 * Lets this node bootstrap or join a cluster, drain and stop. Only {@link #drain} requires that the
 * node belongs to a cluster.
 */
public interface MembershipHandler {
  Greeting greet(GreetRequest request);

  /** Describes what this node is waiting for while it does not serve yet. */
  String joinState();

  Node adopt(AdoptRequest request);

  FormationPlan init(
      List<io.flotilla.node.metadata.ClusterView.Endpoint> admins, int shards, int replicas);

  /** Transfers all leaderships and accepts none until undrained. Returns the number transferred. */
  int drain(boolean undrain);

  /**
   * Starts shutting the node down. Called after the response has been sent.
   *
   * @param snapshotTimeout the time for snapshots that shorten the next start
   */
  void stop(Duration snapshotTimeout);
}
