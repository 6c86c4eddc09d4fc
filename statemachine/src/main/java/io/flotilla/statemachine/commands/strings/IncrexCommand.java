package io.flotilla.statemachine.commands.strings;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.bytes.LongDouble;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One call of INCREX: increments a number within bounds and sets its TTL, as rate limiters need.
 *
 * <p>The reply is the new value and the increment that was applied. A sum outside the bounds, or
 * outside the range of its type, changes nothing and has an increment of 0, unless SATURATE stores
 * the nearest bound instead. Arguments are validated in Redis's order.
 */
final class IncrexCommand {
  private static final Reply.Error BAD_INTEGER_INCREMENT = notAnInteger("Increment");
  private static final Reply.Error BAD_INTEGER_LBOUND = notAnInteger("LBOUND");
  private static final Reply.Error BAD_INTEGER_UBOUND = notAnInteger("UBOUND");
  private static final Reply.Error BAD_FLOAT_INCREMENT = notAFloat("Increment");
  private static final Reply.Error BAD_FLOAT_LBOUND = notAFloat("LBOUND");
  private static final Reply.Error BAD_FLOAT_UBOUND = notAFloat("UBOUND");
  private static final Reply.Error BOUNDS_REVERSED =
      new Reply.Error("ERR LBOUND can't be greater than UBOUND");

  private static final int NO_INDEX = -1;

  static List<CommandSpec> specs() {
    return List.of(
        write(
                "INCREX key [BYFLOAT float | BYINT integer] [SATURATE] [LBOUND lowerbound]"
                    + " [UBOUND upperbound] ["
                    + ExpireOption.SYNTAX
                    + " | PERSIST] [ENX]",
                (context, arguments) -> new IncrexCommand(context, arguments).run())
            .summary("Adds to a numeric value within bounds, and sets or clears its TTL.")
            .since("8.8.0")
            .level(FeatureLevel.REDIS_8)
            .complexity("O(1)")
            .flags(DENYOOM, FAST)
            .keyFlags(RW, ACCESS, UPDATE));
  }

  private final WriteContext context;
  private final Arguments arguments;
  private final byte[] key;
  private boolean hasIncrement;
  private long integerIncrement = 1;
  private @Nullable LongDouble floatIncrement;
  private boolean saturates;
  private int lowerIndex = NO_INDEX;
  private int upperIndex = NO_INDEX;
  private @Nullable ExpireOption expire;
  private int amountIndex = NO_INDEX;
  private boolean persists;
  private boolean onlyFirstTtl;

  private IncrexCommand(WriteContext context, Arguments arguments) {
    this.context = context;
    this.arguments = arguments;
    this.key = arguments.at(1);
  }

  private Reply run() {
    int index = 2;
    while (index < arguments.count()) {
      index += parseOption(index);
    }
    return floatIncrement == null ? addInteger() : addFloat(floatIncrement);
  }

  /** Parses the option at the given index. Returns the number of arguments consumed. */
  private int parseOption(int index) {
    if (!saturates && arguments.is(index, "SATURATE")) {
      saturates = true;
    } else if (!persists && expire == null && !onlyFirstTtl && arguments.is(index, "PERSIST")) {
      persists = true;
    } else if (!persists && !onlyFirstTtl && arguments.is(index, "ENX")) {
      onlyFirstTtl = true;
    } else if (index + 1 < arguments.count()) {
      parseOptionWithOperand(index);
      return 2;
    } else {
      throw arguments.syntaxError();
    }
    return 1;
  }

  private void parseOptionWithOperand(int index) {
    ExpireOption option = ExpireOption.at(arguments, index);
    if (option != null && expire == null && !persists) {
      expire = option;
      amountIndex = index + 1;
    } else if (!hasIncrement && arguments.is(index, "BYINT")) {
      hasIncrement = true;
      integerIncrement = arguments.integer(index + 1, BAD_INTEGER_INCREMENT);
    } else if (!hasIncrement && arguments.is(index, "BYFLOAT")) {
      hasIncrement = true;
      floatIncrement = floating(arguments.at(index + 1), BAD_FLOAT_INCREMENT);
      if (!floatIncrement.isFinite()) {
        throw new CommandException("ERR BYFLOAT increment cannot be Infinity");
      }
    } else if (lowerIndex == NO_INDEX && arguments.is(index, "LBOUND")) {
      lowerIndex = index + 1;
    } else if (upperIndex == NO_INDEX && arguments.is(index, "UBOUND")) {
      upperIndex = index + 1;
    } else {
      throw arguments.syntaxError();
    }
  }

