package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.shard.CommandTime;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A plain client's request for a shard, as its session submits it to a {@link ForwardingStrand}.
 *
 * <p>Exactly one of {@link #onReply} and {@link #failed} is called, once. All methods are called on
 * the connection's loop.
 */
public interface ForwardedRequest {
  /** How a request may be combined with others in a run. */
  enum Kind {
    /** A read, which is logged if its run contains a write. */
    READ,
    /** A read that must run between entries, such as WATCH. */
    UNLOGGED_READ,
    WRITE,
    /** A command that may block; it is alone in its run. */
    BLOCKING
  }

  Kind kind();

  Call call();

  /** The shard that it belongs to now; null if its slot has no owner. */
  @Nullable GroupId route();

  /** Whether it must go to the {@link RequestCoordinator} now, instead of to {@link #route}. */
  default boolean needsCoordinator() {
    return false;
  }

  /** For each key that it watches, the shard that issued the version. */
  default List<ShardId> watchedShards() {
    return List.of();
  }

  /** Whether it may run in one transaction with its neighbors in a pipeline across shards. */
  default boolean mayJoinGroup() {
    return false;
  }

  /** Whether its client uses client-side caching. */
  default boolean isTracked() {
    return call().cached();
  }

  /** Its reply if it can no longer run, as when a watched key has moved; otherwise null. */
  @Nullable Reply replyWithoutRunning();

  /** Whether its client has closed the connection, or its sending side. */
  boolean hasClientLeft();

  /** The capacity that its connection has for the reply. */
  ReplyCapacity replyCapacity();

  /** Runs the task once the connection has capacity for the reply, or has closed. */
  void whenCapacityAvailable(Runnable task);

  /**
   * Called before a request that does not block is sent. From then on, pushes to its client must
   * follow its reply, because they may be newer.
   */
  void orderPushesAfterReply();

  /** Called before {@link #onReply} if the leader has timed a transaction's commands. */
  default void onCommandTimes(List<CommandTime> times) {}

  /** Called with the state machine's reply, which may be an error. */
  void onReply(
      Reply reply, long executionNanos, List<Denial> denials, ScriptCallReport scriptCalls);

  /** Called if there is no reply. Only {@link Failure.Unknown} means that it may have run. */
  void failed(Failure failure);
}
