package io.flotilla.node.resp;

/**
 * A protocol violation by the client, which receives Redis's error text and is then disconnected.
 *
 * <p>It has no stack trace, because it is a reply and a hostile client must not be able to make it
 * expensive.
 */
public final class ProtocolException extends Exception {
  private static final long serialVersionUID = 1L;

  private final boolean overQueryBuffer;

  ProtocolException(String message) {
    this(message, false);
  }

  private ProtocolException(String message, boolean overQueryBuffer) {
    super(message, null, false, false);
    this.overQueryBuffer = overQueryBuffer;
  }

  static ProtocolException overQueryBuffer() {
    return new ProtocolException("an argument is larger than client-query-buffer-limit", true);
  }

  boolean isOverQueryBuffer() {
    return overQueryBuffer;
  }

  /** The error reply for the client, starting with the error code. */
  public String reply() {
    return "ERR Protocol error: " + getMessage();
  }
}
