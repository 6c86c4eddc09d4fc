package io.flotilla.node.metadata;

/**
 * Thrown when a metadata change has no result: there was no leader in time, or the response was
 * lost.
 */
public sealed class MetadataUnavailableException extends RuntimeException
    permits AmbiguousConflictException {
  private static final long serialVersionUID = 1L;

  private final boolean outcomeUnknown;
  private final String reason;

  public MetadataUnavailableException(boolean outcomeUnknown, String reason) {
    super(
        (outcomeUnknown
                ? "the change may have been made, or may be made later: "
                : "the change was not made: ")
            + reason);
    this.outcomeUnknown = outcomeUnknown;
    this.reason = reason;
  }

  /** Whether the change may have been made, or may be made later. */
  public boolean outcomeUnknown() {
    return outcomeUnknown;
  }

  /** Returns the cause of the failure, without the statement about the outcome. */
  public String reason() {
    return reason;
  }
}
