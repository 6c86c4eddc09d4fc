package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/**
 * The leader's limits for forwarded commands, which are those for its own clients. Never blocks.
 */
public interface Admission {
  /** The error for a command that may grow the data of this shard; null if it may proceed. */
  @Nullable Reply growthRejection(Command command, GroupId shard);

  /**
   * The error for a command that may block; null if it may proceed.
   *
   * @param blockedBytes the memory that the shard's blocked clients already use
   */
  @Nullable Reply blockingRejection(byte[][] argv, long blockedBytes);
}
