package io.flotilla.statemachine.commands.strings;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.INSERT;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** APPEND, SETRANGE and GETRANGE: read, overwrite or extend part of a string in place. */
final class SubstringCommands {
  private static final Reply.Error OFFSET_OUT_OF_RANGE =
      new Reply.Error("ERR offset is out of range");

  static List<CommandSpec> specs() {
    return List.of(
        write("APPEND key value", SubstringCommands::append)
            .summary("Adds bytes to the end of a string; a missing key counts as empty.")
            .since("2.0.0")
            .complexity("O(1) amortized: a growing string keeps spare capacity")
            .flags(DENYOOM, FAST)
            .keyFlags(RW, INSERT),
        write("SETRANGE key offset value", SubstringCommands::setrange)
            .summary("Writes bytes at an offset in a string, zero-padding it if needed.")
            .since("2.2.0")
            .complexity("O(M) for M bytes written, plus the cost of any zero padding")
            .flags(DENYOOM)
            .keyFlags(RW, UPDATE),
        read("GETRANGE key start end", SubstringCommands::getrange)
            .summary("Reads part of a string; negative offsets count from the end.")
            .since("2.4.0")
            .complexity("O(N) for N bytes returned"),
        read("SUBSTR key start end", SubstringCommands::getrange)
            .summary("Reads part of a string: the old name of GETRANGE.")
            .complexity("O(N) for N bytes returned"));
  }

  private SubstringCommands() {}

  private static Reply append(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    byte[] suffix = arguments.at(2);
    StringValue value = context.modify(key, DataType.STRING);
    if (value == null) {
      value = StringValue.of(suffix);
    } else {
      checkLength(context, (long) value.length() + suffix.length);
      context.reserveString(value, (long) value.length() + suffix.length);
      value.append(suffix);
    }
    context.changed(key, value, NotificationClass.STRING, "append");
    return Reply.integer(value.length());
  }

  private static Reply setrange(WriteContext context, Arguments arguments) {
    long offset = arguments.integer(2);
    if (offset < 0) {
      throw new CommandException(OFFSET_OUT_OF_RANGE);
    }
    byte[] key = arguments.at(1);
    byte[] bytes = arguments.at(3);
    StringValue value = context.modify(key, DataType.STRING);
    if (bytes.length == 0) {
      return value == null ? Reply.ZERO : Reply.integer(value.length());
    }
    checkLength(
        context, offset > context.maxStringLength() ? Long.MAX_VALUE : offset + bytes.length);
    if (value == null) {
      value = StringValue.changedInPlace(new byte[0]);
    }
    context.reserveString(value, offset + bytes.length);
    context.pad(offset - value.length());
    value.write((int) offset, bytes);
    context.changed(key, value, NotificationClass.STRING, "setrange");
    return Reply.integer(value.length());
  }

  private static void checkLength(WriteContext context, long length) {
    if (length > context.maxStringLength()) {
      throw new CommandException(RedisErrors.STRING_TOO_LONG);
    }
  }

  private static Reply getrange(ReadContext context, Arguments arguments) {
    long start = arguments.integer(2);
    long end = arguments.integer(3);
    StringValue value = context.read(arguments.at(1), DataType.STRING);
    if (value == null || (start < 0 && end < 0 && start > end)) {
      return Reply.EMPTY_BULK;
    }
    long length = value.length();
    long from = start < 0 ? Math.max(0, length + start) : start;
    long to = Math.min(length - 1, end < 0 ? Math.max(0, length + end) : end);
    if (from > to) {
      return Reply.EMPTY_BULK;
    }
    Meter meter = context.meter();
    if (to - from + 1 == length) {
      return StringGetCommands.whole(meter, value);
    }
    meter.reply(1, to - from + 1);
    return meter.isReplyNeeded() ? Reply.bulk(value.range((int) from, (int) to + 1)) : Reply.NIL;
  }
}
