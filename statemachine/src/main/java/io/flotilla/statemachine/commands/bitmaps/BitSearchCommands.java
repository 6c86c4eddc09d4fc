package io.flotilla.statemachine.commands.bitmaps;

import static io.flotilla.statemachine.command.CommandSpec.read;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.datatypes.Bits;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** BITCOUNT and BITPOS, over a range of bytes or of bits. */
final class BitSearchCommands {
  static List<CommandSpec> specs() {
    return List.of(
        read("BITCOUNT key [start end [BYTE | BIT]]", BitSearchCommands::bitcount)
            .summary("Counts the 1 bits in a string or in a range of it.")
            .since("2.6.0")
            .complexity("O(N)"),
        read("BITPOS key bit [start [end [BYTE | BIT]]]", BitSearchCommands::bitpos)
            .summary("Locates the first 1 or 0 bit in a string or in a range of it.")
            .since("2.8.7")
            .complexity("O(N)"));
  }

  private BitSearchCommands() {}

  /** Bits from {@code from} to {@code to}, exclusive. */
  private record Range(long from, long to) {
    /**
     * Normalizes inclusive bounds as Redis does, for {@code units} units of {@code unitBits} bits.
     */
    static Range of(long start, long end, long units, int unitBits) {
      long first = Math.max(0, start < 0 ? units + start : start);
      long last = Math.min(units - 1, Math.max(0, end < 0 ? units + end : end));
      return first > last ? new Range(0, 0) : new Range(first * unitBits, (last + 1) * unitBits);
    }

    boolean isEmpty() {
      return from == to;
    }
  }

  private static boolean countsBits(Arguments arguments, int index) {
    if (index >= arguments.count() || arguments.is(index, "BYTE")) {
      return false;
    }
    if (arguments.is(index, "BIT")) {
      return true;
    }
    throw arguments.syntaxError();
  }

  private static Reply bitcount(ReadContext context, Arguments arguments) {
    if (context.featureLevel() >= FeatureLevel.REDIS_8 && arguments.count() > 2) {
      if (arguments.count() != 4 && arguments.count() != 5) {
        throw arguments.syntaxError();
      }
      arguments.integer(2);
      arguments.integer(3);
      countsBits(arguments, 4);
    }
    StringValue value = context.read(arguments.at(1), DataType.STRING);
    if (value == null) {
      return Reply.ZERO; // below level 3, whatever the range
    }
    if (arguments.count() == 2) {
      return count(context, value, new Range(0, value.length() * 8L));
    }
    if (arguments.count() != 4 && arguments.count() != 5) {
      throw arguments.syntaxError();
    }
    long start = arguments.integer(2);
    long end = arguments.integer(3);
    if (start < 0 && end < 0 && start > end) {
      return Reply.ZERO;
    }
    return count(context, value, range(value, start, end, countsBits(arguments, 4)));
  }

  private static Reply count(ReadContext context, StringValue value, Range range) {
    chargeScan(context, range.to - range.from);
    return Reply.integer(Bits.count(value, range.from, range.to));
  }

  private static void chargeScan(ReadContext context, long bits) {
    context.meter().worked(bits / Byte.SIZE / BitmapCommands.BYTES_PER_STEP);
  }

  private static Range range(StringValue value, long start, long end, boolean bits) {
    return bits
        ? Range.of(start, end, value.length() * 8L, 1)
        : Range.of(start, end, value.length(), Byte.SIZE);
  }

  private static Reply bitpos(ReadContext context, Arguments arguments) {
    long bit = arguments.integer(2);
    if (bit != 0 && bit != 1) {
      throw new CommandException("ERR The bit argument must be 1 or 0.");
    }
    if (context.featureLevel() >= FeatureLevel.REDIS_8 && arguments.count() > 3) {
      if (arguments.count() > 6) {
        throw arguments.syntaxError();
      }
      arguments.integer(3);
      countsBits(arguments, 5);
      if (arguments.count() > 4) {
        arguments.integer(4);
      }
    }
    StringValue value = context.read(arguments.at(1), DataType.STRING);
    if (value == null) {
      return Reply.integer(bit == 1 ? -1 : 0); // below level 3, whatever the range
    }
    if (arguments.count() > 6) {
      throw arguments.syntaxError();
    }
    boolean endGiven = arguments.count() >= 5;
    long start = arguments.count() >= 4 ? arguments.integer(3) : 0;
    boolean bits = countsBits(arguments, 5);
    long end = endGiven ? arguments.integer(4) : -1;
    Range range = range(value, start, end, bits);
    if (range.isEmpty()) {
      return Reply.integer(-1);
    }
    long found = Bits.find(value, (int) bit, range.from, range.to);
    chargeScan(context, (found < 0 ? range.to : found) - range.from);
    // without an explicit end, the first clear bit is the one just past the string
    return Reply.integer(found < 0 && bit == 0 && !endGiven ? range.to : found);
  }
}
