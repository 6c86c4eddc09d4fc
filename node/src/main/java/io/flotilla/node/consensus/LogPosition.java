package io.flotilla.node.consensus;

/**
 * A position in a Raft log: the entry's term and index (both start at 0; -1 if there is no entry
 * yet).
 */
public record LogPosition(long term, long index) {
  /** Before the first entry. */
  public static final LogPosition NONE = new LogPosition(-1, -1);
}
