package io.flotilla.statemachine.commands.streams;

import io.flotilla.statemachine.command.Arguments;
import org.jspecify.annotations.Nullable;

/** What deleting an entry does about the consumer groups that still refer to it. */
enum ReferencePolicy {
  /** Deletes the entry, which stays in the pending entries lists. The default. */
  KEEPREF,

  /** Deletes the entry and removes it from all pending entries lists. */
  DELREF,

  /** Deletes the entry only if every group has read and acknowledged it. */
  ACKED;

  /** The policy that this argument names, or null. */
  static @Nullable ReferencePolicy at(Arguments arguments, int index) {
    if (arguments.is(index, "KEEPREF")) {
      return KEEPREF;
    }
    if (arguments.is(index, "DELREF")) {
      return DELREF;
    }
    return arguments.is(index, "ACKED") ? ACKED : null;
  }
}
