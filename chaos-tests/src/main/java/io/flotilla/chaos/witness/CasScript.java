package io.flotilla.chaos.witness;

import java.util.List;
import java.util.Optional;

/**
 * The workloads' only script, a compare-and-set on a register, usable with EVAL and as a function.
 */
public final class CasScript {
  /** Value of a register that was never set. */
  private static final String NEVER_SET = "0";

  private static final String BODY =
      "if (redis.call('GET', KEYS[1]) or '0') == ARGV[1] then"
          + " redis.call('SET', KEYS[1], ARGV[2]) return 1 else return 0 end";

  /** The library text for FUNCTION LOAD. */
  public static final String LIBRARY =
      "#!lua name=flotillachaos\n"
          + "redis.register_function('flotillachaos', function(KEYS, ARGV) "
          + BODY
          + " end)\n";

  private static final int ARG_COUNT = 6;

  private CasScript() {}

  /** Builds an FCALL or EVAL command, which returns 1 if it set the value and 0 otherwise. */
  public static String[] compareAndSet(String key, long expected, long value, boolean isFunction) {
    return new String[] {
      isFunction ? "FCALL" : "EVAL",
      isFunction ? "flotillachaos" : BODY,
      "1",
      key,
      Long.toString(expected),
      Long.toString(value)
    };
  }

  /** Returns a command's first key. */
  static String keyOf(List<String> command) {
    return command.get(isCall(command) ? 3 : 1);
  }

  private static boolean isCall(List<String> command) {
    return command.getFirst().equals("EVAL") || command.getFirst().equals("FCALL");
  }

  /**
   * Returns the register's value after this call.
   *
   * @param current the previous value; empty if it was never set
   * @return empty if the call changes nothing
   */
  static Optional<String> run(List<String> command, Optional<String> current) {
    if (command.size() != ARG_COUNT) {
      throw new IllegalArgumentException("not the workloads' script: " + command);
    }
    return current.orElse(NEVER_SET).equals(command.get(4))
        ? Optional.of(command.get(5))
        : Optional.empty();
  }
}
