package io.flotilla.search.aggregate;

import io.flotilla.search.common.Budget;
import io.flotilla.search.expression.Datum;
import java.util.List;

/** The accumulator for FIRST_VALUE. */
final class FirstValue implements Accumulator {
  private final int column;
  private final SortStep.Key by;

  /** The first row's sort value, its order among ties, and its result. */
  private List<Datum> first = List.of();

  private long heldBytes;

  FirstValue(int column, SortStep.Key by) {
    this.column = column;
    this.by = by;
  }

  @Override
  public void add(Datum[] row, Budget budget) {
    merge(List.of(row[by.column()], row[Rows.ORDER], row[column]), budget);
  }

  @Override
  public List<Datum> state() {
    return first;
  }

  @Override
  public void merge(List<Datum> other, Budget budget) {
    budget.work(other.get(0).bytes() / 8);
    int order = first.isEmpty() ? -1 : Datum.compare(other.get(0), first.get(0), by.descending());
    if (order < 0 || (order == 0 && Datum.compare(other.get(1), first.get(1), false) < 0)) {
      budget.release(heldBytes);
      heldBytes = new Datum.Items(other).bytes();
      budget.hold(heldBytes);
      first = other;
    }
  }

  @Override
  public Datum result() {
    return first.getLast().exists() ? first.getLast() : Datum.None.NULL;
  }
}
