package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.commands.keys.BulkLoadCommands;
import io.flotilla.statemachine.keyspace.UndoRecord;
import io.flotilla.statemachine.keyspace.UndoSpill;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.snapshot.ChunkQueue;
import io.flotilla.statemachine.snapshot.QueuedUndoSpill;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs scripts and transactions with an {@link UndoRecord}, and undoes those that exceed a limit or
 * that {@link ScriptRedirection} returns to their node. See
 * docs/decisions/0052-undo-stopped-requests.md.
 *
 * <p>Confined to the shard loop.
 */
final class UndoableItems {
  /** Ends an item, which is then undone. It passes through scripts, even within {@code pcall}. */
  static final class Undo extends RuntimeException {
    private static final long serialVersionUID = 1;

    private final transient Reply reply;

    /** The item gets this reply. */
    Undo(Reply reply) {
      super(null, null, false, false);
      this.reply = reply;
    }
  }

  private final CommandExecutor executor;
  private final Supplier<ShardState> state;
  private Supplier<UndoSpill> spills = () -> new QueuedUndoSpill(ChunkQueue.InMemory::new);

  /** Whether a limit stops the running item as a whole. */
  private boolean stopsWhole;

  private boolean isTransaction;

  UndoableItems(CommandExecutor executor, Supplier<ShardState> state) {
    this.executor = executor;
    this.state = state;
  }

  /** Sets the factory of the queues for the records that do not fit in memory. */
  void setQueues(Supplier<ChunkQueue> queues) {
    spills = () -> new QueuedUndoSpill(queues);
  }

  /** Runs a logged command. */
  Reply run(@Nullable Command command, BatchItem.Single single, SlotMoves moves) {
    if (command == null || !command.runsScript()) {
      return executor.call(command, single);
    }
    isTransaction = false;
    return run(
        executor.redirection().isPossible(),
        () -> {
          Reply reply = executor.call(command, single);
          check(reply, /* inTransaction= */ false);
          return reply;
        },
        moves);
  }

  /** Runs a logged transaction. */
  Reply run(BatchItem.Transaction transaction, SlotMoves moves) {
    if (isOneBulkLoad(transaction.commands())) {
      return executor.call(transaction);
    }
    isTransaction = true;
    boolean mayRedirect =
        executor.redirection().isPossible()
            && transaction.commands().stream().anyMatch(this::runsScript);
    return run(mayRedirect, () -> executor.call(transaction), moves);
  }

  /** An import into a numbered database is one command after a SELECT, and needs no record. */
  private static boolean isOneBulkLoad(List<byte[][]> commands) {
    return commands.size() == 2
        && DatabaseArguments.isSelect(commands.getFirst())
        && BulkLoadCommands.find(commands.getLast()) != null;
  }

  private boolean runsScript(byte[][] argv) {
    Command command = executor.find(argv);
    return command != null && command.runsScript();
  }

  private Reply run(boolean mayRedirect, Supplier<Reply> item, SlotMoves moves) {
    ShardState shard = state.get();
    Meter meter = executor.meter();
    UndoRecord record = shard.databases().undoRecord();
    stopsWhole = shard.featureLevel >= FeatureLevel.WHOLE_REQUESTS;
    if (stopsWhole) {
      record.begin(meter.limits().replyBytes(), spills);
      meter.onStore(record::beforeStoring);
    } else if (mayRedirect) {
      record.begin(new UndoLimit(executor, shard));
    } else {
      return item.get();
    }
    int exportedWrites = moves.pendingWrites();
    long loadedBytes = executor.loadedBytes();
    try {
      return mayRedirect ? executor.redirection().run(item) : item.get();
    } catch (Undo undo) {
      shard.databases().undo();
      moves.discardWritesAfter(exportedWrites);
      executor.observer().undone();
      executor.changes().undone();
      if (stopsWhole) {
        executor.undone(loadedBytes);
        shard.blocked.waiters.clearReady();
      }
      return undo.reply;
    } finally {
      stopsWhole = false;
      record.drop();
    }
  }

  boolean stopsWhole() {
    return stopsWhole;
  }

  /** Stops the item with this error of a limit, if it can be undone. */
  void stop(Reply.Error error) {
    if (stopsWhole) {
      throw new Undo(isTransaction ? RedisErrors.execAbort(error) : error);
    }
  }

  /** Stops the item if one of its own commands has failed at a limit. */
  void check(Reply reply, boolean inTransaction) {
    if (stopsWhole && reply instanceof Reply.Error error && executor.isLimit(error)) {
      throw new Undo(inTransaction ? RedisErrors.execAbort(error) : error);
    }
  }
}
