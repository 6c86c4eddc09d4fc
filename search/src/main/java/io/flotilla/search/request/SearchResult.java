package io.flotilla.search.request;

import io.flotilla.search.common.DocumentAddress;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.function.BiFunction;

/** The merged result of a request. */
public sealed interface SearchResult {
  /** Returns a deferred result, or a complete one if it needs no content. */
  static SearchResult of(
      List<DocumentAddress> documents,
      BiFunction<List<Reply>, RequestLimits, Reply> completion,
      RequestLimits limits) {
    return documents.isEmpty()
        ? new Complete(completion.apply(List.of(), limits))
        : new Deferred(documents, completion);
  }

  /** A result that is sent at once. */
  record Complete(Reply reply) implements SearchResult {}

  /**
   * A result that still needs the content of its rows.
   *
   * @param completion builds the reply from the content of the documents, in their order
   */
  record Deferred(
      List<DocumentAddress> documents, BiFunction<List<Reply>, RequestLimits, Reply> completion)
      implements SearchResult {}

  /** A result that the client reads in batches. Not thread-safe. */
  non-sealed interface Cursor extends SearchResult {
    /**
     * Selects the next rows, which count as read once they are completed. In the reply they are
     * followed by the cursor's ID, or by 0 if they are the last.
     *
     * @param count the number of rows, or 0 for the request's COUNT
     */
    Deferred read(long count, long cursorId, boolean resp3);

    /** Whether all rows were read. */
    boolean isExhausted();

    /** The heap size of all rows, which does not change. */
    long bytes();

    /** The time after which an unused cursor is deleted. */
    long maxIdleMillis();
  }
}
