package io.flotilla.search.expression;

import io.flotilla.search.common.Budget;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.ArrayList;
import java.util.List;

/** Builds the names and values of one result, and reserves their memory. */
public final class FieldsReply {
  private final Budget budget;
  private final List<Reply> namesAndValues = new ArrayList<>();

  /** Starts an empty result. */
  public FieldsReply(Budget budget) {
    this.budget = budget;
    budget.hold(4L * ReplySize.ELEMENT_BYTES);
  }

  /** Adds a property, unless it is missing. */
  public void add(String name, Datum value) {
    if (value != Datum.None.MISSING) {
      add(Ascii.bytes(name), value.toReply());
    }
  }

  /** Adds a property. */
  public void add(byte[] name, Reply value) {
    budget.hold(ReplySize.of(value) + ReplySize.ELEMENT_BYTES + name.length);
    namesAndValues.add(Reply.bulk(name));
    namesAndValues.add(value);
  }

  /** The result as a map. */
  public Reply build() {
    return new Reply.Map(namesAndValues);
  }
}
