package io.flotilla.statemachine.scripting.compiler;

import io.flotilla.statemachine.scripting.values.LuaError;

/** Compiler entry point: compiles source text to bytecode. */
public final class Compiler {
  /** Steps charged per byte of source. */
  public static final int STEPS_PER_SOURCE_BYTE = 8;

  /** Upper bound on the memory of the compiled code, per byte of source. */
  public static final int CODE_BYTES_PER_SOURCE_BYTE = 48;

  /** The maximum source length. */
  public static final int MAX_TEXT_BYTES = 512 << 10;

  /** The maximum number of tokens. Typical code has one per five or six bytes. */
  public static final int MAX_TOKENS = 100_000;

  /** The error message, without an error code, for source that {@link #isTooLong}. */
  public static final String TEXT_TOO_LONG =
      "script text is longer than the limit of "
          + MAX_TEXT_BYTES
          + " bytes or "
          + MAX_TOKENS
          + " tokens; pass data as arguments";

  /** Worst-case memory per token during compilation, for the syntax tree and the bytecode. */
  private static final int WORKING_BYTES_PER_TOKEN = 140;

  /** A string literal is built in a buffer that doubles, and is then copied. */
  private static final int WORKING_BYTES_PER_BYTE = 4;

  private Compiler() {}

  /** Whether the source exceeds the limits that keep compilation within 16 MB of memory. */
  public static boolean isTooLong(byte[] text) {
    return text.length > MAX_TOKENS
        && (text.length > MAX_TEXT_BYTES || countTokens(text) > MAX_TOKENS);
  }

  /** Upper bound on the memory needed to compile this source. */
  public static long workingBytes(byte[] text) {
    return WORKING_BYTES_PER_TOKEN * countTokens(text)
        + (long) WORKING_BYTES_PER_BYTE * text.length;
  }

  /** Counts tokens up to the first malformed one, where compilation also stops. */
  private static long countTokens(byte[] text) {
    Scanner scanner = new Scanner("", text);
    long count = 0;
    try {
      for (scanner.advance(); scanner.token != Token.EOF; scanner.advance()) {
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
   * @param source the chunk name used in error messages, such as {@code user_script}
   * @throws LuaError with Lua's message, such as {@code user_script:1: unexpected symbol near '='}
   */
  public static FunctionCode compile(String source, byte[] text) {
    return compile(source, text, new ChunkCost(0));
  }

  /** Compiles a chunk for a single script invocation, which is charged for the code's memory. */
  public static FunctionCode compileForInvocation(String source, byte[] text) {
    return compile(source, text, new ChunkCost((long) CODE_BYTES_PER_SOURCE_BYTE * text.length));
  }

  private static FunctionCode compile(String source, byte[] text, ChunkCost cost) {
    Ast.Function tree = Parser.parse(new Scanner(source, text));
    return new FunctionWriter(source, cost, tree, null).write();
  }
}
