package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.Proposal.Rejection;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import org.jspecify.annotations.Nullable;

/** Maps the log's rejections to request failures. */
final class ProposalFailures {
  private ProposalFailures() {}

  static Failure failure(Rejection reason, @Nullable LeaderHint hint) {
    return switch (reason) {
      case NOT_LEADER -> new Failure.NotLeader(hint);
      case NOT_READY ->
          new Failure.NotReady("the leader has not yet applied an entry of its own term");
      case OVERLOADED -> new Failure.Overloaded("the shard's log queue is full");
      case CLOSED -> new Failure.NotReady("the shard's replica is closing");
    };
  }
}
