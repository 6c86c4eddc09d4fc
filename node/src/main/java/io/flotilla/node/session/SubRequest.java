package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.shard.CommandTime;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A request that produces part of a larger reply: one shard's part of a multi-shard command, or a
 * transaction.
 */
final class SubRequest extends ShardRequest {
  private final ClientRequest clientRequest;
  private final Consumer<Reply> callback;
  private final boolean alone;
  private boolean continuesTransaction;

  /**
   * Creates one shard's part of a command.
   *
   * @param slot {@link #NO_SLOT} for a command that was alone in the reply queue when it started
   */
  SubRequest(
      Session session,
      Shard shard,
      int slot,
      Kind kind,
      Command command,
      byte[][] argv,
      ClientRequest clientRequest,
      Consumer<Reply> callback) {
    super(session, shard, slot, kind, command, argv);
    this.clientRequest = clientRequest;
    this.callback = callback;
    this.alone = slot == NO_SLOT;
    clientRequest.outliveConnection();
    if (clientRequest.isOverLimit()) {
      overLimit();
    }
  }

  /** Creates the request for a transaction. */
  SubRequest(
      Session session,
      Shard shard,
      int slot,
      BatchItem.Transaction transaction,
      ClientRequest clientRequest,
      BiConsumer<Reply, List<CommandTime>> callback) {
    super(session, shard, slot, transaction);
    this.clientRequest = clientRequest;
    this.callback = reply -> callback.accept(reply, commandTimes());
    this.alone = false;
    clientRequest.outliveConnection();
  }

  /** Makes it run in the same read pass as the previous part. */
  void continueTransaction() {
    continuesTransaction = true;
  }

  @Override
  protected boolean continuesTransaction() {
    return continuesTransaction;
  }

  @Override
  @Nullable ClientRequest queueEntry() {
    return alone ? null : clientRequest;
  }

  @Override
  void complete(Reply reply) {
    clientRequest.addExecutionTime(executionTimeNanos());
    callback.accept(reply);
  }

  @Override
  ClientRequest clientRequest() {
    return clientRequest;
  }
}
