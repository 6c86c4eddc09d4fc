package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.keyspace.UndoRecord;
import io.flotilla.statemachine.reply.Reply;
import java.util.function.Supplier;

/**
 * Returns a plain client's script to its node when it reaches a key that another shard has, or that
 * a transaction has locked. The whole item is undone, and the node runs it again across shards.
 *
 * <p>Confined to the shard loop.
 */
final class ScriptRedirection {
  /**
   * Commands announce their steps before they write. For example, 40 steps of ZREM copy two leaves
   * of 2 KiB and two branches of 8 KiB, 48 of LSET copy 16 KiB, and 2 of a sketch save one block.
   */
  private static final int COPIED_BYTES_PER_STEP = 512;

  private static final String NOT_UNDONE =
      "ERR Script attempted to access a key on another shard after more changes than the free"
          + " memory (-Xmx) can undo. Pass that key in KEYS";

  /** Ends the item. It passes through scripts, even within {@code pcall}. */
  private static final class Redirected extends RuntimeException {
    private static final long serialVersionUID = 1;

    Redirected() {
      super(null, null, false, false);
    }
  }

  private final CommandExecutor executor;
  private ShardState state;
  private boolean active;

  ScriptRedirection(CommandExecutor executor, ShardState state) {
    this.executor = executor;
    this.state = state;
  }

  /** Switches to this state. */
  void rebind(ShardState newState) {
    state = newState;
  }

  /** Whether a script of the current item or read can meet such a key. */
  boolean isPossible() {
    Scope scope = executor.scope();
    return scope.isPlain()
        && state.featureLevel >= FeatureLevel.UNDECLARED_KEYS
        && (scope.mode() == Scope.Mode.PLAIN_SPLIT
            || state.ownership.servedCount() < HashSlot.COUNT
            || !executor.locks().isEmpty());
  }

  /**
   * Runs an item or a read with scripts, and may return {@link Reply.NoReply#NEEDS_COORDINATOR}.
   */
  Reply run(Supplier<Reply> item) {
    UndoRecord record = state.databases().undoRecord();
    record.begin(this::allows);
    active = true;
    try {
      return item.get();
    } catch (Redirected redirected) {
      state.databases().undo();
      executor.observer().undone();
      return Reply.NoReply.NEEDS_COORDINATOR;
    } finally {
      active = false;
      record.drop();
    }
  }

  /** Large values that do not fit a second time limit the work, which bounds their copied parts. */
  private boolean allows(long ownBytes, long sharedBytes) {
    Meter meter = executor.meter();
    long leftBytes = meter.limits().replyBytes() - ownBytes;
    if (sharedBytes <= leftBytes) {
      return true;
    }
    long maxSteps = leftBytes / COPIED_BYTES_PER_STEP;
    meter.onStepsAbove(maxSteps, state.databases().undoRecord()::drop);
    return leftBytes >= 0 && meter.usedSteps() <= maxSteps;
  }

  /** Ends the script, whose call this shard cannot run. Does nothing outside {@link #run}. */
  void redirect() {
    if (active) {
      throw state.databases().undoRecord().isRecording()
          ? new Redirected()
          : new ScriptAborted(NOT_UNDONE);
    }
  }

  /** Ends a script with an error that {@code pcall} cannot catch. */
  static final class ScriptAborted extends RuntimeException {
    private static final long serialVersionUID = 1;

    private ScriptAborted(String message) {
      super(message, null, false, false);
    }
  }
}
