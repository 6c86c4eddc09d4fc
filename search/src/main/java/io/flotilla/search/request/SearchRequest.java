package io.flotilla.search.request;

import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.Budget;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.index.IndexStats;
import io.flotilla.search.index.IndexView;
import io.flotilla.search.query.QueryOptions;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.function.LongConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A parsed FT.SEARCH, FT.AGGREGATE, FT.HYBRID, FT.INFO or FT.TAGVALS. It is immutable and
 * thread-safe.
 *
 * <p>The client's node and each shard's leader parse the same arguments. All methods report a
 * client's error, a timeout or a lack of memory with a {@code CommandException}.
 */
public interface SearchRequest {
  /** Parses a command without accounting for its memory. */
  static SearchRequest parse(IndexDefinition definition, byte[][] argv) {
    return parse(definition, argv, /* isLevel5= */ false, bytes -> {});
  }

  /**
   * Parses a whole command, whose second argument names this index.
   *
   * @param isLevel5 whether to read queries as the nodes of that feature level do
   * @param reserve receives the memory of the parsed request, as in {@link RequestLimits}
   */
  static SearchRequest parse(
      IndexDefinition definition, byte[][] argv, boolean isLevel5, LongConsumer reserve) {
    Budget budget = Budget.forParsing(reserve);
    budget.hold(Stream.of(argv).mapToLong(each -> 2L * (Datum.OVERHEAD_BYTES + each.length)).sum());
    String command = Ascii.text(argv[0]).toUpperCase(Locale.ROOT);
    ArgumentCursor in = new ArgumentCursor(command, Arrays.asList(argv).subList(2, argv.length));
    QueryOptions options = new QueryOptions(definition, isLevel5, budget);
    return switch (command) {
      case "FT.SEARCH" ->
          new DocumentSearch(definition, SearchOptions.parse(definition, in, options, budget));
      case "FT.AGGREGATE" -> Aggregation.parse(definition, in, options, budget);
      case "FT.HYBRID" -> HybridSearch.parse(definition, in, options, budget);
      case "FT.INFO" -> new IndexInfo(definition);
      case "FT.TAGVALS" -> TagValues.parse(definition, in.next());
      default -> throw new IllegalArgumentException("not a search request: " + command);
    };
  }

  /** The time for the whole request: positive, and at most an hour. */
  default long timeoutMillis() {
    return QueryOptions.DEFAULT_TIMEOUT_MILLIS;
  }

  /** Computes a shard's part, as if the documents of the excluded slots did not exist. */
  Reply runOnShard(IndexView view, SlotSet excluded, RequestLimits limits) throws IOException;

  /** The part of a shard that is still building its index, or null if the request must wait. */
  default @Nullable Reply whileIndexing(IndexStats stats, double progress) {
    return null;
  }

  /** Merges parts that together cover each slot once. */
  SearchResult merge(List<Reply> parts, boolean resp3, RequestLimits limits);
}
