package io.flotilla.node.clusterwide;

import io.flotilla.node.metadata.AmbiguousConflictException;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.metadata.ApplyResult;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Reads and changes the metadata for a client. Calls block, and throw a {@link CommandException}
 * that carries the client's error reply.
 */
public final class MetadataEditor {

  /** What the current state shows about an attempt whose reply was lost. */
  public enum AttemptOutcome {
    APPLIED,
    NOT_APPLIED,
    UNKNOWN
  }

  private final ClusterAccess cluster;

  public MetadataEditor(ClusterAccess cluster) {
    this.cluster = cluster;
  }

  /** Returns the metadata, including every change acknowledged on any node. */
  public MetadataState latest(RetryBudget budget) {
    try {
      if (!awaitApplied(cluster.change(MetadataGroup.BARRIER, budget.remaining()), budget)) {
        throw new CommandException("CLUSTERDOWN This node is behind the metadata group");
      }
      return cluster.metadata();
    } catch (MetadataUnavailableException e) {
      throw new CommandException(
          cluster.metadata().getClusterId().isEmpty()
              ? "CLUSTERDOWN " + e.reason()
              : "CLUSTERDOWN The metadata group is not responding; see 'flotilla status'");
    }
  }

  /**
   * Commits a change and waits until this node has applied it. Returns null if a concurrent change
   * won.
   */
  public @Nullable ApplyResult commit(MetadataEntry entry, RetryBudget budget) {
    return commit(entry, budget, state -> AttemptOutcome.UNKNOWN);
  }

  /**
   * Commits a compare-and-set whose caller can recognize its own change.
   *
   * @param inspect examines the latest state after an {@link AmbiguousConflictException}
   */
  public @Nullable ApplyResult commit(
      MetadataEntry entry, RetryBudget budget, Function<MetadataState, AttemptOutcome> inspect) {
    ApplyResult result = propose(entry, budget, inspect);
    if (result instanceof ApplyResult.Invalid invalid) {
      throw CommandException.ofLimit("ERR " + invalid.reason());
    }
    if (result instanceof ApplyResult.Conflict) {
      return null;
    }
    propagateCommit(budget);
    if (!awaitApplied(result, budget)) {
      throw new CommandException("TIMEOUT outcome unknown: this node is behind the metadata group");
    }
    return result;
  }

  /**
   * Proposes a barrier: followers learn of a commit from the next entry, or otherwise a full
   * heartbeat later.
   */
  private void propagateCommit(RetryBudget budget) {
    try {
      ApplyResult unused = cluster.change(MetadataGroup.BARRIER, budget.remaining());
    } catch (MetadataUnavailableException e) {
      // The change is committed, and the next leader will propagate it.
    }
  }

  private ApplyResult propose(
      MetadataEntry entry, RetryBudget budget, Function<MetadataState, AttemptOutcome> inspect) {
    try {
      return cluster.change(entry, budget.remaining());
    } catch (AmbiguousConflictException e) {
      return resolve(e, budget, inspect);
    } catch (MetadataUnavailableException e) {
      throw errorOf(e);
    }
  }

  private ApplyResult resolve(
      AmbiguousConflictException conflict,
      RetryBudget budget,
      Function<MetadataState, AttemptOutcome> inspect) {
    MetadataState state;
    try {
      state = latest(budget);
    } catch (CommandException unreadable) {
      throw errorOf(conflict); // CLUSTERDOWN would promise that nothing happened
    }
    return switch (inspect.apply(state)) {
      case APPLIED -> new ApplyResult.Already(state.getVersion());
      case NOT_APPLIED -> new ApplyResult.Conflict(state.getVersion(), conflict.reason());
      case UNKNOWN -> throw errorOf(conflict);
    };
  }

  /** Builds the client error for a change that has no result. */
  public static CommandException errorOf(MetadataUnavailableException e) {
    return new CommandException(
        (e.outcomeUnknown() ? "TIMEOUT outcome unknown: " : "CLUSTERDOWN ") + e.getMessage());
  }

  /** Waits until this node has applied the metadata version of the result. */
  private boolean awaitApplied(ApplyResult result, RetryBudget budget) {
    return budget.retryUntil(() -> cluster.metadata().getVersion() >= result.version());
  }
}
