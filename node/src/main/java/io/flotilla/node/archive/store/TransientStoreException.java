package io.flotilla.node.archive.store;

import java.io.IOException;

/** A failure of the store that may end without any action: throttling, a 5xx reply or an outage. */
public final class TransientStoreException extends IOException {
  private static final long serialVersionUID = 1;

  private final boolean reply;

  /** {@code reply} says that the store itself reported the failure, so its address is correct. */
  public TransientStoreException(String message, boolean reply) {
    super(message);
    this.reply = reply;
  }

  boolean isReply() {
    return reply;
  }
}
