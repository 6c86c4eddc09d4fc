package io.flotilla.search.match;

import java.util.List;
import java.util.function.Consumer;
import org.apache.lucene.search.Query;

/** A clause whose text terms are those of its parts. */
record Composite(List<? extends Clause> parts, Clause query) implements Clause {
  @Override
  public Query toQuery(ShardSearch shard) {
    return query.toQuery(shard);
  }

  @Override
  public void forEachTerm(Consumer<TextTerm> visitor) {
    parts.forEach(part -> part.forEachTerm(visitor));
  }
}
