package io.flotilla.bench.search;

import io.flotilla.bench.server.BenchException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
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

  private static final int TURNS = 8;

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

  /**
   * Measures indexes of one corpus. They load one after another, and alternate in each query.
   *
   * @return the figures of each index by their descriptions, which include their units
   */
  public static List<Map<String, Double>> run(List<IndexMeasurement> all) throws IOException {
    List<List<Query>> queries = new ArrayList<>();
    for (IndexMeasurement each : all) {
      each.load();
      queries.add(each.queries());
    }
    IndexMeasurement first = all.getFirst();
    for (int i = 0; i < queries.getFirst().size(); i++) {
      int kind = i;
      List<Query> alike = queries.stream().map(each -> each.get(kind)).toList();
      alternate(alike, first.warmUp);
      alike.forEach(query -> query.nanos.reset());
      alternate(alike, first.duration);
      alike.forEach(Query::addFigures);
    }
    for (IndexMeasurement each : all) {
      each.measureRecall();
    }
    return all.stream().map(each -> each.figures).toList();
  }

  private static void alternate(List<Query> queries, Duration each) throws IOException {
    for (int turn = 0; turn < TURNS; turn++) {
      for (Query query : turn % 2 == 0 ? queries : queries.reversed()) {
        query.repeat(each.dividedBy(TURNS));
      }
    }
  }

  private void load() throws IOException {
    long start = System.nanoTime();
    index.load();
    figures.put(
        "Writes per second, until searchable", corpus.size() * 1e9 / (System.nanoTime() - start));
    figures.put("From the first write until idle, s", (index.settle() - start) / 1e9);
    figures.put(
        "File bytes per document of " + Math.round(corpus.valueBytes()) + " bytes",
        (double) index.fileBytes() / corpus.size());
  }

  private List<Query> queries() {
    Vectors vectors = corpus.vectors();
    if (vectors != null) {
      List<float[]> queries = queryVectors(vectors);
      return List.of(
          new Query(
              "KNN 10", i -> {}, i -> requirePage(index.findNearest(queries.get(i % QUERIES)))));
    } else if (corpus.words() > 0) {
      return List.of(
          new Query(
              "Search for two words",
              i -> {},
              i ->
                  requirePage(index.findWords(Corpus.word(1 + i % 20), Corpus.word(21 + i % 47)))));
    }
    return List.of(
        new Query("Search by tag", i -> {}, i -> requireFound(document(i), document(i))),
        new Query(
            "Search by tag after each write",
            i -> index.replace(document(i), corpus.size() + i),
            i -> requireFound(document(i), corpus.size() + i)));
  }

  private List<float[]> queryVectors(Vectors vectors) {
    return IntStream.range(corpus.size(), corpus.size() + QUERIES).mapToObj(vectors::get).toList();
  }

  private void measureRecall() throws IOException {
    Vectors vectors = corpus.vectors();
    if (vectors == null) {
      return;
    }
    List<float[]> queries = queryVectors(vectors);
    List<Set<Integer>> exact =
        vectors.exactNeighbors(queries, corpus.size(), MeasuredIndex.RESULTS);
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

  /** One kind of query, and its latencies. */
  private final class Query {
    private final String name;
    private final Request untimed;
    private final Request timed;
    private final Histogram nanos = new Histogram(3);
    private int sequence;

    Query(String name, Request untimed, Request timed) {
      this.name = name;
      this.untimed = untimed;
      this.timed = timed;
    }

    void repeat(Duration time) throws IOException {
      long end = System.nanoTime() + time.toNanos();
      do {
        untimed.run(sequence);
        long start = System.nanoTime();
        timed.run(sequence++);
        nanos.recordValue(System.nanoTime() - start);
      } while (System.nanoTime() - end < 0);
    }

    void addFigures() {
      figures.put(name + ": p50, ms", nanos.getValueAtPercentile(50) / 1e6);
      figures.put(name + ": p99, ms", nanos.getValueAtPercentile(99) / 1e6);
    }
  }
}
