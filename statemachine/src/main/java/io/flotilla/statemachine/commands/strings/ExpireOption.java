package io.flotilla.statemachine.commands.strings;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.RedisErrors;
import org.jspecify.annotations.Nullable;

/** Expiration option of a string command: a TTL or a Unix time, in seconds or milliseconds. */
enum ExpireOption {
  EX(true, true),
  PX(false, true),
  EXAT(true, false),
  PXAT(false, false);

  /** The options in a syntax line. */
  static final String SYNTAX =
      "EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds";

  private final boolean inSeconds;
  private final boolean fromNow;

  ExpireOption(boolean inSeconds, boolean fromNow) {
    this.inSeconds = inSeconds;
    this.fromNow = fromNow;
  }

  /** Parses the option at the given argument index, or returns null if there is none. */
  static @Nullable ExpireOption at(Arguments arguments, int index) {
    int length = arguments.at(index).length;
    if (length == 2) {
      return arguments.is(index, "EX") ? EX : arguments.is(index, "PX") ? PX : null;
    }
    if (length == 4) {
      return arguments.is(index, "EXAT") ? EXAT : arguments.is(index, "PXAT") ? PXAT : null;
    }
    return null;
  }

  /** Whether the time is absolute. */
  boolean isAbsolute() {
    return !fromNow;
  }

  /**
   * Converts the amount to an expiration time in Unix milliseconds. Fails the command if the amount
   * is zero or negative or overflows 64 bits. An absolute time in the past is allowed.
   */
  long expiresAtMillis(long amount, long nowMillis, String commandName) {
    if (amount <= 0 || (inSeconds && amount > Long.MAX_VALUE / 1000)) {
      throw new CommandException(RedisErrors.invalidExpireTime(commandName));
    }
    long millis = inSeconds ? amount * 1000 : amount;
    if (fromNow) {
      millis += nowMillis;
    }
    if (millis <= 0) {
      throw new CommandException(RedisErrors.invalidExpireTime(commandName));
    }
    return millis;
  }
}
