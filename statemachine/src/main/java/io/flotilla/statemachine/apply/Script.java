package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Sha1;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.scripting.LuaEngine;
import io.flotilla.statemachine.scripting.compiler.Compiler;
import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import io.flotilla.statemachine.scripting.compiler.ListingNames;
import io.flotilla.statemachine.scripting.functions.ScriptFlag;
import io.flotilla.statemachine.scripting.functions.Shebang;
import io.flotilla.statemachine.scripting.values.LuaError;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A script's source and its SHA1. */
final class Script {
  /** The memory of a script with its digest and its entries in a cache, without its source. */
  static final long OVERHEAD_BYTES = 250;

  private static final String SOURCE = "user_script";

  /**
   * A compiled script.
   *
   * @param flags the flags from its shebang line; null if it has none
   * @param bytes the heap size of the code
   */
  record Compiled(FunctionCode code, @Nullable Set<ScriptFlag> flags, long bytes) {}

  private final String sha1;
  private final byte[] text;
  private @Nullable Boolean namesListing;

  Script(byte[] text) {
    this.text = text;
    this.sha1 = Sha1.hex(text);
  }

  String sha1() {
    return sha1;
  }

  byte[] text() {
    return text;
  }

  /** See {@link ListingNames#occurIn}. */
  boolean namesListing() {
    if (namesListing == null) {
      namesListing = ListingNames.occurIn(text);
    }
    return namesListing;
  }

  /** Whether the source is longer than nodes accept. A script cached by an older release may be. */
  boolean isTooLong() {
    return text.length > Compiler.MAX_TEXT_BYTES;
  }

  /**
   * Compiles the source.
   *
   * @throws CommandException with Redis's error if compilation fails
   */
  Compiled compile() {
    Set<ScriptFlag> flags = Shebang.flags(text);
    try {
      FunctionCode code = LuaEngine.REDIS.compile(SOURCE, Shebang.strip(text));
      return new Compiled(code, flags, code.footprint());
    } catch (LuaError error) {
      throw new CommandException(
          "ERR Error compiling script (new function): " + error.getMessage());
    }
  }
}
