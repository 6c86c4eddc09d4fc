package io.flotilla.statemachine.commands.streams;

import io.flotilla.statemachine.command.Meter;

/** Costs of stream operations, in {@link Meter} steps. */
final class StreamCosts {
  /** Finding an entry by ID, which scans half a block on average. */
  static final int SEEK_STEPS = 64;

  /** Finding a group, a consumer or a pending entry, or parsing an id. */
  static final int LOOKUP_STEPS = 12;

  /** Adding, moving or removing a pending entry. */
  static final int PENDING_STEPS = 40;

  /** Appending an entry, excluding the cost of its arguments. */
  static final int APPEND_STEPS = 32;

  /** Adding or removing a producer's message, which is in three trees. */
  static final int MESSAGE_STEPS = 80;

  private StreamCosts() {}
}
