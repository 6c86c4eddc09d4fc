package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.Failure;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/**
 * The rules that keep a connection's overlapping runs in order (decision 0039). The runs of a chain
 * go to one shard, and either all or none of them are logged.
 *
 * <ul>
 *   <li>A logged run names the last command of its predecessor, and the state machine runs it only
 *       after that command. If that command will never run, neither will the rest of the chain.
 *   <li>A run of reads has no effect, so it is checked afterward. Its replies are discarded if it
 *       may have seen an older state than its predecessor.
 * </ul>
 *
 * <p>Called on the home loop.
 */
final class RunChain {
  /** A read with a larger reply is repeated alone, once its client has capacity for the reply. */
  static final long MAX_READ_REPLY_BYTES = 64 << 10;

  static final Failure NOT_RUN = new Failure.NotReady("an earlier command must run first");

  private static final Reply TOO_LARGE = Meter.replyTooLarge(MAX_READ_REPLY_BYTES);

  private RunChain() {}

  static boolean hasOpenPredecessor(Run run) {
    return run.predecessor != null && !run.predecessor.returned;
  }

  /** Whether the predecessor was given up before it had numbers that the run could name. */
  static boolean followsUnsentRun(Run run) {
    return run.logged && run.predecessor != null && run.predecessor.firstNumber == 0;
  }

  /**
   * The number that the run's next attempt must follow, or 0. A predecessor that has returned is
   * not named, because the leader may have rejected its last command without logging it.
   */
  static long predecessorNumber(Run run) {
    Run before = run.predecessor;
    return before == null || before.returned ? 0 : before.firstNumber + before.calls.size() - 1;
  }

  /** Whether all commands of a run that has ended have their final replies. */
  static boolean allowsSuccessor(Run run) {
    for (int i = 0; i < run.outcomes.size(); i++) {
      Reply reply = run.outcomes.get(i).reply();
      if (reply == Reply.NoReply.NEEDS_COORDINATOR
          || ScriptFollowUp.isNeeded(run, run.calls.get(i), reply)) {
        return false;
      }
    }
    return run.isComplete();
  }

  /** Ends a run whose predecessor allows no successor. */
  static void cancel(Run run, Run predecessor) {
    if (!predecessor.isUnknown() || !run.logged || (!run.ended && !run.mayHaveRun)) {
      discard(run); // Any outcomes are those of reads, or errors that the leader did not log.
    } else if (!run.ended) {
      run.failure = predecessor.failure;
    }
    run.ended = true;
  }

  /** Discards the replies of a run of reads unless they are in order and complete. */
  static void checkReads(Run run, Run predecessor) {
    if (predecessor.index == 0
        || run.index < predecessor.index
        || run.outcomes.stream().anyMatch(outcome -> TOO_LARGE.equals(outcome.reply()))) {
      discard(run);
    }
  }

  private static void discard(Run run) {
    run.outcomes = List.of();
    run.failure = NOT_RUN;
  }
}
