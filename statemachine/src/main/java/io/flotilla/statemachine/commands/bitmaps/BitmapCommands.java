package io.flotilla.statemachine.commands.bitmaps;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** The bitmap commands. */
public final class BitmapCommands {
  /** The command group. */
  public static final CommandGroup GROUP =
      CommandGroup.of(
          "bitmap",
          AclCategory.BITMAP,
          List.of(
              SingleBitCommands.specs(),
              BitSearchCommands.specs(),
              BitOpCommand.specs(),
              BitFieldCommands.specs()));

  static final Reply.Error OFFSET =
      new Reply.Error("ERR bit offset is not an integer or out of range");

  /** Bit length of the longest Redis string. */
  private static final long MAX_BITS = 1L << 32;

  /** Bytes counted, searched or combined per step. */
  static final int BYTES_PER_STEP = 32;

  private BitmapCommands() {}

  /** Parses the bit offset at the given argument index. */
  static long offset(Arguments arguments, int index) {
    return checked(arguments.integer(index, OFFSET));
  }

  /** Returns the offset if Redis accepts it; otherwise throws Redis's error. */
  static long checked(long offset) {
    if (offset < 0 || offset >= MAX_BITS) {
      throw new CommandException(OFFSET);
    }
    return offset;
  }

  /** Zero-pads the string to include {@code lastBit}. Returns the previous length. */
  static int growToBit(WriteContext context, StringValue string, long lastBit) {
    int length = string.length();
    long requiredLength = (lastBit >>> 3) + 1;
    if (requiredLength > context.maxStringLength()) {
      throw new CommandException(OFFSET);
    }
    context.reserveString(string, requiredLength);
    context.pad(requiredLength - length);
    string.ensureLength(Math.max(length, (int) requiredLength));
    return length;
  }
}
