package io.flotilla.statemachine.commands.keys;

import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.command.WriteFunction;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/**
 * EXPIRE, TTL and their variants: set and read key expiration.
 *
 * <p>When the log entry is applied, the expiration time is stored as absolute Unix milliseconds.
 * The commands differ only in the unit (seconds or milliseconds) and the base (now or the epoch). A
 * time in the past deletes the key immediately.
 */
final class ExpireCommands {
  private static final Reply.Int NO_KEY = new Reply.Int(-2);
  private static final Reply.Int NO_TTL = new Reply.Int(-1);

  private static final int SECOND = 1000;
  private static final int MILLISECOND = 1;

  static List<CommandSpec> specs() {
    return List.of(
        setter("EXPIRE key seconds", (c, a) -> expire(c, a, SECOND, c.nowMillis(), "expire"))
            .summary("Sets a TTL in seconds on a key.")
            .since("1.0.0"),
        setter(
                "PEXPIRE key milliseconds",
                (c, a) -> expire(c, a, MILLISECOND, c.nowMillis(), "pexpire"))
            .summary("Sets a TTL in milliseconds on a key.")
            .since("2.6.0"),
        setter("EXPIREAT key unix-time-seconds", (c, a) -> expire(c, a, SECOND, 0, "expireat"))
            .summary("Makes a key expire at a Unix time in seconds.")
            .since("1.2.0"),
        setter(
                "PEXPIREAT key unix-time-milliseconds",
                (c, a) -> expire(c, a, MILLISECOND, 0, "pexpireat"))
            .summary("Makes a key expire at a Unix time in milliseconds.")
            .since("2.6.0"),
        write("PERSIST key", ExpireCommands::persist)
            .boundedCost()
            .summary("Clears the TTL of a key.")
            .since("2.2.0")
            .complexity("O(1)")
            .flags(FAST),
        read("TTL key", (c, a) -> ttl(c, a, SECOND, c.nowMillis()))
            .boundedCost()
            .summary("Reports the seconds left until a key expires.")
            .complexity("O(1)")
            .flags(FAST)
            .tips("nondeterministic_output"),
        read("PTTL key", (c, a) -> ttl(c, a, MILLISECOND, c.nowMillis()))
            .boundedCost()
            .summary("Reports the milliseconds left until a key expires.")
            .since("2.6.0")
            .complexity("O(1)")
            .flags(FAST)
            .tips("nondeterministic_output"),
        read("EXPIRETIME key", (c, a) -> ttl(c, a, SECOND, 0))
            .summary("Reports when a key expires, in Unix seconds.")
            .since("7.0.0")
            .complexity("O(1)")
            .flags(FAST),
        read("PEXPIRETIME key", (c, a) -> ttl(c, a, MILLISECOND, 0))
            .summary("Reports when a key expires, in Unix milliseconds.")
            .since("7.0.0")
            .complexity("O(1)")
            .flags(FAST));
  }

  private static CommandSpec setter(String syntax, WriteFunction function) {
    return write(syntax + " [NX | XX | GT | LT]", function)
        .boundedCost()
        .complexity("O(1)")
        .flags(FAST);
  }

  private ExpireCommands() {}

  /** The NX, XX, GT and LT conditions on the old and new expiration times. */
  private record Condition(boolean nx, boolean xx, boolean gt, boolean lt) {
    static Condition of(Arguments arguments) {
      boolean nx = false;
      boolean xx = false;
      boolean gt = false;
      boolean lt = false;
      for (int i = 3; i < arguments.count(); i++) {
        if (arguments.is(i, "NX")) {
          nx = true;
        } else if (arguments.is(i, "XX")) {
          xx = true;
        } else if (arguments.is(i, "GT")) {
          gt = true;
        } else if (arguments.is(i, "LT")) {
          lt = true;
        } else {
          throw new CommandException("ERR Unsupported option " + arguments.text(i));
        }
      }
      if (nx && (xx || gt || lt)) {
        throw new CommandException(
            "ERR NX and XX, GT or LT options at the same time are not compatible");
      }
      if (gt && lt) {
        throw new CommandException("ERR GT and LT options at the same time are not compatible");
      }
      return new Condition(nx, xx, gt, lt);
    }

    /** A key without a TTL is treated as having an infinite one. */
    boolean allows(long old, long expiresAtMillis) {
      boolean hasTtl = old != Expirable.NEVER;
      return !(nx && hasTtl)
          && !(xx && !hasTtl)
          && !(gt && (!hasTtl || expiresAtMillis <= old))
          && !(lt && hasTtl && expiresAtMillis >= old);
    }
  }

  private static Reply expire(
      WriteContext context, Arguments arguments, int unitMillis, long base, String name) {
    Condition condition = Condition.of(arguments);
    long amount = arguments.integer(2);
    boolean fits =
        amount <= Long.MAX_VALUE / unitMillis
            && amount >= Long.MIN_VALUE / unitMillis
            && amount * unitMillis <= Long.MAX_VALUE - base;
    if (!fits) {
      throw new CommandException(RedisErrors.invalidExpireTime(name));
    }
    long expiresAtMillis = amount * unitMillis + base;
    byte[] key = arguments.at(1);
    if (!context.exists(key) || !condition.allows(context.expiresAtMillis(key), expiresAtMillis)) {
      return Reply.ZERO;
    }
    if (expiresAtMillis <= context.nowMillis()) {
      context.remove(key);
    } else {
      context.checkFreeForTtl(key);
      context.expireAt(key, expiresAtMillis);
    }
    return Reply.ONE;
  }

  private static Reply persist(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    return Reply.yesNo(context.expiresAtMillis(key) != Expirable.NEVER && context.persist(key));
  }

  /** Returns the time from {@code from} to the expiration time, rounded to the unit. */
  private static Reply ttl(ReadContext context, Arguments arguments, int unitMillis, long from) {
    byte[] key = arguments.at(1);
    long expiresAtMillis = context.expiresAtMillis(key);
    if (expiresAtMillis == Expirable.NEVER) {
      return context.exists(key) ? NO_TTL : NO_KEY;
    }
    long millis = Math.max(0, expiresAtMillis - from);
    return Reply.integer(unitMillis == MILLISECOND ? millis : (millis + 500) / unitMillis);
  }
}