  private Reply addInteger() {
    long lower =
        lowerIndex == NO_INDEX ? Long.MIN_VALUE : arguments.integer(lowerIndex, BAD_INTEGER_LBOUND);
    long upper =
        upperIndex == NO_INDEX ? Long.MAX_VALUE : arguments.integer(upperIndex, BAD_INTEGER_UBOUND);
    if (lower > upper) {
      throw new CommandException(BOUNDS_REVERSED);
    }
    long expiresAtMillis = parseExpiration();
    StringValue old = context.read(key, DataType.STRING);
    long before = old == null ? 0 : StringIncrCommands.integer(old);
    long sum = before + integerIncrement;
    boolean overflows = ((before ^ sum) & (integerIncrement ^ sum)) < 0;
    if (overflows || sum < lower || sum > upper) {
      if (!saturates) {
        return Reply.array(Reply.integer(before), Reply.ZERO);
      }
      sum = (overflows ? integerIncrement < 0 : sum < lower) ? lower : upper;
    }
    long applied = sum - before;
    if (((sum ^ before) & (sum ^ applied)) < 0) {
      throw new CommandException("ERR applied increment would overflow");
    }
    store(Integers.format(sum), "incrby", expiresAtMillis);
    return Reply.array(Reply.integer(sum), Reply.integer(applied));
  }

  private Reply addFloat(LongDouble increment) {
    LongDouble lower =
        lowerIndex == NO_INDEX
            ? LongDouble.MAX.negated()
            : floating(arguments.at(lowerIndex), BAD_FLOAT_LBOUND);
    LongDouble upper =
        upperIndex == NO_INDEX
            ? LongDouble.MAX
            : floating(arguments.at(upperIndex), BAD_FLOAT_UBOUND);
    if (upper.isLessThan(lower)) {
      throw new CommandException(BOUNDS_REVERSED);
    }
    long expiresAtMillis = parseExpiration();
    StringValue old = context.read(key, DataType.STRING);
    LongDouble before =
        old == null
            ? LongDouble.ZERO
            : floating(StringIncrCommands.digits(old), RedisErrors.NOT_A_FLOAT);
    if (!before.isFinite()) {
      throw new CommandException("ERR value cannot be Infinity");
    }
    LongDouble sum = before.plus(increment);
    if (!sum.isFinite() || sum.isLessThan(lower) || upper.isLessThan(sum)) {
      if (!saturates) {
        return Reply.array(toReply(before.format()), new Reply.Double(0));
      }
      sum = sum.isLessThan(sum.isFinite() ? lower : LongDouble.ZERO) ? lower : upper;
    }
    LongDouble applied = sum.plus(before.negated());
    if (!applied.isFinite()) {
      throw new CommandException("ERR applied increment would be Infinity");
    }
    byte[] digits = sum.format();
    store(digits, "incrbyfloat", expiresAtMillis);
    return Reply.array(toReply(digits), toReply(applied.format()));
  }

  /** Returns the requested expiration time, or {@link Expirable#NEVER} if there is none. */
  private long parseExpiration() {
    if (expire != null) {
      return expire.expiresAtMillis(arguments.integer(amountIndex), context.nowMillis(), "increx");
    }
    if (onlyFirstTtl) {
      throw new CommandException("ERR ENX flag requires an expiration");
    }
    return Expirable.NEVER;
  }

  private void store(byte[] digits, String event, long expiresAtMillis) {
    boolean hasTtl = context.expiresAtMillis(key) != Expirable.NEVER;
    boolean setsTtl = expiresAtMillis != Expirable.NEVER && !(onlyFirstTtl && hasTtl);
    if (setsTtl && expiresAtMillis <= context.nowMillis()) {
      context.remove(key);
      return;
    }
    context.changed(key, StringValue.of(digits), NotificationClass.STRING, event);
    if (setsTtl) {
      context.expireAt(key, expiresAtMillis);
    } else if (persists && hasTtl) {
      context.persist(key);
    }
  }

  /** Charges twice, because the reply formats two numbers. */
  private LongDouble floating(byte[] text, Reply.Error error) {
    context.meter().worked(2 * LongDouble.steps(text));
    LongDouble parsed = LongDouble.parse(text);
    if (parsed == null) {
      throw new CommandException(error);
    }
    return parsed;
  }

  /** The reply keeps all digits, even those that a double cannot hold. */
  private Reply toReply(byte[] digits) {
    context.meter().valueReply(digits.length);
    String text = Ascii.text(digits);
    return Reply.Double.written(Double.parseDouble(text), text);
  }

  private static Reply.Error notAnInteger(String name) {
    return new Reply.Error("ERR " + name + " is not an integer or out of range");
  }

  private static Reply.Error notAFloat(String name) {
    return new Reply.Error("ERR " + name + " is not a valid float");
  }
}
