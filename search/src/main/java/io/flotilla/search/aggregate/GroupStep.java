package io.flotilla.search.aggregate;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.Parts;
import io.flotilla.search.expression.Datum;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * GROUPBY. Groups are ordered by their values, so that the result does not depend on the shards.
 *
 * @param columns the columns whose values identify a group
 * @param reducers the reducers by the columns of their results
 */
record GroupStep(List<Integer> columns, Map<Integer, Reducer> reducers) implements Step.Collecting {
  private static final int GROUP_BYTES = 128;
  private static final int REDUCER_BYTES = 96;

  @Override
  public Step.State start(int width, Budget budget) {
    return new Groups(width, budget);
  }

  private final class Groups implements Step.State {
    private final int width;
    private final Budget budget;
    private final Map<List<Datum>, List<Accumulator>> groups = new HashMap<>();

    Groups(int width, Budget budget) {
      this.width = width;
      this.budget = budget;
    }

    @Override
    public boolean keeps(Datum[] row) {
      return false;
    }

    /** A row with lists belongs to one group for each combination of their items. */
    @Override
    public void add(Datum[] row) {
      for (long combination = 0; ; combination++) {
        List<Datum> key = new ArrayList<>(columns.size());
        long rest = combination;
        for (int column : columns) {
          List<Datum> items = row[column].items();
          key.add(items.isEmpty() ? Datum.None.NULL : items.get((int) (rest % items.size())));
          rest /= Math.max(1, items.size());
        }
        if (rest > 0) {
          return;
        }
        group(key).forEach(accumulator -> accumulator.add(row, budget));
      }
    }

    private List<Accumulator> group(List<Datum> key) {
      budget.work(10L * (1 + key.size() + reducers.size()));
      return groups.computeIfAbsent(
          key,
          absent -> {
            budget.hold(
                GROUP_BYTES
                    + new Datum.Items(key).bytes()
                    + (long) REDUCER_BYTES * reducers.size());
            return reducers.values().stream().map(Reducer::start).toList();
          });
    }

    @Override
    public List<Reply> encode() {
      List<Reply> items = new ArrayList<>();
      groups.forEach((key, accumulators) ->
          items.add(
              Reply.array(
                  Rows.encode(key, budget),
                  Reply.array(
                      accumulators.stream()
                          .map(each -> Rows.encode(each.state(), budget))
                          .toList()))));
      return items;
    }

    @Override
    public void merge(Reply item, Function<Reply, Datum[]> rows) {
      Iterator<? extends Reply> states = Parts.list(Parts.at(item, 1)).iterator();
      for (Accumulator accumulator : group(Rows.decode(Parts.at(item, 0)))) {
        accumulator.merge(Rows.decode(states.next()), budget);
      }
    }

    @Override
    public List<Datum[]> finish() {
      List<SortStep.Key> order =
          columns.stream().map(column -> new SortStep.Key(column, false)).toList();
      Step.State sorted = new SortStep(order, SortStep.UNLIMITED).start(width, budget);
      groups.forEach((key, accumulators) -> {
        Datum[] row = Rows.empty(width);
        for (int i = 0; i < key.size(); i++) {
          row[columns.get(i)] = key.get(i);
        }
        Iterator<Accumulator> results = accumulators.iterator();
        reducers.keySet().forEach(column -> row[column] = results.next().result());
        sorted.add(row);
      });
      return sorted.finish();
    }
  }
}
