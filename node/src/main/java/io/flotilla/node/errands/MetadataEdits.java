package io.flotilla.node.errands;

import io.flotilla.node.metadata.AmbiguousConflictException;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.metadata.Verdict;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Reads and changes the metadata for a client. Calls block, and throw a {@link CommandException}
 * with what he is told.
 */
public final class MetadataEdits {

  /** What the current state shows about an attempt whose reply was lost. */
  public enum Finding {
    APPLIED,
    NOT_APPLIED,
    UNKNOWN
  }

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
    return commit(entry, patience, state -> Finding.UNKNOWN);
  }

  /**
   * The same for a compare-and-set whose caller can recognize its own change.
   *
   * @param inspect examines the newest state after an {@link AmbiguousConflictException}
   */
  public @Nullable Verdict commit(
      MetadataEntry entry, Patience patience, Function<MetadataState, Finding> inspect) {
    Verdict verdict = propose(entry, patience, inspect);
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

  private Verdict propose(
      MetadataEntry entry, Patience patience, Function<MetadataState, Finding> inspect) {
    try {
      return cluster.change(entry, patience.left());
    } catch (AmbiguousConflictException e) {
      return resolve(e, patience, inspect);
    } catch (MetadataUnavailableException e) {
      throw errorOf(e);
    }
  }

  private Verdict resolve(
      AmbiguousConflictException conflict,
      Patience patience,
      Function<MetadataState, Finding> inspect) {
    MetadataState state;
    try {
      state = newest(patience);
    } catch (CommandException unreadable) {
      throw errorOf(conflict); // CLUSTERDOWN would promise that nothing happened
    }
    return switch (inspect.apply(state)) {
      case APPLIED -> new Verdict.Already(state.getVersion());
      case NOT_APPLIED -> new Verdict.Conflict(state.getVersion(), conflict.why());
      case UNKNOWN -> throw errorOf(conflict);
    };
  }

  /** The client's error for a change without a verdict. */
  public static CommandException errorOf(MetadataUnavailableException e) {
    return new CommandException(
        (e.outcomeUnknown() ? "TIMEOUT outcome unknown: " : "CLUSTERDOWN ") + e.getMessage());
  }

  /** Waits until this node has applied what the verdict was given on. */
  private boolean follows(Verdict verdict, Patience patience) {
    return patience.until(() -> cluster.metadata().getVersion() >= verdict.version());
  }
}
