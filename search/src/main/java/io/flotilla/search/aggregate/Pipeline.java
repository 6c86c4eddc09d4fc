package io.flotilla.search.aggregate;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.Page;
import io.flotilla.search.common.Parts;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.match.Selection;
import io.flotilla.search.match.ShardSearch;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A parsed aggregation. Immutable.
 *
 * <p>The shards run the steps up to the first that collects rows. The client's node merges its
 * states, and runs the rest. KNN is such a step, because only the nearest of all shards count. A
 * pipeline that has none before its LIMIT or its end gets a sort by key, so that paging is stable.
 */
public final class Pipeline extends RowPlan {
  private final Selection selection;
  private final boolean needsScores;
  private final List<Step.PerRow> shardSteps = new ArrayList<>();
  private final Step.Collecting mergedStep;
  private final List<Step> finalSteps;

  Pipeline(
      Selection selection,
      boolean needsScores,
      Columns columns,
      List<Step> parsed,
      @Nullable SortStep nearest) {
    super(columns);
    this.selection = selection;
    this.needsScores = needsScores;
    List<Step> steps = withSortLimits(parsed);
    if (nearest != null) {
      steps.addFirst(nearest);
    }
    while (!steps.isEmpty() && steps.getFirst() instanceof Step.PerRow) {
      shardSteps.add((Step.PerRow) steps.removeFirst());
    }
    boolean collects = !steps.isEmpty() && steps.getFirst() instanceof Step.Collecting;
    mergedStep =
        collects
            ? (Step.Collecting) steps.removeFirst()
            : new SortStep(List.of(), neededRows(steps));
    finalSteps = steps;
  }

  /** As in Redis, a SORTBY without a MAX or any LIMIT keeps ten rows. */
  static List<Step> withSortLimits(List<Step> parsed) {
    List<Step> steps = new ArrayList<>();
    for (Step step : parsed.reversed()) {
      if (step instanceof SortStep sort && sort.limit() == SortStep.UNLIMITED) {
        boolean hasLimit = parsed.stream().anyMatch(Step.Limit.class::isInstance);
        steps.addFirst(
            new SortStep(sort.keys(), hasLimit ? neededRows(steps) : Page.DEFAULT.end()));
      } else {
        steps.addFirst(step);
      }
    }
    return steps;
  }

  /** The number of rows that can affect the result of these steps. */
  private static int neededRows(List<Step> steps) {
    Step next =
        steps.stream().filter(step -> !(step instanceof Step.Apply)).findFirst().orElse(null);
    return next instanceof Step.Limit limit ? limit.page().end() : SortStep.UNLIMITED;
  }

  /** Returns one shard's number of rows, and its state of the merged step. */
  @Override
  public Reply runOnShard(ShardSearch shard, boolean defers, IntConsumer deferred)
      throws IOException {
    Budget budget = shard.budget();
    Step.State state = mergedStep.start(columns.width(), budget);
    boolean hasContent = columns.hasContent();
    long[] total = {0};
    shard.forEach(
        selection,
        needsScores,
        hit -> {
          budget.work(10L * columns.width());
          Datum[] row = columns.newRow(hit.number(), hasContent && defers);
          columns.read(hit, row, true);
          for (Step.PerRow step : shardSteps) {
            if (!step.process(row, budget)) {
              return;
            }
          }
          total[0]++;
          if (hasContent && !defers && state.keeps(row)) {
            columns.read(hit, row, false);
          }
          state.add(row);
        });
    Reply part = Reply.array(Reply.integer(total[0]), Reply.array(state.encode()));
    if (hasContent && defers) {
      state.finish().forEach(row -> deferred.accept(Rows.address(row).number()));
    }
    return part;
  }

  @Override
  public ResultRows merge(List<Reply> parts, Budget budget) {
    Step.State merged = mergedStep.start(columns.width(), budget);
    for (int part = 0; part < parts.size(); part++) {
      for (Reply item : Parts.list(Parts.at(parts.get(part), 1))) {
        int from = part;
        merged.merge(item, row -> columns.decode(row, from));
      }
    }
    List<Datum[]> rows = merged.finish();
    long total =
        mergedStep instanceof GroupStep || selection.nearest() != null
            ? rows.size()
            : Parts.sum(parts, 0);
    return ResultRows.of(total, rows, finalSteps, columns, budget);
  }
}
