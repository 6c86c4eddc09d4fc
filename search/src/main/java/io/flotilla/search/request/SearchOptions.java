package io.flotilla.search.request;

import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.Budget;
import io.flotilla.search.common.Page;
import io.flotilla.search.match.Highlighter;
import io.flotilla.search.match.Scoring;
import io.flotilla.search.match.Selection;
import io.flotilla.search.query.QueryOptions;
import io.flotilla.search.query.QueryParser;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.search.schema.Property;
import org.jspecify.annotations.Nullable;

/**
 * The arguments of FT.SEARCH.
 *
 * @param sortBy the name of a field or a distance; null for the order of relevance
 * @param projection null if the reply has only keys
 */
record SearchOptions(
    Selection selection,
    Scoring scoring,
    @Nullable String sortBy,
    boolean descending,
    Page page,
    @Nullable Projection projection,
    boolean withScores,
    boolean withPayloads,
    boolean withSortKeys,
    long timeoutMillis) {
  static SearchOptions parse(
      IndexDefinition definition, ArgumentCursor in, QueryOptions options, Budget budget) {
    String query = in.next();
    String sortBy = null;
    boolean descending = false;
    Page page = Page.DEFAULT;
    ArgumentCursor returned = null;
    boolean noContent = false;
    boolean withScores = false;
    boolean withPayloads = false;
    boolean withSortKeys = false;
    Highlighter.Tags tags = null;
    Highlighter.Summary summary = null;
    while (in.hasNext()) {
      String option = in.nextOption();
      switch (option) {
        case "SORTBY" -> {
          sortBy = Property.name(in.next());
          descending = in.nextIsDescending();
        }
        case "LIMIT" -> page = Page.parse(in);
        case "RETURN" -> returned = in.nextCounted();
        case "NOCONTENT" -> noContent = true;
        case "WITHSCORES" -> withScores = true;
        case "WITHSORTKEYS" -> withSortKeys = true;
        case "WITHPAYLOADS" -> withPayloads = true;
        case "HIGHLIGHT" -> tags = Highlighter.Tags.parse(in);
        case "SUMMARIZE" -> summary = Highlighter.Summary.parse(in);
        default -> options.parse(option, in);
      }
    }
    Selection selection = QueryParser.parse(query, options);
    Highlighter highlighter =
        tags == null && summary == null
            ? null
            : options.highlighter(selection.clause(), tags, summary);
    Projection projection =
        noContent || (returned != null && !returned.hasNext())
            ? null
            : new Projection(definition, selection, sortBy, returned, highlighter, budget);
    return new SearchOptions(
        selection,
        options.scoring(selection.clause(), /* scoresOnlyText= */ false),
        sortBy,
        descending,
        page,
        projection,
        withScores,
        withPayloads,
        withSortKeys,
        options.timeoutMillis());
  }
}
