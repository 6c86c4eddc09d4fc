package io.flotilla.statemachine.scripting.functions;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * What a function, or a script in its first line, says of itself. In the order of Redis's lists.
 */
public enum ScriptFlag {
  NO_WRITES,
  ALLOW_OOM,
  ALLOW_STALE,
  NO_CLUSTER,
  ALLOW_CROSS_SLOT_KEYS;

  private final String word = name().toLowerCase(Locale.ROOT).replace('_', '-');

  /** As scripts spell it. */
  public String word() {
    return word;
  }

  /** The flag that is spelled so, or null. */
  static @Nullable ScriptFlag of(String word) {
    for (ScriptFlag flag : values()) {
      if (flag.word.equals(word)) {
        return flag;
      }
    }
    return null;
  }
}
