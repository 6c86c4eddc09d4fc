package io.flotilla.statemachine.scripting.compiler;

import io.flotilla.statemachine.scripting.values.LuaError;

/** The front door: text in, code out. */
public final class Compiler {
  /** What compiling costs, for each byte of text. */
  public static final int STEPS_A_BYTE = 8;

  /** How much memory the code needs at most, for each byte of text. */
  public static final int BYTES_A_BYTE = 48;

  /** The longest text that is accepted. */
  public static final int MAX_TEXT_BYTES = 512 << 10;

  /** The most tokens that are accepted. Ordinary code has one in five or six bytes. */
  public static final int MAX_TOKENS = 100_000;

  /** The error for a text that {@link #isTooLong}, without an error code. */
  public static final String TEXT_TOO_LONG =
      "script text is longer than the limit of "
          + MAX_TEXT_BYTES
          + " bytes or "
          + MAX_TOKENS
          + " tokens; pass data as arguments";

  /** What the densest text takes for each token while it is compiled: its tree and its code. */
  private static final int WORKING_BYTES_PER_TOKEN = 140;

  /** A string literal is built in a buffer that doubles, and is then copied. */
  private static final int WORKING_BYTES_PER_BYTE = 4;

  private Compiler() {}

  /** Whether a text passes the limits that bound the memory for compiling it to 16 MB. */
  public static boolean isTooLong(byte[] text) {
    return text.length > MAX_TOKENS && (text.length > MAX_TEXT_BYTES || tokens(text) > MAX_TOKENS);
  }

  /** The most memory that compiling this text takes. */
  public static long workingBytes(byte[] text) {
    return WORKING_BYTES_PER_TOKEN * tokens(text) + (long) WORKING_BYTES_PER_BYTE * text.length;
  }

  /** Counts up to the first malformed token, where compiling ends too. */
  private static long tokens(byte[] text) {
    Scanner scanner = new Scanner("", text);
    long count = 0;
    try {
      for (scanner.advance(); scanner.token != Token.END_OF_TEXT; scanner.advance()) {
        count++;
      }
      return count;
    } catch (LuaError malformed) {
      return count;
    }
  }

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
