package io.flotilla.node.proposal;

import java.util.Map;

/**
 * What a node tells others of its shards' replicas: see {@link ReplicaProgress}.
 *
 * @param wantsAnswer whether the receiver is to send its own report back
 */
public record ProgressReport(boolean wantsAnswer, Map<GroupId, Progress> replicas) {
  /**
   * How one replica stands.
   *
   * @param applied the index of the last entry that it has applied
   * @param leads whether it leads, and has applied all that earlier leaders committed
   * @param caughtUp whether it has applied what was acknowledged before it was opened
   * @param wantsHurry whether it is to hear of commits at once
   */
  public record Progress(long applied, boolean leads, boolean caughtUp, boolean wantsHurry) {}
}
