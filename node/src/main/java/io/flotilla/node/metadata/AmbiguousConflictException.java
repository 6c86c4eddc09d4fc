package io.flotilla.node.metadata;

/**
 * A resent entry met a conflict, so an earlier attempt whose reply was lost may have been applied.
 * The outcome is unknown, but the metadata group is available: a caller can read the state to find
 * out.
 */
public final class AmbiguousConflictException extends MetadataUnavailableException {
  private static final long serialVersionUID = 1L;

  AmbiguousConflictException(String conflict) {
    super(
        true, "the first attempt got no reply, and the retry failed with a conflict: " + conflict);
  }
}
