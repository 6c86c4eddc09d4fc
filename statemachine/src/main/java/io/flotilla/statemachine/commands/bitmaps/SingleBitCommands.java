package io.flotilla.statemachine.commands.bitmaps;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.Bits;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** SETBIT and GETBIT. */
final class SingleBitCommands {
  private static final Reply.Error INVALID_BIT =
      new Reply.Error("ERR bit is not an integer or out of range");

  static List<CommandSpec> specs() {
    return List.of(
        write("SETBIT key offset value", SingleBitCommands::setbit)
            .summary("Writes one bit, zero-padding the string if needed, and returns the old bit.")
            .since("2.2.0")
            .complexity("O(1), plus the cost of any zero padding")
            .flags(DENYOOM)
            .keyFlags(RW, ACCESS, UPDATE),
        read("GETBIT key offset", SingleBitCommands::getbit)
            .summary("Reads one bit; bits past the end are 0.")
            .since("2.2.0")
            .complexity("O(1)")
            .flags(FAST));
  }

  private SingleBitCommands() {}

  private static Reply setbit(WriteContext context, Arguments arguments) {
    long offset = BitmapCommands.offset(arguments, 2);
    int bit = (int) arguments.integer(3, 0, 1, INVALID_BIT);
    byte[] key = arguments.at(1);
    StringValue value = context.modify(key, DataType.STRING);
    StringValue string = value == null ? StringValue.changedInPlace(new byte[0]) : value;
    int before = Bits.get(string, offset);
    int length = BitmapCommands.growToBit(context, string, offset);
    if (string.length() > length || before != bit) {
      Bits.write(string, offset, 1, bit);
      context.changed(key, string, NotificationClass.STRING, "setbit");
    } else {
      context.changedSilently(key, string);
    }
    return Reply.integer(before);
  }

  private static Reply getbit(ReadContext context, Arguments arguments) {
    long offset = BitmapCommands.offset(arguments, 2);
    StringValue value = context.read(arguments.at(1), DataType.STRING);
    return value == null ? Reply.ZERO : Reply.integer(Bits.get(value, offset));
  }
}
