package io.flotilla.statemachine.scripting.values;

import org.jspecify.annotations.Nullable;

/**
 * An error that a script can catch. It carries any Lua value, usually a message prefixed with the
 * script position, as in {@code user_script:3: attempt to call global 'f' (a nil value)}.
 *
 * <p>It has no Java stack trace, because scripts may raise millions of errors.
 */
public final class LuaError extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final transient @Nullable Object value;
  private transient @Nullable String source;
  private int line;

  /** Creates an error with this value, which may be nil. */
  public LuaError(@Nullable Object value) {
    super(null, null, false, false);
    this.value = value;
  }

  /** Creates an error with exactly this message. */
  public LuaError(String message) {
    this((Object) LuaString.of(message));
  }

  /** The error value, which {@code pcall} returns after {@code false}. */
  public @Nullable Object value() {
    return value;
  }

  /** Records the script position of the error, unless one is already recorded. */
  public LuaError raisedAt(String chunk, int lineNumber) {
    if (source == null) {
      source = chunk;
      line = lineNumber;
    }
    return this;
  }

  /** The chunk in which the error was raised, or null if there was none. */
  public @Nullable String source() {
    return source;
  }

  /** The line in {@link #source}. */
  public int line() {
    return line;
  }

  /** The error value as human-readable text. */
  @Override
  public String getMessage() {
    return String.valueOf(value);
  }
}
