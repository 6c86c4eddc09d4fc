package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.reply.Reply;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A request that is part of a larger answer: one shard's share of a command that covers several, or
 * a transaction.
 */
final class PartRequest extends ShardRequest {
  private final ClientRequest whole;
  private final Consumer<Reply> then;
  private final boolean alone;
  private boolean filled;
  private boolean watches;
  private boolean continuesTransaction;

  /**
   * A shard's share of a command.
   *
   * @param slot {@link #NO_SLOT} of a command that was alone in the line when it began
   */
  PartRequest(
      Session session,
      Shard shard,
      int slot,
      Kind kind,
      Command command,
      byte[][] argv,
      ClientRequest whole,
      Consumer<Reply> then) {
    super(session, shard, slot, kind, command, argv);
    this.whole = whole;
    this.then = then;
    this.alone = slot == NO_SLOT;
    if (whole.isOverLimit()) {
      overLimit();
    }
  }

  /** A transaction. */
  PartRequest(
      Session session,
      Shard shard,
      int slot,
      Item.Transaction transaction,
      ClientRequest whole,
      Consumer<Reply> then) {
    super(session, shard, slot, transaction);
    this.whole = whole;
    this.then = then;
    this.alone = false;
    this.watches = !transaction.watched().isEmpty();
  }

  /** Makes it run in the same turn as the part before it. */
  void continueTransaction() {
    continuesTransaction = true;
  }

  @Override
  protected boolean continuesTransaction() {
    return continuesTransaction;
  }

  @Override
  boolean watches() {
    return watches;
  }

  @Override
  @Nullable ClientRequest place() {
    return alone ? null : whole;
  }

  @Override
  void fill(Reply reply) {
    filled = true;
    whole.ran(machineNanos());
    then.accept(reply);
  }

  @Override
  boolean isFilled() {
    return filled;
  }

  @Override
  ClientRequest whole() {
    return whole;
  }
}
