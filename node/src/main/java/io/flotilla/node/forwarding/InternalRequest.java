package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A keyless command that a node sends to one shard on its own behalf, through a strand of its own.
 *
 * @param callback receives the reply, which is an error after any failure
 */
record InternalRequest(GroupId route, Kind kind, Call call, Consumer<Reply> callback)
    implements ForwardedRequest, ConnectionListener {
  static final Reply NO_REPLY =
      Reply.error("TIMEOUT outcome unknown: a shard has not replied; see 'flotilla status'");

  @Override
  public @Nullable Reply replyWithoutRunning() {
    return null;
  }

  @Override
  public boolean hasClientLeft() {
    return false;
  }

  @Override
  public ReplyCapacity replyCapacity() {
    return ReplyCapacity.ANY;
  }

  @Override
  public void whenCapacityAvailable(Runnable task) {
    task.run();
  }

  @Override
  public void orderPushesAfterReply() {}

  @Override
  public void onReply(
      Reply reply, long executionNanos, List<Denial> denials, ScriptCallReport scriptCalls) {
    callback.accept(reply);
  }

  @Override
  public void failed(Failure failure) {
    callback.accept(NO_REPLY);
  }

  @Override
  public void onRequestsCompleted() {}

  @Override
  public void onBackpressureReleased() {}

  @Override
  public boolean readsSocket() {
    return false;
  }
}
