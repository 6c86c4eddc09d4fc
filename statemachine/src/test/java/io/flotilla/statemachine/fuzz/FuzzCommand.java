package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.Arrays;
import java.util.Locale;

/** An immutable command line: a command name and its arguments. */
final class FuzzCommand {
  private final byte[][] argv;

  FuzzCommand(byte[][] argv) {
    this.argv = argv;
  }

  static FuzzCommand of(String... args) {
    return new FuzzCommand(Arrays.stream(args).map(Ascii::bytes).toArray(byte[][]::new));
  }

  /** The arguments, starting with the command name. Must not be modified. */
  byte[][] argv() {
    return argv;
  }

  int size() {
    return argv.length;
  }

  /** The name in upper case. */
  String name() {
    return upperArg(0);
  }

  /** An argument in upper case; "" if the index is out of range. */
  String upperArg(int index) {
    return index < argv.length ? Ascii.text(argv[index]).toUpperCase(Locale.ROOT) : "";
  }

  /** An argument as text, one char per byte. */
  String text(int index) {
    return Ascii.text(argv[index]);
  }

  /** Returns a copy without the arguments from {@code from} to {@code to}, exclusive. */
  FuzzCommand without(int from, int to) {
    byte[][] fewer = new byte[argv.length - (to - from)][];
    System.arraycopy(argv, 0, fewer, 0, from);
    System.arraycopy(argv, to, fewer, from, argv.length - to);
    return new FuzzCommand(fewer);
  }

  /** Returns a copy with one argument inserted. */
  FuzzCommand inserted(int index, byte[] argument) {
    byte[][] more = new byte[argv.length + 1][];
    System.arraycopy(argv, 0, more, 0, index);
    more[index] = argument;
    System.arraycopy(argv, index, more, index + 1, argv.length - index);
    return new FuzzCommand(more);
  }

  /** Returns a copy with one argument replaced. */
  FuzzCommand replaced(int index, byte[] argument) {
    byte[][] other = argv.clone();
    other[index] = argument;
    return new FuzzCommand(other);
  }

  /** Returns a copy with every occurrence of an argument replaced. */
  FuzzCommand replaced(String argument, String other) {
    return of(
        Arrays.stream(argv)
            .map(Ascii::text)
            .map(each -> each.equals(argument) ? other : each)
            .toArray(String[]::new));
  }

  /** Formats the command as in a transcript. */
  String formatted() {
    StringBuilder text = new StringBuilder();
    for (byte[] argument : argv) {
      text.append(text.isEmpty() ? "" : " ").append(formatted(argument));
    }
    return text.toString();
  }

  private static String formatted(byte[] argument) {
    boolean plain = argument.length > 0 && argument.length < 48;
    for (byte b : argument) {
      plain &= b > ' ' && b < 127 && b != '"' && b != '\\';
    }
    return plain ? Ascii.text(argument) : Notation.quoted(argument);
  }

  @Override
  public String toString() {
    String formatted = formatted();
    return formatted.length() > 300 ? formatted.substring(0, 300) + "…" : formatted;
  }
}
