package io.flotilla.statemachine.commands.hashes;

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
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** HINCRBY and HINCRBYFLOAT: increment a numeric hash field. */
final class HashIncrCommands {
  private static final Reply.Error NOT_AN_INTEGER =
      new Reply.Error("ERR hash value is not an integer");
  private static final Reply.Error NOT_A_FLOAT = new Reply.Error("ERR hash value is not a float");
  private static final Reply.Error NOT_FINITE = new Reply.Error("ERR value is NaN or Infinity");

  static List<CommandSpec> specs() {
    return List.of(
        write("HINCRBY key field increment", HashIncrCommands::hincrby)
            .summary("Adds an integer to a hash field; a missing field counts as 0.")
            .since("2.0.0")
            .complexity("O(1)")
            .flags(DENYOOM, FAST)
            .keyFlags(RW, ACCESS, UPDATE),
        write("HINCRBYFLOAT key field increment", HashIncrCommands::hincrbyfloat)
            .summary("Adds a float to a hash field; a missing field counts as 0.")
            .since("2.6.0")
            .complexity("O(1)")
            .flags(DENYOOM, FAST)
            .keyFlags(RW, ACCESS, UPDATE));
  }

  private HashIncrCommands() {}

  private static Reply hincrby(WriteContext context, Arguments arguments) {
    long increment = arguments.integer(3);
    byte[] old = value(context, arguments);
    if (old != null && !Integers.isStrict(old)) {
      throw new CommandException(NOT_AN_INTEGER);
    }
    long before = old == null ? 0 : Integers.parseStrict(old);
    long sum = before + increment;
    if (((before ^ sum) & (increment ^ sum)) < 0) {
      throw new CommandException(RedisErrors.OVERFLOW);
    }
    set(context, arguments, Integers.format(sum), "hincrby");
    return Reply.integer(sum);
  }

  private static Reply hincrbyfloat(WriteContext context, Arguments arguments) {
    LongDouble increment = parse(context, arguments.at(3));
    if (increment == null) {
      throw new CommandException(RedisErrors.NOT_A_FLOAT);
    }
    if (!increment.isFinite()) {
      throw new CommandException(NOT_FINITE);
    }
    byte[] old = value(context, arguments);
    LongDouble before = old == null ? LongDouble.ZERO : parse(context, old);
    if (before == null) {
      throw new CommandException(NOT_A_FLOAT);
    }
    LongDouble sum = before.plus(increment);
    if (!sum.isFinite()) {
      throw new CommandException(RedisErrors.NAN_OR_INFINITY);
    }
    byte[] digits = sum.format();
    set(context, arguments, digits, "hincrbyfloat");
    return Reply.bulk(digits);
  }

  private static byte @Nullable [] value(WriteContext context, Arguments arguments) {
    HashValue hash = context.read(arguments.at(1), DataType.HASH);
    HashCommands.reserveLookups(context, hash, 2);
    byte[] value = hash == null ? null : hash.get(arguments.at(2));
    context.meter().worked(value == null ? 0 : value.length / Meter.BYTES_PER_STEP);
    return value;
  }

  private static @Nullable LongDouble parse(WriteContext context, byte[] text) {
    context.meter().worked(LongDouble.steps(text));
    return LongDouble.parse(text);
  }

  private static void set(WriteContext context, Arguments arguments, byte[] value, String event) {
    byte[] key = arguments.at(1);
    HashValue hash = HashSetCommands.modifyOrCreate(context, key);
    hash.setKeepingTtl(arguments.at(2), value, context.limits());
    context.fieldsChanged(key, hash, event, List.of(arguments.at(2)));
  }
}
