package io.flotilla.search.request;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.Parts;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.index.IndexView;
import io.flotilla.search.match.ShardSearch;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.FieldType;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** FT.TAGVALS: the distinct tags of a field, in the order of their bytes. */
record TagValues(IndexDefinition definition, FieldDefinition field) implements SearchRequest {
  private static final int TAG_BYTES = 128;

  static TagValues parse(IndexDefinition definition, String name) {
    FieldDefinition field = definition.field(name);
    if (field == null || field.type() != FieldType.TAG) {
      throw new CommandException(field == null ? "No such field" : "Not a tag field");
    }
    return new TagValues(definition, field);
  }

  @Override
  public Reply runOnShard(IndexView view, SlotSet excluded, RequestLimits limits)
      throws IOException {
    Budget budget = limits.newBudget();
    Set<String> tags = new HashSet<>();
    new ShardSearch(definition, view, excluded, budget)
        .forEachTerm(field, tag -> add(tag, tags, budget));
    return Reply.array(tags.stream().map(Reply::bulk).toList());
  }

  @Override
  public SearchResult merge(List<Reply> parts, boolean resp3, RequestLimits limits) {
    Budget budget = limits.newBudget();
    Set<String> tags = new TreeSet<>();
    parts.forEach(
        part -> Parts.list(part).forEach(tag -> add(Datum.decode(tag).text(), tags, budget)));
    return new SearchResult.Complete(new Reply.Set(tags.stream().map(Reply::bulk).toList()));
  }

  private static void add(String tag, Set<String> tags, Budget budget) {
    budget.hold(tags.add(tag) ? TAG_BYTES + 2L * tag.length() : 0);
  }
}
