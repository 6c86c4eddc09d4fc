package io.flotilla.statemachine.commands.strings;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.bytes.LongDouble;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** INCR and its variants: increment or decrement a numeric string, preserving its TTL. */
final class StringIncrCommands {
  private static final Reply.Error DECREMENT_OVERFLOW =
      new Reply.Error("ERR decrement would overflow");

  static List<CommandSpec> specs() {
    return List.of(
        counter("INCR key", "Adds 1 to an integer value.", StringIncrCommands::incr).boundedCost(),
        counter("DECR key", "Subtracts 1 from an integer value.", StringIncrCommands::decr)
            .boundedCost(),
        counter(
                "INCRBY key increment",
                "Adds a number to an integer value.",
                StringIncrCommands::incrby)
            .boundedCost(),
        counter(
                "DECRBY key decrement",
                "Subtracts a number from an integer value.",
                StringIncrCommands::decrby)
            .boundedCost(),
        counter(
                "INCRBYFLOAT key increment",
                "Adds a float to a numeric value.",
                StringIncrCommands::incrbyfloat)
            .since("2.6.0"));
  }

  private static CommandSpec counter(
      String syntax, String summary, io.flotilla.statemachine.command.WriteFunction function) {
    return write(syntax, function)
        .summary(summary)
        .complexity("O(1)")
        .flags(DENYOOM, FAST)
        .keyFlags(RW, ACCESS, UPDATE);
  }

  private StringIncrCommands() {}

  private static Reply incr(WriteContext context, Arguments arguments) {
    return add(context, arguments.at(1), 1);
  }

  private static Reply decr(WriteContext context, Arguments arguments) {
    return add(context, arguments.at(1), -1);
  }

  private static Reply incrby(WriteContext context, Arguments arguments) {
    return add(context, arguments.at(1), arguments.integer(2));
  }

  private static Reply decrby(WriteContext context, Arguments arguments) {
    long decrement = arguments.integer(2);
    if (decrement == Long.MIN_VALUE) {
      throw new CommandException(DECREMENT_OVERFLOW);
    }
    return add(context, arguments.at(1), -decrement);
  }

  private static Reply add(WriteContext context, byte[] key, long increment) {
    StringValue old = context.read(key, DataType.STRING);
    long sum;
    if (old == null) {
      sum = increment;
    } else {
      long before = integer(old);
      sum = before + increment;
      if (((before ^ sum) & (increment ^ sum)) < 0) {
        throw new CommandException(RedisErrors.OVERFLOW);
      }
    }
    context.changed(key, StringValue.of(Integers.format(sum)), NotificationClass.STRING, "incrby");
    return Reply.integer(sum);
  }

  private static Reply incrbyfloat(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    StringValue old = context.read(key, DataType.STRING);
    LongDouble before = old == null ? LongDouble.ZERO : floating(context, digits(old));
    LongDouble sum = before.plus(floating(context, arguments.at(2)));
    if (!sum.isFinite()) {
      throw new CommandException(RedisErrors.NAN_OR_INFINITY);
    }
    byte[] digits = sum.format();
    context.changed(key, StringValue.of(digits), NotificationClass.STRING, "incrbyfloat");
    return Reply.bulk(digits);
  }

  /** Parses a stored integer. */
  static long integer(StringValue string) {
    byte[] digits = digits(string);
    if (!Integers.isStrict(digits)) {
      throw new CommandException(RedisErrors.NOT_AN_INTEGER);
    }
    return Integers.parseStrict(digits);
  }

  /**
   * Returns the string's bytes, or an empty (also invalid) array if it is too long for a number.
   */
  static byte[] digits(StringValue string) {
    return string.length() < LongDouble.MAX_LENGTH ? string.bytes() : string.range(0, 0);
  }

  private static LongDouble floating(WriteContext context, byte[] text) {
    context.meter().worked(LongDouble.steps(text));
    LongDouble parsed = LongDouble.parse(text);
    if (parsed == null) {
      throw new CommandException(RedisErrors.NOT_A_FLOAT);
    }
    return parsed;
  }
}
