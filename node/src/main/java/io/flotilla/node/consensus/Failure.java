package io.flotilla.node.consensus;

import io.flotilla.node.consensus.ShardLog.LeaderHint;
import org.jspecify.annotations.Nullable;

/**
 * The reason a request got no reply from the state machine, and whether it may have taken effect.
 * Encodes the contract of docs/internals/replication.md#writes as a type.
 *
 * <p>The session converts it to an error reply. Only {@link Unknown} leaves open whether the
 * command was or will be applied; it must never map to an error that clients retry silently.
 */
public sealed interface Failure {
  /** Whether the command definitely had no effect and never will. */
  default boolean definitelyNotApplied() {
    return !(this instanceof Unknown);
  }

  /**
   * Another node is the leader, or there is none. Maps to {@code MOVED} if the hint names another
   * node, otherwise to {@code CLUSTERDOWN}.
   *
   * @param hint the presumed leader; may be null or name a node that has already rejected the
   *     request, so routing decides
   */
  record NotLeader(@Nullable LeaderHint hint) implements Failure {}

  /**
   * This replica is the leader but cannot serve yet, or could not submit the command to the log in
   * time. Maps to {@code CLUSTERDOWN}.
   */
  record NotReady(String reason) implements Failure {}

  /**
   * A queue limit was reached before the command entered the log; a retry may succeed shortly. Maps
   * to {@code TRYAGAIN overloaded …}.
   */
  record Overloaded(String reason) implements Failure {}

  /** The command will never fit in a log entry. Maps to {@code ERR …}. */
  record TooLarge(String reason) implements Failure {}

  /**
   * The state machine found at apply time that the shard does not own this slot. Maps to {@code
   * MOVED}, based on the latest view.
   */
  record NotOwned(int slot) implements Failure {}

  /**
   * The command was submitted to the log and its outcome was still unknown at the deadline. Maps to
   * {@code TIMEOUT outcome unknown …}.
   */
  record Unknown(String reason) implements Failure {}

  /**
   * No quorum confirmed the read in time, or its read index was not applied in time. Maps to {@code
   * CLUSTERDOWN}.
   */
  record Unconfirmed(String reason) implements Failure {}
}
