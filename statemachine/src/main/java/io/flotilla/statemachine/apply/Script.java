package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Sha1;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.scripting.LuaEngine;
import io.flotilla.statemachine.scripting.compiler.Compiler;
import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import io.flotilla.statemachine.scripting.functions.ScriptFlag;
import io.flotilla.statemachine.scripting.functions.Shebang;
import io.flotilla.statemachine.scripting.values.LuaError;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A script's text and its digest. */
final class Script {
  private static final String SOURCE = "user_script";

  /**
   * A compiled script.
   *
   * @param flags what its first line declares; null if it has no such line
   * @param bytes the heap that the code takes
   */
  record Compiled(FunctionCode code, @Nullable Set<ScriptFlag> flags, long bytes) {}

  private final String sha1;
  private final byte[] text;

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

  /** Whether the text is longer than nodes accept. One that an older release kept may be. */
  boolean isTooLong() {
    return text.length > Compiler.MAX_TEXT_BYTES;
  }

  /**
   * Compiles the text.
   *
   * @throws CommandException with Redis's error if the text is no script
   */
  Compiled compile() {
    Set<ScriptFlag> flags = Shebang.flags(text);
    try {
      FunctionCode code = LuaEngine.OF_REDIS.compile(SOURCE, Shebang.strip(text));
      return new Compiled(code, flags, code.footprint());
    } catch (LuaError wrong) {
      throw new CommandException(
          "ERR Error compiling script (new function): " + wrong.getMessage());
    }
  }
}
