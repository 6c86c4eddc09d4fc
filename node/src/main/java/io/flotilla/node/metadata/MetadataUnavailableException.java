package io.flotilla.node.metadata;

/** A change of the metadata has no verdict: there was no leader in time, or the answer was lost. */
public sealed class MetadataUnavailableException extends RuntimeException
    permits AmbiguousConflictException {
  private static final long serialVersionUID = 1L;

  private final boolean outcomeUnknown;
  private final String why;

  public MetadataUnavailableException(boolean outcomeUnknown, String why) {
    super(
        (outcomeUnknown
                ? "the change may have been made, or may be made later: "
                : "the change was not made: ")
            + why);
    this.outcomeUnknown = outcomeUnknown;
    this.why = why;
  }

  /** Whether the change may have been made, or may be made later. */
  public boolean outcomeUnknown() {
    return outcomeUnknown;
  }

  /** What stood in the way, without a word of the outcome. */
  public String why() {
    return why;
  }
}
