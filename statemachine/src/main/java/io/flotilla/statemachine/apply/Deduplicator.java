package io.flotilla.statemachine.apply;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.apply.SenderWindow.Outcome;
import io.flotilla.statemachine.apply.Senders.CommandId;
import io.flotilla.statemachine.apply.Senders.Sender;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.ScriptReferences;
import io.flotilla.statemachine.reply.Reply;
import java.util.Collection;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs each forwarded command at most once, and the commands of a run in order. A <i>run</i> is a
 * sequence of one connection's commands with consecutive numbers.
 *
 * <pre>
 *   the sender is not registered                    UNKNOWN_SENDER
 *   the number is below the floor, or has run       the kept reply, or LOST
 *   the number was skipped                          SKIPPED
 *   the previous command of the run is missing      OUT_OF_ORDER; a later copy may run
 *   the previous command was skipped or ended it    SKIPPED, which is final
 *   it needs a script that is not cached            MISSING_SCRIPT, and later copies are SKIPPED
 *   its script is undone                            NEEDS_COORDINATOR, and later copies are SKIPPED
 *   otherwise                                       it runs; SKIPPED if its slot is not served
 * </pre>
 *
 * <p>A sender never puts its floor inside a run, so the previous command's outcome is known. The
 * first command of a run can name a predecessor in another run, which then counts as its previous
 * command.
 *
 * <p>Confined to the shard loop.
 */
final class Deduplicator {
  /** A larger reply ends its run, so that the sender can wait for its client to read it. */
  private static final long MAX_REPLY_BYTES_WITHIN_RUN = 64 << 10;

  /** A run also ends when its replies in one entry exceed this, because the leader holds them. */
  private static final long MAX_RUN_REPLY_BYTES = 256 << 10;

  private final KeptReplies kept = new KeptReplies();
  private ShardState state;

  /** The current run's replies in the entry at {@link #runIndex}. No later entry depends on it. */
  private long runReplyBytes;

  private long runIndex;

  Deduplicator(ShardState state) {
    this.state = state;
  }

  /** Switches to this state. */
  void rebind(ShardState newState) {
    state = newState;
    runReplyBytes = 0;
  }

  KeptReplies keptReplies() {
    return kept;
  }

  /**
   * Applies an item's floor and decides whether it runs.
   *
   * @param unblock ends the wait of an earlier copy, whose sender no longer listens for its outcome
   * @return null if it must run now, followed by {@link #record}; otherwise its reply
   */
  @Nullable Reply replyWithoutRunning(BatchItem.Forwarded item, Consumer<Waiter.Name> unblock) {
    Sender sender = state.senders.find(item.sender());
    if (sender == null) {
      return Reply.NoReply.UNKNOWN_SENDER;
    }
    sender.lastUsedIndex = state.index;
    SenderWindow window = sender.window;
    if (item.floor() > window.floor()) {
      window.raiseFloor(item.floor());
      kept.releaseBelow(sender.id, item.floor());
    }
    if (item.released() != 0) {
      kept.releaseAfterWait(sender.id, item.released());
    }
    long number = item.number();
    Outcome outcome = window.get(number);
    if (outcome == Outcome.SKIPPED) {
      return Reply.NoReply.SKIPPED;
    }
    if (outcome != Outcome.NOT_APPLIED || number < window.floor()) {
      Waiter.Name waiter = state.senders.waiterOf(new CommandId(sender.id, number));
      if (waiter != null) {
        unblock.accept(waiter);
      }
      return kept.find(sender.id, number);
    }
    Outcome previous = item.hasPrevious() ? window.get(item.previousNumber()) : Outcome.RAN;
    if (previous == Outcome.NOT_APPLIED || !window.covers(number)) {
      return Reply.NoReply.OUT_OF_ORDER;
    }
    if (previous != Outcome.RAN) {
      window.set(number, Outcome.SKIPPED);
      return Reply.NoReply.SKIPPED;
    }
    if (state.featureLevel >= FeatureLevel.SHARED_SCRIPTS && lacksScript(item.item())) {
      window.set(number, Outcome.SKIPPED);
      return Reply.NoReply.MISSING_SCRIPT;
    }
    return null;
  }

  private boolean lacksScript(BatchItem item) {
    Collection<String> digests = ScriptReferences.digests(item, ScriptCache.MAX_SCRIPTS);
    return !digests.isEmpty() && !state.scripts.containsAll(digests);
  }

  /**
   * Whether the item's run has ended, so that it cannot run and needs no budget. Deferring it would
   * make the leader hold the run's replies while all other clients take their turns.
   */
  boolean followsEndOfRun(BatchItem item) {
    if (!(item instanceof BatchItem.Forwarded forwarded) || !forwarded.hasPrevious()) {
      return false;
    }
    Sender sender = state.senders.find(forwarded.sender());
    Outcome previous = sender == null ? null : sender.window.get(forwarded.previousNumber());
    return previous == Outcome.ENDED_RUN || previous == Outcome.SKIPPED;
  }

  /**
   * Records the outcome of an item that was allowed to run, and returns the reply for its sender.
   *
   * @param replyBytes the metered size of the reply, which is the same on all replicas
   * @param endsEntry whether it has exhausted the entry's budget, which also ends its run
   * @param waiter the name of its client if it blocked
   */
  Reply record(
      BatchItem.Forwarded item,
      Reply reply,
      long replyBytes,
      boolean endsEntry,
      Waiter.Name waiter) {
    SenderWindow window = requireNonNull(state.senders.find(item.sender())).window;
    if (reply instanceof Reply.Elsewhere) {
      window.set(item.number(), Outcome.SKIPPED);
      return Reply.NoReply.SKIPPED;
    }
    if (reply == Reply.NoReply.NEEDS_COORDINATOR) {
      window.set(item.number(), Outcome.SKIPPED);
      return reply;
    }
    boolean blocked = reply instanceof Reply.Waits;
    boolean continues = item.continuesRun() && runIndex == state.index;
    runReplyBytes = (continues ? runReplyBytes : 0) + replyBytes;
    runIndex = state.index;
    boolean endsRun =
        blocked
            || endsEntry
            || replyBytes > MAX_REPLY_BYTES_WITHIN_RUN
            || runReplyBytes > MAX_RUN_REPLY_BYTES;
    window.set(item.number(), endsRun ? Outcome.ENDED_RUN : Outcome.RAN);
    if (blocked) {
      state.senders.addWaiter(
          waiter, new CommandId(item.sender(), item.number()), item.maxReplyBytes());
    } else {
      kept.keep(item.sender(), item.number(), reply, false);
    }
    return reply;
  }

  /**
   * Records the end of a wait, and returns the effect for the node. A forwarded command always gets
   * a reply, because only its sender knows whether its client still waits.
   */
  BlockedClientEffects.Effect waitEnded(Waiter waiter, BlockedClientEffects.Effect effect) {
    CommandId command = state.senders.removeWaiter(waiter.name());
    if (command == null) {
      return effect;
    }
    Reply reply =
        effect instanceof BlockedClientEffects.Effect.Served served
                && !(served.reply() instanceof Reply.Elsewhere)
            ? served.reply()
            : new Reply.Unblocked(
                waiter.condition().retryArgv(), waiter.condition().timeoutReply());
    kept.keep(command.sender(), command.number(), reply, true);
    return new BlockedClientEffects.Effect.Served(waiter.name(), reply);
  }
}
