package io.flotilla.search.aggregate;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.Page;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.expression.Expression;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.function.Function;

/** A step of a pipeline. Immutable. */
sealed interface Step {
  /** A step that needs one row at a time. */
  sealed interface PerRow extends Step {
    /** Updates the row, and returns whether to keep it. */
    boolean process(Datum[] row, Budget budget);
  }

  /** A step that needs all rows. The shards run the first one, and their states are merged. */
  sealed interface Collecting extends Step permits SortStep, GroupStep {
    State start(int width, Budget budget);
  }

  /** The state of a collecting step. */
  interface State {
    /** Whether the row itself would be kept, so that its other columns must be loaded. */
    boolean keeps(Datum[] row);

    void add(Datum[] row);

    /** The state as items for another node. */
    List<Reply> encode();

    /** Adds one item of another node's state. The function decodes a whole row. */
    void merge(Reply item, Function<Reply, Datum[]> rows);

    List<Datum[]> finish();
  }

  /** APPLY. */
  record Apply(Expression expression, int column) implements PerRow {
    @Override
    public boolean process(Datum[] row, Budget budget) {
      row[column] = expression.evaluate(row, budget);
      return true;
    }
  }

  /** FILTER. */
  record Filter(Expression expression) implements PerRow {
    @Override
    public boolean process(Datum[] row, Budget budget) {
      return expression.evaluate(row, budget).isTrue();
    }
  }

  /** LIMIT. */
  record Limit(Page page) implements Step {}
}
