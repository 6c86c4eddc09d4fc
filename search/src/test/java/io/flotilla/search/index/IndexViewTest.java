package io.flotilla.search.index;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.apache.lucene.index.IndexReader;
import org.apache.lucene.index.LeafReaderContext;
import org.apache.lucene.index.MultiReader;
import org.junit.jupiter.api.Test;

final class IndexViewTest {
  /** Has many parts, so that Lucene takes long to build its context. */
  private static IndexView newView() throws IOException {
    IndexReader empty = new MultiReader();
    IndexReader[] parts = Stream.generate(() -> empty).limit(20_000).toArray(IndexReader[]::new);
    return new IndexView(new MultiReader(parts, false), new int[0], 0, 0);
  }

  @Test
  void concurrentFirstSearchesGetTheSameLeaves() throws Exception {
    try (ExecutorService other = Executors.newSingleThreadExecutor()) {
      for (int i = 0; i < 30; i++) {
        try (IndexView view = newView()) {
          CyclicBarrier start = new CyclicBarrier(2);
          Future<List<LeafReaderContext>> theirs =
              other.submit(() -> {
                start.await();
                return view.leaves();
              });
          start.await();

          assertThat(view.leaves()).isSameAs(theirs.get());
        }
      }
    }
  }
}
