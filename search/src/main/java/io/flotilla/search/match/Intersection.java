package io.flotilla.search.match;

import java.util.List;
import java.util.function.Consumer;
import org.apache.lucene.search.BooleanClause;
import org.apache.lucene.search.BooleanQuery;
import org.apache.lucene.search.Query;

/** Matches the documents that match all parts, and whose words are close enough. */
record Intersection(List<Clause> parts, Proximity proximity) implements Clause {
  @Override
  public Query toQuery(ShardSearch shard) {
    BooleanQuery.Builder all = new BooleanQuery.Builder();
    parts.forEach(part -> all.add(part.toQuery(shard), BooleanClause.Occur.MUST));
    return proximity.equals(Proximity.ANY)
        ? all.build()
        : new ProximityQuery(all.build(), this, shard);
  }

  @Override
  public void forEachTerm(Consumer<TextTerm> visitor) {
    parts.forEach(part -> part.forEachTerm(visitor));
  }

  @Override
  public Clause within(Proximity other) {
    return new Intersection(parts, other);
  }
}
