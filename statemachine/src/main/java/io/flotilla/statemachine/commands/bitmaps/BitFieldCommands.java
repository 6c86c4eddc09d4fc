package io.flotilla.statemachine.commands.bitmaps;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.VARIABLE_FLAGS;

import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.Bits;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * BITFIELD and BITFIELD_RO: get, set and increment integers of 1 to 64 bits at any bit offset.
 *
 * <p>On overflow the result wraps, saturates, or is skipped with a nil reply, depending on the
 * preceding OVERFLOW option. All operations are parsed before the first one runs.
 */
final class BitFieldCommands {
  private static final int OPERATION_STEPS = 16;

  private static final Reply.Error TYPE =
      new Reply.Error(
          "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported"
              + " but i64 is.");

  static List<CommandSpec> specs() {
    return List.of(
        write(
                "BITFIELD key [GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>]"
                    + " <SET encoding offset value | INCRBY encoding offset increment> [GET encoding"
                    + " offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset value | INCRBY"
                    + " encoding offset increment> ...]]",
                BitFieldCommands::bitfield)
            .summary("Gets, sets and increments integer bit fields of any width in a string.")
            .since("3.2.0")
            .complexity("O(1) for each subcommand")
            .flags(DENYOOM)
            .keyFlags(RW, ACCESS, UPDATE, VARIABLE_FLAGS),
        read(
                "BITFIELD_RO key [GET encoding offset [GET encoding offset ...]]",
                BitFieldCommands::bitfieldRo)
            .summary("Gets integer bit fields of any width from a string.")
            .since("6.0.0")
            .complexity("O(1) for each subcommand")
            .flags(FAST));
  }

  private BitFieldCommands() {}

  private enum Kind {
    GET,
    SET,
    INCRBY
  }

  private enum Overflow {
    WRAP,
    SAT,
    FAIL
  }

  /** One subcommand, on a signed or unsigned integer of the given width and bit offset. */
  private record Operation(
      Kind kind, boolean signed, int bits, long offset, long operand, Overflow overflow) {
    long lastBit() {
      return offset + bits - 1;
    }

    long read(StringValue value) {
      return signed ? Bits.signed(value, offset, bits) : Bits.unsigned(value, offset, bits);
    }

    /** Returns the new value, or null if it overflows and must not be written. */
    @org.jspecify.annotations.Nullable
    Long result(long old) {
      BigInteger exact =
          kind == Kind.SET
              ? signed ? BigInteger.valueOf(operand) : unsigned(operand)
              : BigInteger.valueOf(old).add(BigInteger.valueOf(operand));
      BigInteger max = BigInteger.ONE.shiftLeft(signed ? bits - 1 : bits).subtract(BigInteger.ONE);
      BigInteger min = signed ? max.not() : BigInteger.ZERO;
      if (exact.compareTo(min) >= 0 && exact.compareTo(max) <= 0) {
        return exact.longValue();
      }
      return switch (overflow) {
        case FAIL -> null;
        case SAT -> (exact.signum() < 0 ? min : max).longValue();
        case WRAP -> {
          int free = Long.SIZE - bits;
          long low = exact.longValue() << free;
          yield signed ? low >> free : low >>> free;
        }
      };
    }

    /** Redis treats the SET operand of an unsigned field as unsigned, so -1 overflows. */
    private static BigInteger unsigned(long value) {
      BigInteger signed = BigInteger.valueOf(value);
      return value < 0 ? signed.add(BigInteger.ONE.shiftLeft(Long.SIZE)) : signed;
    }
  }

  private static List<Operation> operations(Meter meter, Arguments arguments) {
    List<Operation> operations = new ArrayList<>();
    Overflow overflow = Overflow.WRAP;
    int i = 2;
    while (i < arguments.count()) {
      int remaining = arguments.count() - i - 1;
      Kind kind;
      if (arguments.is(i, "GET") && remaining >= 2) {
        kind = Kind.GET;
      } else if (arguments.is(i, "SET") && remaining >= 3) {
        kind = Kind.SET;
      } else if (arguments.is(i, "INCRBY") && remaining >= 3) {
        kind = Kind.INCRBY;
      } else if (arguments.is(i, "OVERFLOW") && remaining >= 1) {
        overflow = overflow(arguments, i + 1);
        i += 2;
        continue;
      } else {
        throw arguments.syntaxError();
      }
      byte[] type = arguments.at(i + 1);
      boolean signed = type.length > 0 && type[0] == 'i';
      int bits = bits(type, signed);
      long offset = offset(arguments.at(i + 2), bits);
      long operand = kind == Kind.GET ? 0 : arguments.integer(i + 3);
      operations.add(new Operation(kind, signed, bits, offset, operand, overflow));
      i += kind == Kind.GET ? 3 : 4;
    }
    meter.worked((long) OPERATION_STEPS * operations.size());
    return operations;
  }

