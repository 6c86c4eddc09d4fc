package io.flotilla.statemachine.scripting.functions;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Flags declared by a function or in a script's shebang, in the order in which Redis lists them.
 */
public enum ScriptFlag {
  NO_WRITES,
  ALLOW_OOM,
  ALLOW_STALE,
  NO_CLUSTER,
  ALLOW_CROSS_SLOT_KEYS;

  private final String flagName = name().toLowerCase(Locale.ROOT).replace('_', '-');

  /** The flag's name as written in scripts. */
  public String flagName() {
    return flagName;
  }

  /** Returns the flag with this name, or null. */
  static @Nullable ScriptFlag of(String flagName) {
    for (ScriptFlag flag : values()) {
      if (flag.flagName.equals(flagName)) {
        return flag;
      }
    }
    return null;
  }
}
