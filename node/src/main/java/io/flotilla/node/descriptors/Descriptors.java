package io.flotilla.node.descriptors;

/**
 * A node's {@link DescriptorPlan} and the limits of its listeners, which follow the plan as the
 * cluster grows. A lower limit closes no connection. Thread-safe.
 */
public final class Descriptors {
  private volatile DescriptorPlan plan;

  private final ConnectionLimit clients =
      new ConnectionLimit("client", () -> plan().clientSockets());
  private final ConnectionLimit admin = nodePort("admin");
  private final ConnectionLimit peer = nodePort("peer");
  private final ConnectionLimit raft = nodePort("raft");

  public Descriptors(DescriptorPlan plan) {
    this.plan = plan;
  }

  private ConnectionLimit nodePort(String name) {
    return new ConnectionLimit(name, () -> plan().nodePortSockets());
  }

  public DescriptorPlan plan() {
    return plan;
  }

  /** Sets files aside for this many nodes and local replicas. They stay so until a restart. */
  public synchronized void cover(int nodes, int replicas) {
    plan = plan.covering(nodes, replicas);
  }

  /** The limit that the cluster, plain, replica and Sentinel ports share. */
  public ConnectionLimit clients() {
    return clients;
  }

  public ConnectionLimit admin() {
    return admin;
  }

  public ConnectionLimit peer() {
    return peer;
  }

  public ConnectionLimit raft() {
    return raft;
  }
}
