package io.flotilla.search.aggregate;

import static java.util.Objects.requireNonNull;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.Page;
import io.flotilla.search.common.Parts;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.match.Ranking;
import io.flotilla.search.match.ShardSearch;
import io.flotilla.search.query.HybridQuery;
import io.flotilla.search.schema.VectorOptions;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.DoubleUnaryOperator;
import java.util.function.Function;
import java.util.function.IntConsumer;

/**
 * The pipeline of FT.HYBRID. Each shard returns its best matches of the text and of the vector. The
 * client's node keeps the best of each, combines their scores, and runs all steps. Immutable.
 */
public final class Fusion extends RowPlan {
  /** Approximates Redis's order of insertion if keys are numbered. */
  private static final Comparator<Datum[]> BY_KEY =
      Comparator.<Datum[]>comparingInt(row -> row[Rows.ORDER].text().length())
          .thenComparing(row -> row[Rows.ORDER].text());

  private final HybridQuery query;
  private final int text;
  private final int vector;
  private final int combined;
  private final List<Step> steps;

  /** The three scores are in consecutive columns. */
  Fusion(HybridQuery query, Columns columns, int firstScore, List<Step> steps) {
    super(columns);
    this.query = query;
    this.text = firstScore;
    this.vector = firstScore + 1;
    this.combined = firstScore + 2;
    this.steps = steps;
  }

  /** Returns a shard's rows, which always defer their content. */
  @Override
  public Reply runOnShard(ShardSearch anyOrder, boolean defers, IntConsumer deferred)
      throws IOException {
    ShardSearch shard = anyOrder.withShortKeysFirst();
    Ranking best = shard.ranking(query.window(), /* descending= */ true);
    shard.forEach(query.text(), true, hit -> best.offer(hit, Datum.of(hit.score()), 0));
    Ranking nearest = shard.ranking(query.neighbors(), /* descending= */ false);
    shard.forEach(
        query.vector(), false, hit -> nearest.offer(hit, hit.distance(query.target()), 0));
    Map<Integer, Datum[]> rows = new TreeMap<>();
    Function<Ranking.Ranked, Datum[]> rowOf =
        ranked -> rows.computeIfAbsent(ranked.number(), number -> newRow(number, shard.budget()));
    best.sorted().forEach(ranked -> rowOf.apply(ranked)[text] = ranked.value());
    nearest.sorted().forEach(ranked -> rowOf.apply(ranked)[vector] = ranked.value());
    List<Reply> encoded = new ArrayList<>();
    shard.revisit(
        rows.keySet().stream().mapToInt(Integer::intValue).toArray(),
        hit -> {
          Datum[] row = requireNonNull(rows.remove(hit.number()));
          columns.read(hit, row, true);
          encoded.add(Rows.encode(Arrays.asList(row), shard.budget()));
          if (columns.hasAddress(row)) {
            deferred.accept(hit.number());
          }
        });
    return Reply.array(encoded);
  }

  private Datum[] newRow(int number, Budget budget) {
    Datum[] row = columns.newRow(number, columns.hasContent());
    budget.hold(Rows.bytes(row));
    return row;
  }

  @Override
  public ResultRows merge(List<Reply> parts, Budget budget) {
    List<Datum[]> rows = new ArrayList<>();
    for (int part = 0; part < parts.size(); part++) {
      for (Reply encoded : Parts.list(parts.get(part))) {
        rows.add(columns.decode(encoded, part));
        budget.hold(Rows.bytes(rows.getLast()));
      }
    }
    List<Datum[]> best = keepFirst(rows, text, true, query.window());
    double highest = best.isEmpty() ? 0 : best.getFirst()[text].number();
    add(best, text, score -> query.scoring().normalize(score, highest), query.textWeight());
    List<Datum[]> nearest = keepFirst(rows, vector, false, query.neighbors());
    add(nearest, vector, this::similarity, query.vectorWeight());
    List<Datum[]> fused = keepFirst(rows, combined, true, Integer.MAX_VALUE);
    for (int i = 0; i < fused.size(); i++) {
      fused.get(i)[Rows.ORDER] = Datum.of(i);
    }
    return ResultRows.of(fused.size(), fused, steps, columns, budget);
  }

  /** Returns the first rows by a column, and removes that column's value from the others. */
  private static List<Datum[]> keepFirst(
      List<Datum[]> rows, int column, boolean descending, int limit) {
    Comparator<Datum[]> byValue = (a, b) -> Datum.compare(a[column], b[column], descending);
    List<Datum[]> sorted =
        rows.stream()
            .filter(row -> row[column].exists())
            .sorted(byValue.thenComparing(BY_KEY))
            .toList();
    sorted.stream().skip(limit).forEach(row -> row[column] = Datum.None.MISSING);
    return new Page(0, limit).of(sorted);
  }

  /** Turns the values of a column into scores, and adds those or their ranks to the total. */
  private void add(List<Datum[]> ranked, int column, DoubleUnaryOperator toScore, double weight) {
    for (int i = 0; i < ranked.size(); i++) {
      Datum[] row = ranked.get(i);
      double score = toScore.applyAsDouble(row[column].number());
      double share = query.isLinear() ? weight * score : 1 / (query.rankConstant() + i + 1);
      row[column] = Datum.of(score);
      row[combined] = Datum.of(share + (row[combined].exists() ? row[combined].number() : 0));
    }
  }

  private double similarity(double distance) {
    return query.target().field().vector().metric() == VectorOptions.Metric.L2
        ? 1 / (1 + distance)
        : 1 - distance / 2;
  }
}
