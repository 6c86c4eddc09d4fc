package io.flotilla.node.errands;

import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.metadata.Verdict;
import org.jspecify.annotations.Nullable;

/**
 * Reads and changes the metadata for a client. Calls block, and throw a {@link CommandException}
 * with what he is told.
 */
public final class MetadataEdits {

  private final ClusterReach cluster;

  public MetadataEdits(ClusterReach cluster) {
    this.cluster = cluster;
  }

  /** The metadata with every change that was acknowledged anywhere. */
  public MetadataState newest(Patience patience) {
    try {
      if (!follows(cluster.change(MetadataGroup.BARRIER, patience.left()), patience)) {
        throw new CommandException("CLUSTERDOWN This node is behind the metadata group");
      }
      return cluster.metadata();
    } catch (MetadataUnavailableException e) {
      throw new CommandException(
          cluster.metadata().getClusterId().isEmpty()
              ? "CLUSTERDOWN " + e.why()
              : "CLUSTERDOWN The metadata group does not answer");
    }
  }

  /** Makes a change, and waits until this node has it; null if somebody else was first. */
  public @Nullable Verdict commit(MetadataEntry entry, Patience patience) {
    Verdict verdict = propose(entry, patience);
    if (verdict instanceof Verdict.Invalid invalid) {
      throw new CommandException("ERR " + invalid.why());
    }
    if (verdict instanceof Verdict.Conflict) {
      return null;
    }
    spread(patience);
    if (!follows(verdict, patience)) {
      throw new CommandException("TIMEOUT outcome unknown: this node is behind the metadata group");
    }
    return verdict;
  }

  /**
   * Followers hear that an entry is committed with the next one, or else a whole heartbeat later.
   */
  private void spread(Patience patience) {
    try {
      Verdict unused = cluster.change(MetadataGroup.BARRIER, patience.left());
    } catch (MetadataUnavailableException e) {
      // The change stands, and the next leader tells of it.
    }
  }

  private Verdict propose(MetadataEntry entry, Patience patience) {
    try {
      return cluster.change(entry, patience.left());
    } catch (MetadataUnavailableException e) {
      throw new CommandException(
          (e.outcomeUnknown() ? "TIMEOUT outcome unknown: " : "CLUSTERDOWN ") + e.getMessage());
    }
  }

  /** Waits until this node has applied what the verdict was given on. */
  private boolean follows(Verdict verdict, Patience patience) {
    return patience.until(() -> cluster.metadata().getVersion() >= verdict.version());
  }
}
