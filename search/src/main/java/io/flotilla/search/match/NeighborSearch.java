package io.flotilla.search.match;

import io.flotilla.search.document.Layout;
import io.flotilla.search.document.ScannedVectors;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.index.IndexView;
import io.flotilla.search.schema.VectorOptions;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.apache.lucene.index.LeafReader;
import org.apache.lucene.index.LeafReaderContext;
import org.apache.lucene.search.AcceptDocs;
import org.apache.lucene.search.DocIdSetIterator;
import org.apache.lucene.search.TopKnnCollector;
import org.apache.lucene.search.Weight;
import org.apache.lucene.search.knn.KnnSearchStrategy;
import org.apache.lucene.util.Bits;
import org.apache.lucene.util.FixedBitSet;

/** KNN on one shard. It takes candidates from each segment's graph, or else scans the segment. */
final class NeighborSearch {
  /** A graph search computes at least this many distances for each candidate that it keeps. */
  private static final int VISITS_PER_CANDIDATE = 10;

  private final ShardSearch shard;
  private final Selection.Nearest nearest;
  private final Weight filter;
  private final boolean isFiltered;
  private final Ranking ranking;

  NeighborSearch(ShardSearch shard, Selection.Nearest nearest, Weight filter, boolean isFiltered) {
    this.shard = shard;
    this.nearest = nearest;
    this.filter = filter;
    this.isFiltered = isFiltered;
    this.ranking = shard.ranking(nearest.count(), false);
  }

  /** Returns the numbers of the nearest documents in ascending order. */
  int[] run() throws IOException {
    boolean isApproximate =
        nearest.target().field().vector().algorithm() == VectorOptions.Algorithm.HNSW
            && VectorOptions.isBounded(nearest.target().vector());
    for (LeafReaderContext leaf : shard.view().leaves()) {
      if (!(isApproximate && IndexView.hasGraphs(leaf) && searchGraph(leaf))) {
        shard.scan(List.of(leaf), filter, this::offer);
      }
    }
    return ranking.byNumber().stream().mapToInt(Ranking.Ranked::number).toArray();
  }

  /** Returns false if a scan is cheaper, or if the graph leads to too few matches. */
  private boolean searchGraph(LeafReaderContext leaf) throws IOException {
    LeafReader reader = leaf.reader();
    Bits accepted = shard.view().liveDocs(leaf);
    long matches = reader.numDocs();
    if (isFiltered) {
      FixedBitSet bits = new FixedBitSet(reader.maxDoc());
      matches = shard.scan(List.of(leaf), filter, hit -> bits.set(hit.document().doc()));
      accepted = bits;
    }
    // The visits grow in inverse proportion to the share of the documents that match.
    if (matches * matches < (long) VISITS_PER_CANDIDATE * nearest.candidates() * reader.maxDoc()) {
      return false;
    }
    TopKnnCollector found =
        new TopKnnCollector(nearest.candidates(), (int) matches, new KnnSearchStrategy.Hnsw(0)) {
          @Override
          public boolean collect(int doc, float similarity) {
            shard.budget().work((long) VISITS_PER_CANDIDATE * nearest.target().steps());
            return super.collect(doc, similarity);
          }
        };
    reader.searchNearestVectors(
        Layout.name(nearest.target().field()),
        nearest.target().vector(),
        found,
        AcceptDocs.fromLiveDocs(accepted, reader.maxDoc()));
    if (found.earlyTerminated() || found.numCollected() < nearest.candidates()) {
      return false;
    }
    shard.revisit(
        Arrays.stream(found.topDocs().scoreDocs)
            .mapToInt(hit -> leaf.docBase + hit.doc)
            .sorted()
            .toArray(),
        this::offer);
    DocIdSetIterator others = ScannedVectors.in(reader, nearest.target().field());
    IntStream.Builder outsideGraph = IntStream.builder();
    while (others.nextDoc() != DocIdSetIterator.NO_MORE_DOCS) {
      if (accepted.get(others.docID())) {
        outsideGraph.add(leaf.docBase + others.docID());
      }
    }
    shard.revisit(outsideGraph.build().toArray(), this::offer);
    return true;
  }

  private void offer(Hit hit) throws IOException {
    Datum distance = hit.distance(nearest.target());
    if (distance.exists()) {
      ranking.offer(hit, distance, 0);
    }
  }
}
