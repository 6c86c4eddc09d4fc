package io.flotilla.search.request;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.Page;
import io.flotilla.search.common.Parts;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.TopK;
import io.flotilla.search.document.Layout;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.index.IndexView;
import io.flotilla.search.match.Hit;
import io.flotilla.search.match.Ranking;
import io.flotilla.search.match.Selection;
import io.flotilla.search.match.ShardSearch;
import io.flotilla.search.match.VectorTarget;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.FieldFlag;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.apache.lucene.util.IOFunction;
import org.jspecify.annotations.Nullable;

/**
 * FT.SEARCH. Each shard returns its number of matches and its first offset + count documents. For
 * KNN it returns all of its neighbors, because only the nearest of all shards are sorted and paged.
 */
final class DocumentSearch implements SearchRequest {
  private record Row(String key, Datum rank, Datum distance, double score, Reply fields) {
    Reply encode() {
      return Reply.array(
          Reply.bulk(key), rank.encode(), distance.encode(), Datum.of(score).encode(), fields);
    }

    static Row decode(Reply row) {
      IntFunction<Datum> at = index -> Datum.decode(Parts.at(row, index));
      return new Row(
          at.apply(0).text(), at.apply(1), at.apply(2), at.apply(3).number(), Parts.at(row, 4));
    }

    /** The heap size without the fields. */
    long bytes() {
      return ResultsReply.RESULT_BYTES + rank.bytes() + key.length();
    }
  }

  private final IndexDefinition definition;
  private final SearchOptions options;
  private final Selection.@Nullable Nearest nearest;
  private final IOFunction<Hit, Datum> rank;
  private final boolean ranksByScore;
  private final boolean descending;

  DocumentSearch(IndexDefinition definition, SearchOptions options) {
    this.definition = definition;
    this.options = options;
    this.nearest = options.selection().nearest();
    String sortBy = options.sortBy();
    this.ranksByScore = sortBy == null && nearest == null;
    this.descending = ranksByScore || options.descending();
    this.rank =
        sortBy != null
            ? sortValue(sortBy)
            : ranksByScore ? hit -> Datum.of(hit.score()) : this::distance;
  }

  private IOFunction<Hit, Datum> sortValue(String name) {
    VectorTarget target = options.selection().distances().get(name);
    if (target != null) {
      return hit -> hit.distance(target);
    }
    FieldDefinition field = definition.field(name);
    if (field == null) {
      throw SearchErrors.notLoaded(name);
    }
    return hit -> hit.document().sortValue(field);
  }

  private Datum distance(Hit hit) throws IOException {
    return nearest == null ? Datum.None.MISSING : hit.distance(nearest.target());
  }

  @Override
  public long timeoutMillis() {
    return options.timeoutMillis();
  }

  @Override
  public Reply runOnShard(IndexView view, SlotSet excluded, RequestLimits limits)
      throws IOException {
    Budget budget = limits.newBudget();
    ShardSearch shard = new ShardSearch(definition, view, excluded, budget);
    int limit = nearest == null ? options.page().end() : nearest.count();
    Ranking ranking = new Ranking(limit, descending, budget);
    long total =
        shard.forEach(
            options.selection(),
            limit > 0 && (ranksByScore || options.withScores()),
            hit -> {
              if (limit > 0) {
                ranking.offer(hit, rank.apply(hit), options.withScores() ? hit.score() : 0);
              }
            });
    List<Ranking.Ranked> kept = ranking.byNumber();
    List<Reply> rows = new ArrayList<>();
    Projection projection = options.projection();
    shard.revisit(
        kept.stream().mapToInt(Ranking.Ranked::number).toArray(),
        hit -> {
          Ranking.Ranked ranked = kept.get(rows.size());
          Reply fields = projection == null ? Reply.NIL : projection.read(hit, budget);
          Row row =
              new Row(
                  Layout.text(ranked.key()), ranked.value(), distance(hit), ranked.score(), fields);
          budget.hold(row.bytes());
          rows.add(row.encode());
        });
    return Reply.array(Reply.integer(total), Reply.array(rows));
  }

  @Override
  public SearchResult merge(List<Reply> parts, boolean resp3, RequestLimits limits) {
    Budget budget = limits.newBudget();
    long total = Parts.sum(parts, 0);
    Stream<Row> rows =
        parts.stream().flatMap(part -> Parts.list(Parts.at(part, 1)).stream()).map(Row::decode);
    if (nearest != null) {
      total = Math.min(total, nearest.count());
      rows =
          first(
              rows, nearest.count(), (a, b) -> Datum.compare(a.distance, b.distance, false), budget)
              .stream();
    }
    Page page = options.page();
    List<Row> sorted =
        first(rows, page.end(), (a, b) -> Datum.compare(a.rank, b.rank, descending), budget);
    return new SearchResult.Complete(
        ResultsReply.of(total, page.of(sorted).stream().map(this::print), resp3));
  }

  private static List<Row> first(
      Stream<Row> rows, int limit, Comparator<Row> order, Budget budget) {
    TopK<Row> first = new TopK<>(limit, order.thenComparing(Row::key), Row::bytes, budget);
    rows.forEach(first::offer);
    return first.sorted();
  }

  /** Redis marks a number as a string if it comes from a whole hash instead of the index. */
  private Reply sortKey(Datum value) {
    String sortBy = options.sortBy();
    if (sortBy == null || !value.exists()) {
      return Reply.NIL;
    }
    if (!(value instanceof Datum.Numeric)) {
      return Reply.bulk("$" + value.text());
    }
    FieldDefinition field = definition.field(sortBy);
    boolean isWholeHash =
        !definition.options().isJson()
            && options.projection() != null
            && options.projection().returnsAll();
    boolean isString = isWholeHash && field != null && !field.has(FieldFlag.SORTABLE);
    return Reply.bulk((isString ? "$" : "#") + Doubles.format(value.number()));
  }

  private MapReply print(Row row) {
    MapReply result = new MapReply().put("id", row.key);
    if (options.withScores()) {
      result.put("score", new Reply.Double(row.score));
    }
    if (options.withSortKeys()) {
      result.put("sortkey", sortKey(row.rank));
    }
    return options.projection() == null ? result : result.put(ResultsReply.FIELDS, row.fields);
  }
}
