package io.flotilla.statemachine.scripting.functions;

import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What a library has said of one of its functions.
 *
 * @param place how many the library had registered before it
 */
public record RegisteredFunction(
    String name, @Nullable String description, Set<ScriptFlag> flags, int place) {
  /** What a function is found by: its name in any case. */
  static String key(String name) {
    return name.toLowerCase(Locale.ROOT);
  }
}
