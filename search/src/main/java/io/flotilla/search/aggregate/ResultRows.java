package io.flotilla.search.aggregate;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.DocumentAddress;
import io.flotilla.search.common.Page;
import io.flotilla.search.expression.Datum;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;

/** The rows at the end of a pipeline. If they defer content, their last column has its address. */
public final class ResultRows {
  private final long total;
  private final List<Datum[]> rows;
  private final Columns columns;

  private ResultRows(long total, List<Datum[]> rows, Columns columns) {
    this.total = total;
    this.rows = List.copyOf(rows);
    this.columns = columns;
  }

  /** Runs the steps of the client's node on the merged rows. */
  static ResultRows of(
      long matches, List<Datum[]> merged, List<Step> steps, Columns columns, Budget budget) {
    long total = matches;
    List<Datum[]> rows = merged;
    for (Step step : steps) {
      rows = run(step, rows, columns.width(), budget);
      total = step instanceof GroupStep || step instanceof Step.Filter ? rows.size() : total;
    }
    return new ResultRows(total, rows, columns);
  }

  private static List<Datum[]> run(Step step, List<Datum[]> rows, int width, Budget budget) {
    return switch (step) {
      case Step.Limit limit -> limit.page().of(rows);
      case Step.PerRow perRow ->
          rows.stream()
              .filter(row -> {
                boolean isKept = perRow.process(row, budget);
                budget.releaseScratch();
                budget.hold(step instanceof Step.Apply apply ? row[apply.column()].bytes() : 0);
                return isKept;
              })
              .toList();
      case Step.Collecting collecting -> {
        Step.State state = collecting.start(width, budget);
        rows.forEach(state::add);
        yield state.finish();
      }
    };
  }

  /** The number of rows before the final SORTBY and LIMIT. */
  public long total() {
    return total;
  }

  /** The number of rows. */
  public int size() {
    return rows.size();
  }

  /** The heap size. */
  public long bytes() {
    return rows.stream().mapToLong(Rows::bytes).sum();
  }

  /** The documents whose content these rows need: one for each, or none. */
  public List<DocumentAddress> documents(Page page) {
    return page.of(rows).stream().filter(columns::hasAddress).map(Rows::address).toList();
  }

  /** Returns the names and values of some rows, given the content of their documents. */
  public List<Reply> print(Page page, List<Reply> contents, Budget budget) {
    List<Reply> printed = new ArrayList<>();
    for (Datum[] row : page.of(rows)) {
      Datum[] whole = contents.isEmpty() ? row : columns.with(row, contents.get(printed.size()));
      printed.add(columns.print(whole, budget));
    }
    return printed;
  }
}
