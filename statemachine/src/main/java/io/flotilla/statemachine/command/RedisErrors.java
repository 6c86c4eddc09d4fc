package io.flotilla.statemachine.command;

import io.flotilla.statemachine.reply.Reply;

/** Errors shared by many commands, with Redis's exact texts. */
public final class RedisErrors {
  /** An unknown option or an invalid combination of options. */
  public static final Reply.Error SYNTAX = new Reply.Error("ERR syntax error");

  /** Not a 64-bit integer in the strict format. */
  public static final Reply.Error NOT_AN_INTEGER =
      new Reply.Error("ERR value is not an integer or out of range");

  /** Not a finite or infinite float. */
  public static final Reply.Error NOT_A_FLOAT = new Reply.Error("ERR value is not a valid float");

  /** RENAME or a variant was called on a missing key. */
  public static final Reply.Error NO_SUCH_KEY = new Reply.Error("ERR no such key");

  /** An index outside the value. */
  public static final Reply.Error INDEX_OUT_OF_RANGE = new Reply.Error("ERR index out of range");

  /** An integer that must not be negative. */
  public static final Reply.Error MUST_BE_POSITIVE =
      new Reply.Error("ERR value is out of range, must be positive");

  /** An integer outside its bounds. */
  public static final Reply.Error OUT_OF_RANGE = new Reply.Error("ERR value is out of range");

  /** A string that would exceed {@code proto-max-bulk-len}. */
  public static final Reply.Error STRING_TOO_LONG =
      new Reply.Error("ERR string exceeds maximum allowed size (proto-max-bulk-len)");

  /** A sum that overflows 64 bits. */
  public static final Reply.Error OVERFLOW =
      new Reply.Error("ERR increment or decrement would overflow");

  /** A float sum that is NaN or infinite. */
  public static final Reply.Error NAN_OR_INFINITY =
      new Reply.Error("ERR increment would produce NaN or Infinity");

  private static final String EXEC_ABORT = "EXECABORT Transaction discarded because of: ";

  private RedisErrors() {}

  /** The reply to an EXEC that is rejected as a whole. */
  public static Reply.Error execAbort(Reply.Error reason) {
    return new Reply.Error(EXEC_ABORT + reason.text());
  }

  /** Returns the reason of an {@link #execAbort}, and any other error unchanged. */
  public static Reply.Error withoutExecAbort(Reply.Error error) {
    return error.text().startsWith(EXEC_ABORT)
        ? new Reply.Error(error.text().substring(EXEC_ABORT.length()))
        : error;
  }

  /** The error for a wrong number of arguments, given the command's full name. */
  public static Reply.Error wrongArity(String fullName) {
    return new Reply.Error("ERR wrong number of arguments for '" + fullName + "' command");
  }

  /** The error for an integer outside these bounds. */
  public static Reply.Error notBetween(long min, long max) {
    return new Reply.Error("ERR value is out of range, value must between " + min + " and " + max);
  }

  /** The error for an out-of-range time in a command's expire option. */
  public static Reply.Error invalidExpireTime(String fullName) {
    return new Reply.Error("ERR invalid expire time in '" + fullName + "' command");
  }

  /** The reply of a state machine to a node command that it cannot run. */
  public static Reply.Error notForShard(String fullName) {
    return new Reply.Error("ERR '" + fullName + "' is not a command for a shard");
  }
}
