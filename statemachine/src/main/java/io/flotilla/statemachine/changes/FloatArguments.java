package io.flotilla.statemachine.changes;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.Command;

/** Rewrites the scores and coordinates of a command in the form that every server accepts. */
final class FloatArguments {
  private FloatArguments() {}

  /** Takes a ZADD, ZINCRBY or GEOADD that has succeeded: a key, options, and then members. */
  static byte[][] inDecimal(Command command, byte[][] argv) {
    int floatsPerMember = command.fullName().equals("geoadd") ? 2 : 1;
    int first = 2;
    while (Double.isNaN(Doubles.parse(argv[first]))) {
      first++;
    }
    byte[][] rewritten = argv.clone();
    for (int i = first; i < argv.length; i++) {
      if ((i - first) % (floatsPerMember + 1) < floatsPerMember && !Integers.isStrict(argv[i])) {
        rewritten[i] = Ascii.bytes(Doubles.format(Doubles.parse(argv[i])));
      }
    }
    return rewritten;
  }
}
