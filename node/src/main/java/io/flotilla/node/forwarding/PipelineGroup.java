package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.log.BatchItem;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;

/**
 * Selects the pipelined commands that run as one transaction. Runs for different shards cannot
 * overlap, so a pipeline that alternates between shards would take one log round per command. A
 * transaction keeps their order too, and takes three rounds.
 */
final class PipelineGroup {
  /** Up to this many runs are about as fast as a transaction, and take no locks. */
  private static final int MAX_SEPARATE_RUNS = 4;

  /** The rounds of a command that needs a transaction of its own. */
  private static final int TRANSACTION_ROUNDS = 3;

  private PipelineGroup() {}

  /** Returns the first requests if they should run as a group; otherwise an empty list. */
  static List<ForwardedRequest> select(
      Iterator<ForwardedRequest> queued, CrossShardScripts scripts) {
    List<ForwardedRequest> group = new ArrayList<>();
    Call first = null;
    GroupId previous = null;
    int rounds = 0;
    long bytes = 0;
    while (queued.hasNext() && group.size() < ForwardingStrand.MAX_RUN_CALLS) {
      ForwardedRequest next = queued.next();
      GroupId shard = next.mayJoinGroup() ? next.route() : null;
      if (shard == null) {
        break;
      }
      Call call = next.call();
      bytes += call.bytes();
      first = first == null ? call : first;
      if (bytes > ForwardingStrand.MAX_RUN_BYTES || !haveSameAttributes(first, call)) {
        break;
      }
      boolean coordinated = next.needsCoordinator() || scripts.contains(call);
      rounds += coordinated ? TRANSACTION_ROUNDS : shard.equals(previous) ? 0 : 1;
      previous = coordinated ? null : shard;
      group.add(next);
    }
    return rounds > MAX_SEPARATE_RUNS ? group : List.of();
  }

  /** Whether it is a script or a transaction, whose keys are often hot and so worth waiting for. */
  static boolean isAtomicUnit(Call call) {
    return !(call.item() instanceof BatchItem.Single single)
        || CrossShardScripts.isScript(single.argv());
  }

  private static boolean haveSameAttributes(Call one, Call other) {
    return one.scope().equals(other.scope())
        && one.usesKeys() == other.usesKeys()
        && one.cached() == other.cached();
  }
}
