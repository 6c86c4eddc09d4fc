package io.flotilla.bench;

import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.Target;
import java.util.List;

/** A view of a cluster through the plain port of one node. */
record PlainPort(FlotillaTarget cluster, String role, int node) implements Target {
  /** Returns the cluster port and the plain ports of the only shard's leader and a follower. */
  static List<Target> withClusterPort(FlotillaTarget cluster) {
    int leader = cluster.leaderOf(0);
    return List.of(
        cluster,
        new PlainPort(cluster, "leader", leader),
        new PlainPort(cluster, "follower", (leader + 1) % cluster.nodes()));
  }

  @Override
  public String name() {
    return cluster.name() + "-plain-" + role;
  }

  @Override
  public String description() {
    return cluster.description() + ", plain port of a " + role;
  }

  @Override
  public int port() {
    return cluster.plainPort(node);
  }

  @Override
  public int leaders() {
    return 1;
  }

  @Override
  public List<ProcessHandle> processes() {
    return cluster.processes();
  }

  @Override
  public void close() {
    cluster.close();
  }
}
