package io.flotilla.search.request;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.Parts;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.TopK;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.match.Hit;
import io.flotilla.search.match.Ranking;
import io.flotilla.search.match.Scoring;
import io.flotilla.search.match.Selection;
import io.flotilla.search.match.ShardSearch;
import io.flotilla.search.match.VectorTarget;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.FieldFlag;
import io.flotilla.search.schema.FieldPath;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.apache.lucene.util.IOFunction;
import org.jspecify.annotations.Nullable;

/**
 * FT.SEARCH. Each shard returns its number of matches and its first offset + count documents. For
 * KNN it returns all of its neighbors, because only the nearest of all shards are sorted and paged.
 */
final class DocumentSearch implements RowRequest {
  /** The packed size of a row without its key and its rank, at most. */
  private static final int PACKED_BYTES = 32;

  // The elements of a shard's result.
  private static final int TOTAL = 0;
  private static final int ROWS = 1;
  private static final int HIGHEST_SCORE = 2;

  /** The next row of one shard, and its later ones. */
  private record Run(SearchRow first, Iterator<SearchRow> rest) {}

  private final IndexDefinition definition;
  private final SearchOptions options;
  private final Selection.@Nullable Nearest nearest;
  private final IOFunction<Hit, Datum> rank;
  private final boolean ranksByScore;
  private final boolean descending;

  /** If set, a row's content is a pair of its fields and its payload. */
  private final @Nullable FieldPath payload;

