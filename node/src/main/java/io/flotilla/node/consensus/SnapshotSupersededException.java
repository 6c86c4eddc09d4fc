package io.flotilla.node.consensus;

import java.io.IOException;

/**
 * Signals that a snapshot is incomplete because a snapshot from the leader replaced the replica's
 * state.
 */
public final class SnapshotSupersededException extends IOException {
  private static final long serialVersionUID = 1L;

  public SnapshotSupersededException() {
    super("a snapshot from the leader has replaced the state");
  }
}
