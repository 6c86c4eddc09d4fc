package io.flotilla.node.routing;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.ClusterView.Shard;

/** The destination of a slot's commands. */
public sealed interface Route {
  /**
   * Served locally: this node is the presumed leader of the slot's shard, or has a replica of it
   * and the connection reads from replicas. A plain client's requests always have this route,
   * because they are forwarded.
   *
   * @param shard the slot's shard
   * @param leader whether it is served as the leader; otherwise as a replica, which may lag
   */
  record Local(Shard shard, boolean leader) implements Route {}

  /** Permanent redirect to the node at this endpoint: {@code MOVED}. */
  record Moved(int slot, Endpoint to) implements Route {}

  /** Currently unavailable. */
  record Down(Reason reason) implements Route {}

  /** The reason there is no node to redirect to. */
  enum Reason {
    /** This node has not received a view from the metadata group yet. */
    NO_VIEW,
    /** No shard owns the slot. */
    NOT_SERVED,
    /** The shard has no leader that this node knows of; one is likely to be elected soon. */
    NO_LEADER
  }
}
