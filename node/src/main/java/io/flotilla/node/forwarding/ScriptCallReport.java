package io.flotilla.node.forwarding;

import java.util.List;

/**
 * The commands that a forwarded request's scripts called, for its origin's statistics and MONITOR.
 *
 * @param commands the counts by command; if there are none, the rest is empty too
 * @param caughtErrors the errors that the scripts did not return to their client
 * @param lines the calls in order, if the origin has monitors
 * @param linesLost whether further lines exceeded {@link ScriptCallRecorder#MAX_LINE_BYTES}
 */
public record ScriptCallReport(
    List<CommandCount> commands,
    List<ErrorCount> caughtErrors,
    List<Line> lines,
    boolean linesLost) {
  public static final ScriptCallReport EMPTY =
      new ScriptCallReport(List.of(), List.of(), List.of(), false);

  /** One command's counts, as in INFO commandstats. */
  public record CommandCount(String fullName, long calls, long failed, long rejected) {}

  /** One error code's count, as in INFO errorstats. */
  public record ErrorCount(String code, long count) {}

  /** One call, for MONITOR. */
  public record Line(int database, List<byte[]> arguments) {
    /** Memory overhead of a line, and of each of its arguments. */
    private static final int OVERHEAD_BYTES = 32;

    /** Its approximate size in memory, which exceeds its encoded size. */
    long bytes() {
      long bytes = OVERHEAD_BYTES;
      for (byte[] argument : arguments) {
        bytes += OVERHEAD_BYTES + argument.length;
      }
      return bytes;
    }
  }

  /** Whether no script called a command. */
  public boolean isEmpty() {
    return commands.isEmpty();
  }
}
