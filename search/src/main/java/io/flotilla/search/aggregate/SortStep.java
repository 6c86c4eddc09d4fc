package io.flotilla.search.aggregate;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.TopK;
import io.flotilla.search.expression.Datum;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;

/** SORTBY, which keeps only the first rows. */
record SortStep(List<Key> keys, int limit) implements Step.Collecting {
  static final int UNLIMITED = Integer.MAX_VALUE;

  record Key(int column, boolean descending) {}

  @Override
  public Step.State start(int width, Budget budget) {
    TopK<Datum[]> first = new TopK<>(limit, (a, b) -> compare(a, b, budget), Rows::bytes, budget);
    return new Step.State() {
      @Override
      public boolean keeps(Datum[] row) {
        Datum[] last = first.threshold();
        return last == null ? limit > 0 : compare(row, last, budget) < 0;
      }

      @Override
      public void add(Datum[] row) {
        first.offer(row);
      }

      @Override
      public List<Reply> encode() {
        return first.sorted().stream().map(row -> Rows.encode(Arrays.asList(row), budget)).toList();
      }

      @Override
      public void merge(Reply item, Function<Reply, Datum[]> rows) {
        add(rows.apply(item));
      }

      @Override
      public List<Datum[]> finish() {
        List<Datum[]> rows = first.sorted();
        for (int i = 0; i < rows.size(); i++) {
          rows.get(i)[Rows.ORDER] = Datum.of(i);
        }
        return rows;
      }
    };
  }

  private int compare(Datum[] a, Datum[] b, Budget budget) {
    for (Key key : keys) {
      budget.work(1 + a[key.column].bytes() / 64);
      int order = Datum.compare(a[key.column], b[key.column], key.descending);
      if (order != 0) {
        return order;
      }
    }
    return Datum.compare(a[Rows.ORDER], b[Rows.ORDER], false);
  }
}
