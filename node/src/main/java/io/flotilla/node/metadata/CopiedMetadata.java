package io.flotilla.node.metadata;

import io.flotilla.proto.identity.DetachedCopy;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Endpoint;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.settings.MigrationFence;
import java.io.IOException;
import java.util.Optional;

/**
 * Keeps a detached copy from using what its metadata records about the original. The replicas of a
 * stopped cluster differ, so their logs cannot be rewritten one at a time. The running copy hides
 * those records until ordinary entries have replaced them.
 */
public final class CopiedMetadata {
  private CopiedMetadata() {}

  /** Returns the state with the cluster's current ID, and without the original's addresses. */
  static MetadataState visible(MetadataState state, Membership membership) {
    String id = membership.getClusterId();
    if (id.isEmpty() || id.equals(state.getClusterId())) {
      return state;
    }
    DetachedCopy copy = membership.getDetached();
    MetadataState.Builder visible = state.toBuilder().setClusterId(id).clearNodes();
    for (Node node : state.getNodesList()) {
      boolean inherited =
          state.getVersion() <= copy.getMetadataVersion()
              || copy.getOriginalNodesList().stream()
                  .anyMatch(original ->
                      original.getId().equals(node.getId())
                          && original.getAdmin().equals(node.getAdmin()));
      visible.addNodes(inherited ? relocated(node, copy) : node);
    }
    return visible.build();
  }

  /** Returns a node with its admin endpoint in the copy. Its other ports are unknown, and so 0. */
  public static Node relocated(Node node, DetachedCopy copy) {
    Endpoint admin =
        copy.getAdminsOrDefault(node.getId(), node.getAdmin().toBuilder().clearPort().build());
    if (admin.equals(node.getAdmin())) {
      return node;
    }
    Endpoint unknown = admin.toBuilder().clearPort().build();
    return node.toBuilder()
        .setAdmin(admin)
        .setClient(unknown)
        .setRaft(unknown)
        .setPeer(unknown)
        .setHttp(unknown)
        .clearPlain()
        .clearSentinel()
        .clearReplica()
        .build();
  }

  /** Once every node has registered, allows nodes to move to the original's addresses. */
  public static void forgetOriginalNodes(DataDirectory directory, MetadataState visible)
      throws IOException {
    DetachedCopy copy = directory.detached();
    if (copy.getOriginalNodesCount() > 0
        && visible.getVersion() > copy.getMetadataVersion()
        && visible.getNodesList().stream().allMatch(node -> node.getPeer().getPort() != 0)) {
      directory.updateMembership(membership ->
          membership.setDetached(
              copy.toBuilder().clearOriginalNodes().setMetadataVersion(visible.getVersion() - 1)));
    }
  }

  /**
   * Returns the change that ends the original's live migration in the copy, if it is in progress.
   * It drops the undo commands, which would disturb the original's cut-over.
   */
  public static Optional<MetadataEntry> abandonment(
      MetadataState state, DetachedCopy copy, long nowMillis) {
    LiveMigration migration = state.getLiveMigration();
    if (!MigrationFence.of(migration).isActive()
        || !migration.getId().equals(copy.getLiveMigrationId())) {
      return Optional.empty();
    }
    return Optional.of(
        MetadataEntry.newBuilder()
            .setPutLiveMigration(
                migration.toBuilder()
                    .setRevision(migration.getRevision() + 1)
                    .setState(
                        MigrationFence.of(migration).left()
                            ? LiveMigration.State.STATE_RESUMED
                            : LiveMigration.State.STATE_ABANDONED)
                    .setEndedMillis(nowMillis)
                    .clearUndoCommands())
            .build());
  }
}
