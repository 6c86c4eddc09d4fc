package io.flotilla.statemachine.modules.json.document;

/** Thrown for input that is not valid or exceeds a limit. The message is the client's error. */
public final class InvalidJsonException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final String error;
  private final boolean tooLarge;

  InvalidJsonException(String error) {
    this(error, false);
  }

  private InvalidJsonException(String error, boolean tooLarge) {
    super(error, null, false, false);
    this.error = error;
    this.tooLarge = tooLarge;
  }

  static InvalidJsonException tooLarge() {
    return new InvalidJsonException(JsonLimits.TOO_LARGE, true);
  }

  /** Whether the document exceeds the maximum size. */
  public boolean isTooLarge() {
    return tooLarge;
  }

  @Override
  public String getMessage() {
    return error;
  }
}
