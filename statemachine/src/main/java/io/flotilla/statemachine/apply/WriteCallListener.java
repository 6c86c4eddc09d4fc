package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.reply.Reply;

/**
 * Listener notified right after each command that may have changed keys, with enough information to
 * replay it elsewhere on the same keys with the same result. Commands that failed before changing
 * anything are not reported.
 */
@FunctionalInterface
interface WriteCallListener {
  /** No-op listener. */
  WriteCallListener NONE = (replicatedTimeMillis, randomSeed, argv, reply, grownBytes) -> {};

  /**
   * Called after a write command has run.
   *
   * @param replicatedTimeMillis the replicated clock when it ran
   * @param randomSeed the PRNG seed that reproduces its random choices
   * @param argv its arguments; must not be modified
   * @param grownBytes how much it has added to the size of the data; negative if that has shrunk
   */
  void called(
      long replicatedTimeMillis, long randomSeed, byte[][] argv, Reply reply, long grownBytes);
}
