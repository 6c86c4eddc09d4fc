package io.flotilla.node.peer;

/**
 * Thrown when a frame's body is invalid for its kind; the connection that delivered it is closed.
 */
public final class MalformedFrameException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** Creates the exception with this message. */
  public MalformedFrameException(String message) {
    super(message);
  }
}
