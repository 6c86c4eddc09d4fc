package io.flotilla.search.index;

/** A valid document needs more than this node can spend on it. The index is unchanged. */
public final class DocumentCostException extends RuntimeException {
  /** The memory that a document needs if it exceeds a limit that no heap raises. */
  public static final long UNAFFORDABLE = Long.MAX_VALUE;

  private static final long serialVersionUID = 1;

  private final long neededBytes;

  DocumentCostException(long neededBytes) {
    super(null, null, false, false);
    this.neededBytes = neededBytes;
  }

  /** The memory without which another attempt would fail too. */
  public long neededBytes() {
    return neededBytes;
  }
}
