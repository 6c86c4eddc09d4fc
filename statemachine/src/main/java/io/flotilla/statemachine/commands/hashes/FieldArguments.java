package io.flotilla.statemachine.commands.hashes;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.util.AbstractList;
import java.util.Arrays;
import java.util.List;

/**
 * Parses {@code FIELDS numfields field [field ...]}. Redis has two parsers with different errors:
 * one for the end of a command, and one for commands whose options may also follow the fields.
 */
final class FieldArguments {
  /** The syntax, for command specs. */
  static final String SYNTAX = " FIELDS numfields field [field ...]";

  static final Reply.Error MISSING = new Reply.Error("ERR missing FIELDS argument");
  static final Reply.Error REPEATED =
      new Reply.Error("ERR FIELDS keyword specified multiple times");

  private static final Reply.Error MISPLACED =
      new Reply.Error("ERR Mandatory argument FIELDS is missing or not at the right position");
  private static final Reply.Error NOT_POSITIVE =
      new Reply.Error("ERR Number of fields must be a positive integer");
  private static final Reply.Error COUNT_MISMATCH =
      new Reply.Error("ERR The `numfields` parameter must match the number of arguments");
  private static final Reply.Error TOO_FEW = new Reply.Error("ERR wrong number of arguments");

  private FieldArguments() {}

  /** Returns the fields of a command that has only them after its key. */
  static List<byte[]> afterKey(Arguments arguments) {
    return toEnd(arguments, 2, NOT_POSITIVE);
  }

  /** Returns the fields that follow FIELDS at this index and end the command. */
  static List<byte[]> toEnd(Arguments arguments, int index, Reply.Error notPositive) {
    if (!arguments.is(index, "FIELDS")) {
      throw new CommandException(MISPLACED);
    }
    if (index + 1 >= arguments.count()) {
      throw new CommandException(COUNT_MISMATCH);
    }
    long number = arguments.integer(index + 1, 1, Long.MAX_VALUE, notPositive);
    if (number != arguments.count() - index - 2) {
      throw new CommandException(COUNT_MISMATCH);
    }
    return Arrays.asList(arguments.all()).subList(index + 2, arguments.count());
  }

  /**
   * Returns the arguments that the number at this index counts. Options may follow them.
   *
   * @param width the arguments per field: 2 if each has a value
   */
  static List<byte[]> counted(Arguments arguments, int index, int width, Reply.Error notPositive) {
    long end = index + 1 + width * arguments.integer(index, 1, Integer.MAX_VALUE, notPositive);
    if (end > arguments.count()) {
      throw new CommandException(TOO_FEW);
    }
    return Arrays.asList(arguments.all()).subList(index + 1, (int) end);
  }

  /** Returns a view of the fields in a list of alternating fields and values. */
  static List<byte[]> fieldsOf(List<byte[]> pairs) {
    return new AbstractList<>() {
      @Override
      public byte[] get(int index) {
        return pairs.get(2 * index);
      }

      @Override
      public int size() {
        return pairs.size() / 2;
      }
    };
  }

  /** Returns the exception for an argument that is neither an option nor a field. */
  static CommandException unknown(Arguments arguments, int index) {
    String text = arguments.text(index);
    int nul = text.indexOf('\0'); // Redis prints the argument as a C string
    return new CommandException(
        "ERR unknown argument: " + (nul < 0 ? text : text.substring(0, nul)));
  }
}
