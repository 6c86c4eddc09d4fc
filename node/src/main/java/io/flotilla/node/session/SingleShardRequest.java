package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.statemachine.reply.Reply;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** A request to a single shard, whose reply goes to the client. */
final class SingleShardRequest extends ShardRequest {
  private final ClientRequest request;
  private final @Nullable UnaryOperator<Reply> replyMapper;

  /**
   * Creates the request.
   *
   * @param replyMapper maps the shard's reply to the client's; null to pass it unchanged
   */
  SingleShardRequest(
      Session session,
      Shard shard,
      Kind kind,
      ClientRequest request,
      @Nullable UnaryOperator<Reply> replyMapper) {
    super(session, shard, request.slot(), kind, request.entry().command(), request.arguments());
    this.request = request;
    this.replyMapper = replyMapper;
    if (request.isOverLimit()) {
      overLimit();
    }
  }

  /**
   * Replies are written after the whole run of completions; see {@link
   * Session#onRequestsCompleted}.
   */
  @Override
  void complete(Reply reply) {
    request.addExecutionTime(executionTimeNanos());
    request.setReply(replyMapper == null ? reply : replyMapper.apply(reply));
  }

  @Override
  ClientRequest queueEntry() {
    return request;
  }

  @Override
  ClientRequest clientRequest() {
    return request;
  }
}
