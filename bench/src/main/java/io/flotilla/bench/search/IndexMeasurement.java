package io.flotilla.bench.search;

import io.flotilla.bench.server.BenchException;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.HdrHistogram.Histogram;

/**
 * Loads a corpus into one index, and times the queries of one client while checking their results.
 */
public final class IndexMeasurement {
  /** The number of query vectors. They follow the indexed ones, and are not indexed themselves. */
  public static final int QUERIES = 200;

  /** A prime that spreads consecutive requests over the documents. */
  private static final long STRIDE = 7919;

  private interface Request {
    void run(int sequence) throws IOException;
  }

  private final MeasuredIndex index;
  private final Corpus corpus;
  private final Duration warmUp;
  private final Duration duration;
  private final Map<String, Double> figures = new LinkedHashMap<>();

  /** Both durations apply to each kind of query. */
  public IndexMeasurement(MeasuredIndex index, Corpus corpus, Duration warmUp, Duration duration) {
    this.index = index;
    this.corpus = corpus;
    this.warmUp = warmUp;
    this.duration = duration;
  }

  /** Returns the figures by their descriptions, which include their units. */
  public Map<String, Double> run() throws IOException {
    long start = System.nanoTime();
    index.load();
    figures.put(
        "Writes per second, until searchable", corpus.size() * 1e9 / (System.nanoTime() - start));
    figures.put("From the first write until idle, s", (index.settle() - start) / 1e9);
    figures.put(
        "File bytes per document of " + Math.round(corpus.valueBytes()) + " bytes",
        (double) index.fileBytes() / corpus.size());
    Vectors vectors = corpus.vectors();
    if (vectors != null) {
      nearest(vectors);
    } else if (corpus.words() > 0) {
      time(
          "Search for two words",
          i -> {},
          i -> requirePage(index.findWords(Corpus.word(1 + i % 20), Corpus.word(21 + i % 47))));
    } else {
      time("Search by tag", i -> {}, i -> requireFound(document(i), document(i)));
      time(
          "Search by tag after each write",
          i -> index.replace(document(i), corpus.size() + i),
          i -> requireFound(document(i), corpus.size() + i));
    }
    return figures;
  }

  private void nearest(Vectors vectors) throws IOException {
    List<float[]> queries =
        IntStream.range(corpus.size(), corpus.size() + QUERIES).mapToObj(vectors::get).toList();
    List<Set<Integer>> exact =
        vectors.exactNeighbors(queries, corpus.size(), MeasuredIndex.RESULTS);
    time("KNN 10", i -> {}, i -> requirePage(index.findNearest(queries.get(i % QUERIES))));
    long found = 0;
    for (int i = 0; i < QUERIES; i++) {
      found +=
          index.findNearest(queries.get(i)).stream()
              .distinct()
              .filter(exact.get(i)::contains)
              .count();
    }
    figures.put("KNN 10: recall", (double) found / (QUERIES * MeasuredIndex.RESULTS));
  }

  private int document(int sequence) {
    return Math.floorMod(sequence * STRIDE, corpus.size());
  }

  private void requireFound(int number, int id) throws IOException {
    List<Integer> found = index.findId(id);
    if (!found.equals(List.of(number))) {
      throw new BenchException("a search for document " + number + " found " + found);
    }
  }

  private static void requirePage(List<Integer> found) {
    if (found.size() != MeasuredIndex.RESULTS) {
      throw new BenchException("a search found " + found + " instead of a full page");
    }
  }

  private void time(String name, Request untimed, Request timed) throws IOException {
    Histogram nanos = new Histogram(3);
    int sequence = 0;
    for (Duration phase : List.of(warmUp, duration)) {
      nanos.reset();
      long end = System.nanoTime() + phase.toNanos();
      do {
        untimed.run(sequence);
        long start = System.nanoTime();
        timed.run(sequence++);
        nanos.recordValue(System.nanoTime() - start);
      } while (System.nanoTime() - end < 0);
    }
    figures.put(name + ": p50, ms", nanos.getValueAtPercentile(50) / 1e6);
    figures.put(name + ": p99, ms", nanos.getValueAtPercentile(99) / 1e6);
  }
}
