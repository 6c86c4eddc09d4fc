package io.flotilla.proto.migration;

import java.util.HexFormat;
import java.util.random.RandomGenerator;

/**
 * The IDs of a cluster's replication streams, which name that cluster. Redis takes a new ID before
 * it accepts a write of its own, so a replica with such an ID has an earlier state of the cluster.
 *
 * <pre>
 *   f107111a | 12 digits of the cluster's ID | 20 random digits
 * </pre>
 */
public final class ReplicationIds {
  private static final String MAGIC = "f107111a";
  private static final int CLUSTER_DIGITS = 12;
  private static final int RANDOM_BYTES = 10;

  private ReplicationIds() {}

  public static String create(String clusterId, RandomGenerator random) {
    byte[] bytes = new byte[RANDOM_BYTES];
    random.nextBytes(bytes);
    return prefix(clusterId) + HexFormat.of().formatHex(bytes);
  }

  public static boolean isOf(String clusterId, String replicationId) {
    return replicationId.startsWith(prefix(clusterId));
  }

  public static boolean isOfAnyCluster(String replicationId) {
    return replicationId.startsWith(MAGIC);
  }

  private static String prefix(String clusterId) {
    return MAGIC + tag(clusterId);
  }

  /** The digits that name a cluster. */
  public static String tag(String clusterId) {
    return (clusterId + "0".repeat(CLUSTER_DIGITS)).substring(0, CLUSTER_DIGITS);
  }
}