  private static Overflow overflow(Arguments arguments, int index) {
    for (Overflow overflow : Overflow.values()) {
      if (arguments.is(index, overflow.name())) {
        return overflow;
      }
    }
    throw new CommandException("ERR Invalid OVERFLOW type specified");
  }

  private static int bits(byte[] type, boolean signed) {
    if (type.length > 1 && (signed || type[0] == 'u')) {
      byte[] digits = Arrays.copyOfRange(type, 1, type.length);
      long bits = Integers.isStrict(digits) ? Integers.parseStrict(digits) : 0;
      if (bits >= 1 && bits <= (signed ? 64 : 63)) {
        return (int) bits;
      }
    }
    throw new CommandException(TYPE);
  }

  /** Parses a bit offset. With a # prefix, the number is an index into an array of fields. */
  private static long offset(byte[] text, int bits) {
    boolean indexed = text.length > 0 && text[0] == '#';
    byte[] digits = indexed ? Arrays.copyOfRange(text, 1, text.length) : text;
    if (!Integers.isStrict(digits)) {
      throw new CommandException(BitmapCommands.OFFSET);
    }
    long number = Integers.parseStrict(digits);
    if (indexed && Math.multiplyHigh(number, bits) != (number * bits) >> 63) {
      throw new CommandException(BitmapCommands.OFFSET);
    }
    return BitmapCommands.checked(indexed ? number * bits : number);
  }

  private static Reply bitfield(WriteContext context, Arguments arguments) {
    List<Operation> operations = operations(context.meter(), arguments);
    byte[] key = arguments.at(1);
    long lastBit = -1;
    for (Operation operation : operations) {
      if (operation.kind != Kind.GET) {
        lastBit = Math.max(lastBit, operation.lastBit());
      }
    }
    if (lastBit < 0) {
      return reads(context, key, operations);
    }
    StringValue existing = context.modify(key, DataType.STRING);
    StringValue value = existing == null ? StringValue.changedInPlace(new byte[0]) : existing;
    int length = BitmapCommands.growToBit(context, value, lastBit);
    boolean changed = false;
    List<Reply> replies = new ArrayList<>();
    for (Operation operation : operations) {
      long old = operation.read(value);
      if (operation.kind == Kind.GET) {
        replies.add(Reply.integer(old));
        continue;
      }
      Long result = operation.result(old);
      if (result == null) {
        replies.add(Reply.NIL);
        continue;
      }
      Bits.write(value, operation.offset, operation.bits, result);
      changed |= value.length() > length || old != result;
      replies.add(Reply.integer(operation.kind == Kind.SET ? old : result));
    }
    if (changed) {
      context.changed(key, value, NotificationClass.STRING, "setbit");
    } else {
      context.changedSilently(key, value);
    }
    return Reply.array(replies);
  }

  private static Reply bitfieldRo(ReadContext context, Arguments arguments) {
    List<Operation> operations = operations(context.meter(), arguments);
    for (Operation operation : operations) {
      if (operation.kind != Kind.GET) {
        throw new CommandException("ERR BITFIELD_RO only supports the GET subcommand");
      }
    }
    return reads(context, arguments.at(1), operations);
  }

  private static Reply reads(ReadContext context, byte[] key, List<Operation> operations) {
    context.countLookup(key);
    StringValue existing = context.read(key, DataType.STRING);
    StringValue value = existing == null ? StringValue.of(new byte[0]) : existing;
    return Reply.array(
        operations.stream()
            .map(operation -> (Reply) Reply.integer(operation.read(value)))
            .toList());
  }
}
