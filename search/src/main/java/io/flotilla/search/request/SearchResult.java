package io.flotilla.search.request;

import io.flotilla.statemachine.reply.Reply;

/** The merged result of a request. */
public sealed interface SearchResult {
  /** A result that is sent at once. */
  record Complete(Reply reply) implements SearchResult {}

  /** A complete result that the client reads in batches. Not thread-safe. */
  non-sealed interface Cursor extends SearchResult {
    /**
     * Returns the next rows, followed by the cursor's ID, or by 0 if they are the last.
     *
     * @param count the number of rows, or 0 for the request's COUNT
     */
    Reply read(long count, long cursorId, boolean resp3);

    /** Whether all rows were read. */
    boolean isExhausted();

    /** The heap size of all rows, which does not change. */
    long bytes();

    /** The time after which an unused cursor is deleted. */
    long maxIdleMillis();
  }
}
