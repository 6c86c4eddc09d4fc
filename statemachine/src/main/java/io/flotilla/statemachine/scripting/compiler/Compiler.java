package io.flotilla.statemachine.scripting.compiler;

import io.flotilla.statemachine.scripting.values.LuaError;

/** The front door: text in, code out. */
public final class Compiler {
  /** What compiling costs, for each byte of text. */
  public static final int STEPS_A_BYTE = 8;

  /** How much memory the code needs at most, for each byte of text. */
  public static final int BYTES_A_BYTE = 48;

  /** The longest text that is accepted. Compiling takes up to 100 times as much memory. */
  public static final int MAX_TEXT_BYTES = 512 << 10;

  /** The error for a longer text, without an error code. */
  public static final String TEXT_TOO_LONG =
      "script text is longer than the limit of "
          + MAX_TEXT_BYTES
          + " bytes; pass data as arguments";

  private Compiler() {}

  /**
   * Compiles a chunk.
   *
   * @param source its name in errors, such as {@code user_script}
   * @throws LuaError in Lua's words, such as {@code user_script:1: unexpected symbol near '='}
   */
  public static FunctionCode compile(String source, byte[] text) {
    return compile(source, text, new ChunkCost(0));
  }

  /** Compiles a chunk for a single call of a script, which pays for its code. */
  public static FunctionCode compileForCall(String source, byte[] text) {
    return compile(source, text, new ChunkCost((long) BYTES_A_BYTE * text.length));
  }

  private static FunctionCode compile(String source, byte[] text, ChunkCost cost) {
    Tree.Function tree = Parser.parse(new Scanner(source, text));
    return new FunctionWriter(source, cost, tree, null).write();
  }
}
