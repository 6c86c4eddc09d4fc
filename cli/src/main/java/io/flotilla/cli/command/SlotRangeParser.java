package io.flotilla.cli.command;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.proto.admin.SlotRange;

/** Parses slots and slot ranges from the command line. */
final class SlotRangeParser {
  private static final int SLOTS = 16_384;

  private SlotRangeParser() {}

  static SlotRange range(String text) {
    String[] ends = text.strip().split(" *[-\u2013] *", 2);
    try {
      int first = Integer.parseInt(ends[0]);
      int last = Integer.parseInt(ends[ends.length - 1]);
      if (first >= 0 && first <= last && last < SLOTS) {
        return SlotRange.newBuilder().setFirst(first).setLast(last).build();
      }
    } catch (NumberFormatException e) {
      throw badSlots(text);
    }
    throw badSlots(text);
  }

  private static CliException badSlots(String text) {
    return new CliException(
        ExitCode.USAGE,
        "bad-slots",
        "\""
            + text
            + "\" is not a valid slot or range. Use slots from 0 to 16383, for example 42 or"
            + " 0-5460.");
  }
}
