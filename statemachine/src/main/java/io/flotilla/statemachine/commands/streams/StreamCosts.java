package io.flotilla.statemachine.commands.streams;

import io.flotilla.statemachine.command.Meter;

/** The work of the operations on streams, in the steps of a {@link Meter}. */
final class StreamCosts {
  /** Finding an entry by its id, which is a walk through half a block. */
  static final int SEEK_STEPS = 64;

  /** Finding a group, a consumer or a pending entry, or parsing an id. */
  static final int LOOKUP_STEPS = 12;

  /** Adding, moving or removing a pending entry. */
  static final int PENDING_STEPS = 40;

  /** Appending an entry, beside its arguments. */
  static final int APPEND_STEPS = 32;

  private StreamCosts() {}
}
