package io.flotilla.node.backup;

import io.flotilla.proto.text.ProtocolMessage;

/** Signals a failed backup. The cluster is unchanged. */
public final class BackupException extends Exception {
  private static final long serialVersionUID = 1L;

  /** Whether part of the file had already been sent. */
  private final boolean partial;

  BackupException(boolean partial, String message, Throwable cause) {
    super(message, cause);
    this.partial = partial;
  }

  /** Whether part of the file had already been sent. */
  public boolean partial() {
    return partial;
  }

  /** Whether the heaps are too full for a large value, so that repeating is futile. */
  public boolean lacksMemory() {
    return !partial && ProtocolMessage.NO_HEAP_FOR_COPY.isIn(getMessage());
  }
}