  DocumentSearch(IndexDefinition definition, SearchOptions options) {
    this.definition = definition;
    this.options = options;
    this.nearest = options.selection().nearest();
    this.payload = options.withPayloads() ? definition.payloadPath() : null;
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
  public IndexDefinition definition() {
    return definition;
  }

  @Override
  public Scoring scoring() {
    return needsScores() ? options.scoring() : Scoring.NONE;
  }

  private boolean needsScores() {
    return limit() > 0 && (ranksByScore || options.withScores());
  }

  private int limit() {
    return nearest == null ? options.page().end() : nearest.count();
  }

  @Override
  public Selected select(ShardSearch shard, boolean defers) throws IOException {
    Ranking ranking = shard.ranking(limit(), descending);
    double[] highest = {0};
    long total =
        shard.forEach(
            options.selection(),
            needsScores(),
            limit() == 0
                ? hit -> {}
                : hit -> {
                  double score = options.withScores() ? hit.score() : 0;
                  highest[0] = Math.max(highest[0], score);
                  ranking.offer(hit, rank.apply(hit), score);
                });
    Reply rows = defers ? pack(ranking, shard) : withContent(ranking, shard);
    return new Selected(
        Reply.array(Reply.integer(total), rows, Datum.of(highest[0]).encode()),
        defers && hasContent() ? numbers(ranking.sorted()) : new int[0]);
  }

  private Reply pack(Ranking ranking, ShardSearch shard) throws IOException {
    Map<Integer, Datum> distances = new HashMap<>();
    if (nearest != null) {
      shard.revisit(numbers(ranking.byNumber()), hit -> distances.put(hit.number(), distance(hit)));
    }
    List<Ranking.Ranked> rows = ranking.sorted();
    long bytes = 0;
    for (Ranking.Ranked row : rows) {
      bytes += PACKED_BYTES + row.key().length + row.value().bytes();
    }
    shard.budget().hold(2 * bytes);
    ByteSink packed = new ByteSink(Math.toIntExact(bytes));
    for (Ranking.Ranked row : rows) {
      SearchRow.pack(row, distances.getOrDefault(row.number(), Datum.None.MISSING), packed);
    }
    return Reply.bulk(packed.toByteArray());
  }

  private Reply withContent(Ranking ranking, ShardSearch shard) throws IOException {
    List<Ranking.Ranked> kept = ranking.byNumber();
    List<Reply> rows = new ArrayList<>();
    shard.revisit(
        numbers(kept),
        hit -> {
          Ranking.Ranked row = kept.get(rows.size());
          shard.budget().hold(ResultsReply.RESULT_BYTES + row.value().bytes() + row.key().length);
          rows.add(SearchRow.encode(row, distance(hit), content(hit, shard.budget())));
        });
    return Reply.array(rows);
  }

  private static int[] numbers(List<Ranking.Ranked> rows) {
    return rows.stream().mapToInt(Ranking.Ranked::number).toArray();
  }

  @Override
  public Reply content(Hit hit, Budget budget) throws IOException {
    Projection projection = options.projection();
    Reply fields = projection == null ? Reply.NIL : projection.read(hit, budget);
    if (payload == null) {
      return fields;
    }
    byte[] text = hit.document().content().text(payload, budget);
    budget.hold(ResultsReply.RESULT_BYTES + (text == null ? 0L : text.length));
    return Reply.array(fields, text == null ? Reply.NIL : Reply.bulk(text));
  }

  private boolean hasContent() {
    return options.projection() != null || payload != null;
  }

  @Override
  public SearchResult merge(
      List<Reply> parts, boolean defers, boolean resp3, RequestLimits merging) {
    Budget budget = merging.newBudget();
    List<Iterator<SearchRow>> runs = new ArrayList<>();
    for (Reply part : parts) {
      Reply rows = Parts.at(part, ROWS);
      runs.add(
          defers
              ? SearchRow.unpack(runs.size(), rows)
              : Parts.list(rows).stream().map(SearchRow::decode).iterator());
    }
    Comparator<SearchRow> order = by(SearchRow::rank, descending);
    if (nearest != null) {
      runs = List.of(first(runs, nearest.count(), by(SearchRow::distance, false), budget));
    }
    if (nearest != null || !defers) {
      runs = List.of(first(runs, options.page().end(), order, budget));
    }
    List<SearchRow> page = page(runs, order, budget);
    long total = Math.min(Parts.sum(parts, TOTAL), nearest == null ? Long.MAX_VALUE : limit());
    double highest =
        parts.stream()
            .filter(part -> Parts.list(part).size() > HIGHEST_SCORE)
            .mapToDouble(part -> Datum.decode(Parts.at(part, HIGHEST_SCORE)).number())
            .max()
            .orElse(0);
    boolean needsContent = defers && hasContent();
    return SearchResult.of(
        needsContent ? page.stream().map(SearchRow::address).toList() : List.of(),
        (contents, limits) ->
            ResultsReply.of(
                total,
                IntStream.range(0, page.size())
                    .mapToObj(i ->
                        print(
                            page.get(i),
                            needsContent ? contents.get(i) : page.get(i).fields(),
                            highest)),
                resp3),
        merging);
  }

  private static Comparator<SearchRow> by(Function<SearchRow, Datum> value, boolean descending) {
    return (a, b) -> {
      int order = Datum.compare(value.apply(a), value.apply(b), descending);
      return order != 0 ? order : a.key().compareTo(b.key());
    };
  }

  private static Iterator<SearchRow> first(
      List<Iterator<SearchRow>> parts, int limit, Comparator<SearchRow> order, Budget budget) {
    TopK<SearchRow> first = new TopK<>(limit, order, SearchRow::bytes, budget);
    parts.forEach(part -> part.forEachRemaining(first::offer));
    return first.sorted().iterator();
  }

  /** Merges sorted runs up to the end of the page, and holds only the page's rows. */
  private List<SearchRow> page(
      List<Iterator<SearchRow>> runs, Comparator<SearchRow> order, Budget budget) {
    PriorityQueue<Run> next = new PriorityQueue<>(Comparator.comparing(Run::first, order));
    runs.stream().filter(Iterator::hasNext).forEach(run -> next.add(new Run(run.next(), run)));
    List<SearchRow> page = new ArrayList<>();
    for (int position = 0; position < options.page().end() && !next.isEmpty(); position++) {
      budget.work(20);
      Run run = next.remove();
      if (position >= options.page().offset()) {
        budget.hold(run.first.bytes());
        page.add(run.first);
      }
      if (run.rest.hasNext()) {
        next.add(new Run(run.rest.next(), run.rest));
      }
    }
    return page;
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

  private MapReply print(SearchRow row, Reply content, double highestScore) {
    Reply fields = payload == null ? content : Parts.at(content, 0);
    MapReply result = new MapReply().put("id", row.key());
    if (options.withScores()) {
      result.put("score", new Reply.Double(options.scoring().normalize(row.score(), highestScore)));
    }
    if (options.withPayloads()) {
      result.put("payload", payload == null ? Reply.NIL : Parts.at(content, 1));
    }
    if (options.withSortKeys()) {
      result.put("sortkey", sortKey(row.rank()));
    }
    return options.projection() == null ? result : result.put(ResultsReply.FIELDS, fields);
  }
}
