package io.flotilla.node.blocking;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.bytes.Integers;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The position of a blocking command's timeout argument. The shard validates the argument, so
 * errors are reported in Redis's order. Here an invalid timeout is treated as infinite, since such
 * a command never blocks.
 */
enum TimeoutPosition {
  /** Seconds, in the last argument. */
  LAST,
  /** Seconds, in the first argument. */
  FIRST,
  /** Milliseconds, after the BLOCK keyword; without BLOCK the command does not block. */
  AFTER_BLOCK;

  /** An infinite timeout. */
  static final long FOREVER = Long.MAX_VALUE;

  /** Whether the command can block. */
  boolean mayBlock(byte[][] argv) {
    return this != AFTER_BLOCK || blockValueIndex(argv) > 0;
  }

  /** Returns the timeout in nanoseconds. */
  long nanos(byte[][] argv) {
    double millis =
        switch (this) {
          case LAST -> seconds(argv[argv.length - 1]);
          case FIRST -> seconds(argv[1]);
          case AFTER_BLOCK -> {
            Long value = integer(argv[blockValueIndex(argv)]);
            yield value == null ? 0 : value;
          }
        };
    return millis > 0 && millis < TimeUnit.DAYS.toMillis(36_500)
        ? (long) (millis * TimeUnit.MILLISECONDS.toNanos(1))
        : FOREVER;
  }

  private static double seconds(byte[] text) {
    return Math.ceil(Doubles.parse(text) * 1000); // a non-number means no timeout
  }

  /** Returns the index of BLOCK's value, or 0 if there is none. */
  private static int blockValueIndex(byte[][] argv) {
    for (int i = 1; i + 1 < argv.length; i++) {
      String arg = Ascii.text(argv[i]);
      if (arg.equalsIgnoreCase("BLOCK")) {
        return i + 1;
      } else if (arg.equalsIgnoreCase("STREAMS")) {
        return 0;
      } else if (arg.equalsIgnoreCase("GROUP")) {
        i += 2;
      } else if (arg.equalsIgnoreCase("COUNT")) {
        i++;
      }
    }
    return 0;
  }

  static @Nullable Long integer(byte[] text) {
    return Integers.isStrict(text) ? Integers.parseStrict(text) : null;
  }
}
