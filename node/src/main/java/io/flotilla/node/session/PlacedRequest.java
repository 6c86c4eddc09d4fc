package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.statemachine.reply.Reply;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** A command of one shard, whose reply is the client's. */
final class PlacedRequest extends ShardRequest {
  private final ClientRequest request;
  private final @Nullable UnaryOperator<Reply> told;

  /**
   * A request for the shard.
   *
   * @param told makes what the client is told of the shard's reply; null: the very reply
   */
  PlacedRequest(
      Session session,
      Shard shard,
      Kind kind,
      ClientRequest request,
      @Nullable UnaryOperator<Reply> told) {
    super(session, shard, request.slot(), kind, request.entry().command(), request.arguments());
    this.request = request;
    this.told = told;
    if (request.isOverLimit()) {
      overLimit();
    }
  }

  /** Replies leave behind the whole run of completions: {@link Session#settled}. */
  @Override
  void fill(Reply reply) {
    request.ran(machineNanos());
    request.put(told == null ? reply : told.apply(reply));
  }

  @Override
  ClientRequest place() {
    return request;
  }

  @Override
  boolean isFilled() {
    return request.reply() != null;
  }

  @Override
  ClientRequest whole() {
    return request;
  }
}
