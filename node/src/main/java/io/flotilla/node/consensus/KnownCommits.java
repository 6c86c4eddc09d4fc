package io.flotilla.node.consensus;

import org.jspecify.annotations.Nullable;

/**
 * The entries that this node knows to be committed, also from before its last start. Thread-safe;
 * no method blocks.
 */
public interface KnownCommits {
  /** Knows no entry. */
  KnownCommits NONE =
      new KnownCommits() {
        @Override
        public @Nullable Commit latest(GroupId group) {
          return null;
        }

        @Override
        public void onConflict(String description) {
          throw new IllegalStateException(description);
        }
      };

  /**
   * A committed entry, which the leaders of {@code term} and of all later terms must have.
   *
   * @param leaderId the leader of that term; empty if it is not known
   */
  record Commit(LogPosition entry, long term, String leaderId) {}

  @Nullable Commit latest(GroupId group);

  /** Reports a leader that contradicts a known commit. The node must stop and keep its data. */
  void onConflict(String description);
}
