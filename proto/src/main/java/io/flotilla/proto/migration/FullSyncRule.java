package io.flotilla.proto.migration;

import java.util.Optional;

/** Decides whether a cluster may replace a Redis replica's data with its own. */
public final class FullSyncRule {
  private static final String REMEDY =
      ": if the clients have used it since or its cluster is lost, run 'flotilla leave URL --take-over'; to erase it, run 'flotilla leave URL --standby --replace'";

  private FullSyncRule() {}

  /**
   * Returns why it may not, as a clause with the remedy.
   *
   * @param replicationId the replica's argument of PSYNC
   */
  public static Optional<String> refusal(
      String clusterId, MigrationState state, String replicationId, ReplicaAnnouncement replica) {
    if (ReplicationIds.isOf(clusterId, replicationId)) {
      return Optional.empty();
    }
    if (state.peerMayHaveOnlyCopy()) {
      return Optional.of(
          state.writer() == MigrationState.Writer.NOBODY
              ? "this cluster has been left, so a replica may have newer data than it: repeat"
                  + " 'flotilla leave', or run REPLICAOF NO ONE there"
              : "this cluster is copying another server, so a replica may have newer data than it:"
                  + " finish the migration first");
    }
    if (replica.role().equals(ReplicationIds.tag(clusterId))) {
      return Optional.empty();
    }
    if (ReplicationIds.isOfAnyCluster(replicationId)) {
      return Optional.of("the replica has the data of another Flotilla cluster" + REMEDY);
    }
    return replica.role().isEmpty()
        ? Optional.empty()
        : Optional.of("the standby may have newer data than this cluster" + REMEDY);
  }
}
