package io.flotilla.statemachine.scripting.functions;

import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Metadata of a function, as registered by its library.
 *
 * @param index the zero-based position in registration order
 */
public record RegisteredFunction(
    String name, @Nullable String description, Set<ScriptFlag> flags, int index) {
  /** The lookup key of a function: its name in lower case. */
  static String key(String name) {
    return name.toLowerCase(Locale.ROOT);
  }
}
