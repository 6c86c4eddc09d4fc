package io.flotilla.statemachine.commands.bitmaps;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.OW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

import io.flotilla.statemachine.bytes.PagedBytes;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** BITOP: combines strings bitwise. Shorter strings are padded with zeros. */
final class BitOpCommand {
  static List<CommandSpec> specs() {
    return List.of(
        write(
                "BITOP <AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]",
                BitOpCommand::bitop)
            .summary("Stores a bitwise combination of strings, and returns its length.")
            .since("2.6.0")
            .complexity("O(N) for N bytes in all strings")
            .flags(DENYOOM)
            .keys(KeySpec.at(2, OW, UPDATE), KeySpec.range(3, -1, 1, RO, ACCESS)));
  }

  private BitOpCommand() {}

  private enum Operation {
    AND,
    OR,
    XOR,
    NOT,
    /** The bits of the first source that no other has. */
    DIFF,
    /** The bits of the other sources that the first does not have. */
    DIFF1,
    /** The bits of the first source that another has too. */
    ANDOR,
    /** The bits that exactly one source has. */
    ONE;

    boolean comparesFirstWithOthers() {
      return this == DIFF || this == DIFF1 || this == ANDOR;
    }

    boolean isAvailableAt(int featureLevel) {
      return featureLevel >= FeatureLevel.REDIS_8 || !(comparesFirstWithOthers() || this == ONE);
    }
  }

  private static Reply bitop(WriteContext context, Arguments arguments) {
    Operation operation = operation(arguments, context.featureLevel());
    if (operation == Operation.NOT && arguments.count() != 4) {
      throw new CommandException("ERR BITOP NOT must be called with a single source key.");
    }
    if (operation.comparesFirstWithOthers() && arguments.count() == 4) {
      throw new CommandException(
          "ERR BITOP " + operation + " must be called with at least two source keys.");
    }
    context.propagateIf(arguments, () -> operation.isAvailableAt(FeatureLevel.FIRST));
    List<StringValue> sources = new ArrayList<>();
    int longest = 0;
    long sourceBytes = 0;
    for (int i = 3; i < arguments.count(); i++) {
      context.countLookup(arguments.at(i));
      StringValue value = context.read(arguments.at(i), DataType.STRING);
      sources.add(value == null ? StringValue.of(new byte[0]) : value);
      longest = Math.max(longest, sources.getLast().length());
      sourceBytes += sources.getLast().length();
    }
    byte[] target = arguments.at(2);
    if (longest == 0) {
      context.remove(target);
      return Reply.ZERO;
    }
    context.meter().store(longest);
    long combined =
        switch (operation) {
          case AND -> (long) longest * sources.size();
          case OR, XOR, NOT -> sourceBytes;
          case DIFF, DIFF1, ANDOR, ONE -> 2 * sourceBytes;
        };
    context.meter().work(combined / BitmapCommands.BYTES_PER_STEP);
    StringValue result =
        StringValue.build(longest, true, new Computation(operation, sources, longest));
    context.put(target, result, NotificationClass.STRING, "set");
    return Reply.integer(longest);
  }

  /** Computes the result page by page, which bounds its temporary memory. */
  private static final class Computation implements PagedBytes.PageSource {
    private final Operation operation;
    private final StringValue first;

    /** The further sources, without those that have ended unless the operation is AND. */
    private final List<StringValue> others;

    private final byte[] buffer;

    Computation(Operation operation, List<StringValue> sources, int length) {
      this.operation = operation;
      this.first = sources.getFirst();
      this.others = new ArrayList<>(sources.subList(1, sources.size()));
      this.buffer = new byte[Math.min(length, PagedBytes.MAX_FLAT_BYTES)];
    }

    @Override
    public byte[] page(int offset, int length) {
      if (operation != Operation.AND) {
        others.removeIf(source -> source.length() <= offset);
      }
      byte[] result = new byte[length];
      if (operation.comparesFirstWithOthers()) {
        others.forEach(other -> add(Operation.OR, result, other, offset));
        add(operation, result, first, offset);
      } else if (operation == Operation.ONE) {
        bitsOfExactlyOne(result, offset);
      } else {
        add(operation == Operation.NOT ? operation : Operation.OR, result, first, offset);
        others.forEach(other -> add(operation, result, other, offset));
      }
      return result;
    }

    private void add(Operation step, byte[] result, StringValue source, int offset) {
      combine(step, result, buffer, read(source, offset, result.length));
    }

    private void bitsOfExactlyOne(byte[] result, int offset) {
      add(Operation.OR, result, first, offset);
      byte[] seen = result.clone();
      for (StringValue source : others) {
        int count = read(source, offset, result.length);
        for (int i = 0; i < count; i++) {
          byte bits = buffer[i];
          result[i] = (byte) ((result[i] & ~bits) | (bits & ~seen[i]));
          seen[i] |= bits;
        }
      }
    }

    /** Copies a part of a source to the buffer, and returns how many of its bytes exist. */
    private int read(StringValue source, int offset, int length) {
      int count = Math.clamp(source.length() - offset, 0, length);
      if (count > 0) {
        source.read(offset, buffer, count);
      }
      return count;
    }
  }

  /**
   * For DIFF, DIFF1 and ANDOR, the bytes are the first source, and the result the OR of the others.
   */
  private static void combine(Operation operation, byte[] result, byte[] bytes, int length) {
    switch (operation) {
      case AND, ANDOR -> {
        for (int i = 0; i < length; i++) {
          result[i] &= bytes[i];
        }
        Arrays.fill(result, length, result.length, (byte) 0);
      }
      case OR -> {
        for (int i = 0; i < length; i++) {
          result[i] |= bytes[i];
        }
      }
      case XOR -> {
        for (int i = 0; i < length; i++) {
          result[i] ^= bytes[i];
        }
      }
      case NOT -> {
        for (int i = 0; i < length; i++) {
          result[i] = (byte) ~bytes[i];
        }
      }
      case DIFF -> {
        for (int i = 0; i < length; i++) {
          result[i] = (byte) (bytes[i] & ~result[i]);
        }
        Arrays.fill(result, length, result.length, (byte) 0);
      }
      case DIFF1 -> {
        for (int i = 0; i < length; i++) {
          result[i] = (byte) (result[i] & ~bytes[i]);
        }
      }
      case ONE -> throw new AssertionError("ONE depends on all sources at once");
    }
  }

  private static Operation operation(Arguments arguments, int featureLevel) {
    for (Operation operation : Operation.values()) {
      if (arguments.is(1, operation.name()) && operation.isAvailableAt(featureLevel)) {
        return operation;
      }
    }
    throw arguments.syntaxError();
  }
}
