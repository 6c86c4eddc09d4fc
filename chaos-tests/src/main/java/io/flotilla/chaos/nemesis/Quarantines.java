package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.cluster.Cluster;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Tracks the replicas that nodes quarantine. A node rebuilds such a replica, so only its log shows
 * that it rejected files that no fault had damaged.
 */
public final class Quarantines {
  /** Part of the violation for a quarantine without injected damage. */
  public static final String UNEXPECTED = "quarantined a replica that no fault had damaged";

  private static final String LOGGED = "quarantined a damaged replica";

  private final Cluster cluster;
  private final Map<Integer, Integer> seen = new HashMap<>();

  Quarantines(Cluster cluster) {
    this.cluster = cluster;
  }

  /** Returns the log lines of a node's quarantines since the previous call. */
  List<String> take(int node) {
    List<String> all = cluster.log(node).lines().filter(line -> line.contains(LOGGED)).toList();
    int before = seen.getOrDefault(node, 0);
    seen.put(node, all.size());
    return all.stream().skip(before).toList();
  }
}
