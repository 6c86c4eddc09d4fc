package io.flotilla.node.session;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/**
 * Checks the node's memory and disk limits before a command that may grow the data is submitted to
 * the log. A rejected command definitely did not run. Thread-safe; costs a few volatile reads.
 */
@FunctionalInterface
public interface WriteAdmission {
  /** Admits every command. */
  WriteAdmission OPEN = (command, shard) -> null;

  /**
   * The error for the client, or null if the command may proceed.
   *
   * @param shard the shard that will run it; null if it has no keys
   */
  @Nullable Reply rejection(Command command, @Nullable GroupId shard);

  /** A request above this size uses a significant part of the heap on its own. */
  long LARGE_BYTES = 16 << 20;

  /** The error for a received request above {@link #LARGE_BYTES}; null if it may proceed. */
  default @Nullable Reply largeRequestRejection() {
    return null;
  }
}
