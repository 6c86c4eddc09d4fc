package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Sha1;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.scripting.LuaEngine;
import io.flotilla.statemachine.scripting.compiler.FunctionCode;
import io.flotilla.statemachine.scripting.functions.ScriptFlag;
import io.flotilla.statemachine.scripting.functions.Shebang;
import io.flotilla.statemachine.scripting.values.LuaError;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A script's text, and what it was compiled to when it was first needed. */
final class Script {
  private static final String SOURCE = "user_script";

  private final String sha1;
  private final byte[] text;
  private @Nullable FunctionCode code;
  private @Nullable Set<ScriptFlag> flags;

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

  /** What its first line says; null if it has no such line. Known once it is compiled. */
  @Nullable Set<ScriptFlag> flags() {
    return flags;
  }

  /**
   * The code.
   *
   * @throws CommandException in Redis's words if the text is no script
   */
  FunctionCode code() {
    FunctionCode compiled = code;
    if (compiled == null) {
      flags = Shebang.flags(text);
      try {
        compiled = LuaEngine.OF_REDIS.compile(SOURCE, Shebang.strip(text));
      } catch (LuaError wrong) {
        throw new CommandException(
            "ERR Error compiling script (new function): " + wrong.getMessage());
      }
      code = compiled;
    }
    return compiled;
  }
}
