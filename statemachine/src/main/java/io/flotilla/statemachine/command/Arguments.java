package io.flotilla.statemachine.command;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.reply.Reply;

/**
 * A command's arguments, with the command name at index 0, and Redis-compatible parsers for them. A
 * parse failure aborts the command with Redis's error, so parse everything before modifying state.
 */
public final class Arguments {
  private final byte[][] argv;

  /** Wraps this array without copying it. */
  public Arguments(byte[][] argv) {
    this.argv = argv;
  }

  /** The number of arguments, the name included. */
  public int count() {
    return argv.length;
  }

  /**
   * The argument at this index; index 0 is the command name as the client sent it. Must not be
   * modified.
   */
  public byte[] at(int index) {
    return argv[index];
  }

  /** The argument at this index as text, one char per byte, for quoting in errors. */
  public String text(int index) {
    return Ascii.text(argv[index]);
  }

  /** All arguments. Must not be modified. */
  public byte[][] all() {
    return argv;
  }

  /**
   * Whether the argument at this index equals this uppercase keyword, ignoring case. False if the
   * index is past the end.
   */
  public boolean is(int index, String upperCaseKeyword) {
    return index < argv.length && Ascii.equalsIgnoreCase(argv[index], upperCaseKeyword);
  }

  /** Parses the 64-bit integer at this index. */
  public long integer(int index) {
    return integer(index, RedisErrors.NOT_AN_INTEGER);
  }

  /** Parses the 64-bit integer at this index, or fails with this error. */
  public long integer(int index, Reply.Error error) {
    byte[] bytes = argv[index];
    if (!Integers.isStrict(bytes)) {
      throw new CommandException(error);
    }
    return Integers.parseStrict(bytes);
  }

  /** Parses the integer at this index within these inclusive bounds, or fails with this error. */
  public long integer(int index, long min, long max, Reply.Error error) {
    long value = integer(index, error);
    if (value < min || value > max) {
      throw new CommandException(error);
    }
    return value;
  }

  /**
   * Parses the integer at this index within these inclusive bounds, or fails with Redis's range
   * error.
   */
  public long integer(int index, long min, long max) {
    long value = integer(index);
    if (value < min || value > max) {
      throw new CommandException(RedisErrors.notBetween(min, max));
    }
    return value;
  }

  /** Parses the float at this index. It may be infinite but never NaN. */
  public double floating(int index) {
    return floating(index, RedisErrors.NOT_A_FLOAT);
  }

  /** Parses the float at this index, or fails with this error. */
  public double floating(int index, Reply.Error error) {
    double value = Doubles.parse(argv[index]);
    if (Double.isNaN(value)) {
      throw new CommandException(error);
    }
    return value;
  }

  /** Returns the exception for {@code ERR syntax error}. */
  public CommandException syntaxError() {
    return new CommandException(RedisErrors.SYNTAX);
  }
}
