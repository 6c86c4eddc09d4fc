package io.flotilla.statemachine.scripting.interpreter;

import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import java.util.function.Supplier;

/** A script's only interface to the outside, for one invocation. */
public interface Host {
  /** Runs a Redis command, with the same checks as for a client's command. */
  Reply call(byte[][] arguments);

  /** Like {@link #call}, for a script that uses the reply only if it is an error. */
  default Reply callForEffect(byte[][] arguments) {
    return call(arguments);
  }

  /**
   * Returns whether the caller's ACL permissions allow a command, as a boolean; an error if it is
   * not a command.
   */
  default Reply checkPermission(byte[][] arguments) {
    return new Reply.Bool(false);
  }

  /** The shard's {@link FeatureLevel}, which determines how numbers become arguments. */
  default int featureLevel() {
    return FeatureLevel.NEWEST;
  }

  /** Called when a library function reports a limit that Redis lacks with this message. */
  default void metLimit(String message) {}

  /** Receives a message of {@code redis.log}, which can be built only during this call. */
  default void log(int level, Supplier<byte[]> message) {}

  /** The PRNG, which yields the same sequence on every replica. */
  DeterministicRandom random();
}
