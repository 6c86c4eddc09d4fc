package io.flotilla.statemachine.modules.json.document;

/** Thrown for input that is not valid or exceeds a limit. The message is the client's error. */
public final class InvalidJsonException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final String error;

  InvalidJsonException(String error) {
    super(error, null, false, false);
    this.error = error;
  }

  @Override
  public String getMessage() {
    return error;
  }
}
