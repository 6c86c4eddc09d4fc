package io.flotilla.search.common;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.CommandException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;

/** Reads a command's arguments in order, as Latin-1 text. Errors name the current option. */
public final class ArgumentCursor {
  private final List<byte[]> arguments;
  private String option;
  private int position;

  /** Starts at the first argument of this command or option. */
  public ArgumentCursor(String option, List<byte[]> arguments) {
    this.option = option;
    this.arguments = arguments;
  }

  /** Starts at the first of these arguments. */
  public static ArgumentCursor of(String option, List<String> arguments) {
    return new ArgumentCursor(option, arguments.stream().map(Ascii::bytes).toList());
  }

  /** Whether an argument is left. */
  public boolean hasNext() {
    return position < arguments.size();
  }

  /** Whether this keyword follows after so many other arguments. */
  public boolean isAhead(int distance, String keyword) {
    return position + distance < arguments.size()
        && Ascii.equalsIgnoreCase(arguments.get(position + distance), keyword);
  }

  /** Reads this keyword if it is next. */
  public boolean accept(String keyword) {
    if (!isAhead(0, keyword)) {
      return false;
    }
    option = keyword;
    position++;
    return true;
  }

  /** Reads the name of an option, and returns it in upper case. */
  public String nextOption() {
    option = next().toUpperCase(Locale.ROOT);
    return option;
  }

  /** Reads any argument. */
  public String next() {
    if (!hasNext()) {
      throw invalid("an argument is missing");
    }
    return Ascii.text(arguments.get(position++));
  }

  /** Reads an integer that is at least the minimum. */
  public long nextLong(long min) {
    return parseLong(option, next(), min);
  }

  /** Reads a finite number that is not negative. */
  public double nextDouble() {
    return parseDouble(option, next());
  }

  /** Reads the name of a constant, in any case. */
  public <E extends Enum<E>> E nextEnum(Class<E> type) {
    String name = next();
    for (E constant : type.getEnumConstants()) {
      if (constant.name().equalsIgnoreCase(name)) {
        return constant;
      }
    }
    throw invalid("expected one of " + EnumSet.allOf(type) + ", got " + SearchErrors.quoted(name));
  }

  /** Reads an optional ASC or DESC. */
  public boolean nextIsDescending() {
    return !accept("ASC") && accept("DESC");
  }

  /** Reads a count and that many arguments. */
  public ArgumentCursor nextCounted() {
    long count = nextLong(0);
    if (count > arguments.size() - position) {
      throw invalid("expected " + count + " arguments, got " + (arguments.size() - position));
    }
    int from = position;
    position += (int) count;
    return new ArgumentCursor(option, arguments.subList(from, position));
  }

  /** Reads all remaining arguments. */
  public List<String> rest() {
    List<String> rest = new ArrayList<>();
    while (hasNext()) {
      rest.add(next());
    }
    return rest;
  }

  /** The error for an invalid value of the current option. */
  public CommandException invalid(String reason) {
    return SearchErrors.badArgument(option, reason);
  }

  /** The error for the argument that was read last. */
  public CommandException unknown() {
    return SearchErrors.unknown("argument", Ascii.text(arguments.get(position - 1)));
  }

  /** Parses an option's value as an integer that is at least the minimum. */
  public static long parseLong(String option, String text, long min) {
    byte[] bytes = Ascii.bytes(text);
    if (!Integers.isStrict(bytes) || Integers.parseStrict(bytes) < min) {
      throw SearchErrors.badArgument(
          option, "expected an integer of at least " + min + ", got " + SearchErrors.quoted(text));
    }
    return Integers.parseStrict(bytes);
  }

  /** Parses an option's value as a finite number that is not negative. */
  public static double parseDouble(String option, String text) {
    double value = Doubles.parse(Ascii.bytes(text));
    if (!Double.isFinite(value) || value < 0) {
      throw SearchErrors.badArgument(
          option, "expected a number of at least 0, got " + SearchErrors.quoted(text));
    }
    return value + 0.0;
  }
}
