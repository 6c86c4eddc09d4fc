package io.flotilla.node.rdbimport;

import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.statemachine.bytes.Printable;

/** Signals that an import cannot continue. Keys acknowledged so far remain imported. */
public final class ImportException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  /** The cause of the failure. */
  public enum Kind {
    /** The file is corrupt or not an RDB file. */
    DAMAGED,
    /** The key exists in the cluster with different content and must not be overwritten. */
    KEY_EXISTS,
    /** A key was rejected or does not fit in the heap, and a retry would fail too. */
    KEY_REFUSED,
    /** Nothing was acknowledged for a long time. */
    NO_PROGRESS,
    /** The node is shutting down. */
    INTERRUPTED
  }

  private final Kind kind;

  public ImportException(Kind kind, String message) {
    super(message);
    this.kind = kind;
  }

  /** Returns the cause of the failure. */
  public Kind kind() {
    return kind;
  }

  /** Throws if the shard replied to a command on this key with an error. */
  static void throwIfRejected(byte[] key, LoadOutcome outcome) {
    if (!outcome.getError().isEmpty()) {
      throw new ImportException(
          Kind.KEY_REFUSED,
          "key " + Printable.quoted(key) + " was rejected: " + outcome.getError());
    }
  }
}
