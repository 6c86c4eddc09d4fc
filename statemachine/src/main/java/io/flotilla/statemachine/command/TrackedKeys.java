package io.flotilla.statemachine.command;

import io.flotilla.statemachine.bytes.Ascii;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * Finds the keys that a read registers for client-side caching. Redis also tracks those of a read
 * that fails, and finds them by other rules than its key specs if the arguments are malformed.
 */
public final class TrackedKeys {
  private static final int[] NONE = {};
  private static final Pattern LEADING_INTEGER = Pattern.compile("\\s*+([+-]?)0*+([0-9]{1,18})");

  private TrackedKeys() {}

  /** Returns the argument indexes of the keys. */
  public static int[] of(Command command, byte[][] argv) {
    if (command.fullName().equals("xread")) {
      return ofStreams(new Arguments(argv), false);
    }
    int[] indexes = command.keyIndexes(argv);
    if (indexes != null) {
      return indexes;
    }
    KeySpec spec = command.keySpecs().getFirst();
    return spec.begin() instanceof KeySpec.Begin.Index count
            && spec.find() instanceof KeySpec.Find.Number
        ? afterCount(argv, count.argIndex())
        : NONE;
  }

  /** STREAMS must follow known options, whatever their values, and each key needs an ID. */
  static int[] ofStreams(Arguments arguments, boolean knowsClaim) {
    for (int i = 1; i < arguments.count(); i++) {
      if (arguments.is(i, "COUNT")
          || arguments.is(i, "BLOCK")
          || (knowsClaim && arguments.is(i, "CLAIM"))) {
        i++;
      } else if (arguments.is(i, "GROUP")) {
        i += 2;
      } else if (!arguments.is(i, "NOACK")) {
        int rest = arguments.count() - i - 1;
        return arguments.is(i, "STREAMS") && rest % 2 == 0 ? following(i, rest / 2) : NONE;
      }
    }
    return NONE;
  }

  /** Reads the key count like C's {@code atoi}. */
  private static int[] afterCount(byte[][] argv, int index) {
    Matcher number = LEADING_INTEGER.matcher(Ascii.text(argv[index]));
    int count = number.lookingAt() ? (int) Long.parseLong(number.group(1) + number.group(2)) : 0;
    return count < argv.length - index ? following(index, count) : NONE;
  }

  private static int[] following(int index, int count) {
    return IntStream.rangeClosed(index + 1, index + count).toArray();
  }
}
