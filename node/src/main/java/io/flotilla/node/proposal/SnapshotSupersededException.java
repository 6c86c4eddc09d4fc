package io.flotilla.node.proposal;

import java.io.IOException;

/** A snapshot was left incomplete, because one from the leader replaced the replica's state. */
public final class SnapshotSupersededException extends IOException {
  private static final long serialVersionUID = 1L;

  SnapshotSupersededException() {
    super("a snapshot from the leader has replaced the state");
  }
}
