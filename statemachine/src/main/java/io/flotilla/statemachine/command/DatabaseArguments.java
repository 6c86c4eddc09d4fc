package io.flotilla.statemachine.command;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.reply.Reply;

/** Parses the arguments that name a database. */
public final class DatabaseArguments {
  /** The result for an argument that names no database. */
  public static final int INVALID = -1;

  /** Redis's reply to a number that names no database. */
  public static final Reply.Error OUT_OF_RANGE = new Reply.Error("ERR DB index is out of range");

  private DatabaseArguments() {}

  /** Whether a database has this number. */
  public static boolean exists(long number) {
    return number >= 0 && number < Databases.COUNT;
  }

  /** The database that an argument names, or {@link #INVALID}. */
  public static int parse(byte[] argument) {
    long number = Integers.isStrict(argument) ? Integers.parseStrict(argument) : INVALID;
    return exists(number) ? (int) number : INVALID;
  }

  /**
   * The database that the argument at this index names.
   *
   * @throws CommandException with Redis's error if it names none
   */
  public static int require(Arguments arguments, int index) {
    long number = arguments.integer(index, Integer.MIN_VALUE, Integer.MAX_VALUE);
    if (!exists(number)) {
      throw new CommandException(OUT_OF_RANGE);
    }
    return (int) number;
  }

  /** Whether this is a SELECT. It is a node's command, so a shard's table may not have it. */
  public static boolean isSelect(byte[][] argv) {
    return argv.length == 2 && Ascii.equalsIgnoreCase(argv[0], "SELECT");
  }

  /**
   * The database that MOVE or COPY writes to: the one that it names, or the selected one if it
   * names none or an invalid one. For any other command, the selected one.
   */
  public static int destination(Command command, byte[][] argv, int selected) {
    int named = INVALID;
    if (command.fullName().equals("move")) {
      named = parse(argv[2]);
    } else if (command.fullName().equals("copy")) {
      for (int i = 3; i + 1 < argv.length; i++) {
        if (Ascii.equalsIgnoreCase(argv[i], "DB")) {
          named = parse(argv[++i]);
        }
      }
    }
    return named == INVALID ? selected : named;
  }
}
