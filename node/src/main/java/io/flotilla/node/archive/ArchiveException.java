package io.flotilla.node.archive;

/** An archive command has failed, for a reason that the message explains to the operator. */
public final class ArchiveException extends Exception {
  private static final long serialVersionUID = 1;

  /** What the operator has to correct. */
  public enum Reason {
    BAD_ARGUMENT,
    OLD_LEVEL,
    ARCHIVE_OFF,
    STORE_UNUSABLE,
    STORE_NOT_SHARED,
    NODE_UNREACHABLE,
    ARCHIVE_FAILING
  }

  private final Reason reason;

  ArchiveException(Reason reason, String message) {
    super(message);
    this.reason = reason;
  }

  public Reason reason() {
    return reason;
  }
}
