package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;

/** Parses command lines for tests. */
final class Lines {
  private Lines() {}

  /** Splits a line into arguments at single spaces. */
  static byte[][] argv(String line) {
    String[] tokens = line.split(" ", -1);
    byte[][] argv = new byte[tokens.length][];
    for (int i = 0; i < tokens.length; i++) {
      argv[i] = Ascii.bytes(tokens[i]);
    }
    return argv;
  }
}
