package io.flotilla.node.consensus;

/**
 * Signals that an internal entry was not applied, or that its outcome is unknown; see {@link
 * #failure}.
 */
public final class ProposalException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final transient Failure failure;

  public ProposalException(String message, Failure failure) {
    super(message + ": " + failure);
    this.failure = failure;
  }

  /** The outcome of the proposal. */
  public Failure failure() {
    return failure;
  }
}
