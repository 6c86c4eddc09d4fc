package io.flotilla.bench;

import io.flotilla.bench.search.ClusterIndex;
import io.flotilla.bench.search.Corpus;
import io.flotilla.bench.search.IndexMeasurement;
import io.flotilla.bench.search.LuceneAlone;
import io.flotilla.bench.search.MeasuredIndex;
import io.flotilla.bench.search.Recovery;
import io.flotilla.bench.search.Vectors;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.Workspace;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import tools.jackson.databind.node.ObjectNode;

/** Measures indexes on three nodes, and the same documents and queries on Lucene alone. */
@Command(
    name = "search",
    description = "Indexing, queries, recall and recovery on three nodes, versus Lucene alone.")
final class SearchBenchmark implements Callable<Integer> {
  private static final List<String> PARTS =
      List.of("tags", "text", "vectors", "failover", "restart");

  /** With fewer documents, some queries would not fill a page. */
  private static final int MIN_DOCUMENTS = 2000;

  /** A run of this size is published as a table of its own. */
  private static final int LARGE = 1_000_000;

  private static final int WARM_UP_DOCUMENTS = 100_000;
  private static final int WORDS = 100;

  @Mixin private Options options = new Options();
  @Spec private CommandSpec spec = CommandSpec.create();

  @Option(
      names = "--documents",
      paramLabel = "N",
      description = "Documents with only tags. Default: 100000, or 2000 with --quick.")
  private @Nullable Integer documents;

  @Option(
      names = "--texts",
      paramLabel = "N",
      description = "Documents with 100 words. Default: a quarter of --documents.")
  private @Nullable Integer texts;

  @Option(
      names = "--vectors",
      paramLabel = "N",
      description = "Documents with a vector. Default: a quarter of --documents.")
  private @Nullable Integer vectorCount;

  @Option(
      names = "--vector-file",
      paramLabel = "FILE",
      description =
          "An fvecs file with the vectors and 200 more as queries, of at most 1,024 dimensions. Default: synthetic clusters.")
  private @Nullable Path vectorFile;

  @Option(names = "--shards", paramLabel = "N", description = "Default: ${DEFAULT-VALUE}.")
  private int shards = 3;

  @Option(
      names = "--only",
      paramLabel = "PART",
      split = ",",
      description =
          "Any of tags, text, vectors, failover and restart. The last two use the indexes of the others. Default: all.")
  private List<String> parts = new ArrayList<>(PARTS);

  @Option(
      names = "--against",
      paramLabel = "DIR",
      description = "Also measure another build's indexing, and its queries in alternating turns.")
  private @Nullable Path other;

  @Override
  public Integer call() throws IOException {
    int tagged = size(documents, options.quick() ? MIN_DOCUMENTS : 100_000);
    List<Corpus> corpora = corpora(tagged);
    Path launcher = other == null ? null : FlotillaTarget.launcherIn(other);
    Report report = new Report(tagged >= LARGE ? "search-large" : "search", Map.of());
    report.flag("arguments", String.join(" ", spec.commandLine().getParseResult().originalArgs()));
    report.flag("shards", shards);
    report.flag("seconds per measurement", duration().toMillis() / 1000.0);
    report.flag("seconds of warm-up of each row", warmUp().toSeconds());
    try (Workspace workspace = new Workspace();
        FlotillaTarget cluster = FlotillaTarget.startPlain(workspace, shards);
        FlotillaTarget theirs =
            launcher == null
                ? null
                : FlotillaTarget.startPlain(workspace, shards, "other", launcher)) {
      List<FlotillaTarget> clusters = theirs == null ? List.of(cluster) : List.of(cluster, theirs);
      warmUpIndexing(workspace, clusters, Math.min(tagged, WARM_UP_DOCUMENTS));
      for (Corpus corpus : corpora) {
        compare(workspace, clusters, corpus, report);
      }
      recover(cluster, corpora, report);
    }
    System.out.println();
    report.printRows("documents", "measure", "flotilla", "lucene", "other");
    report.write(options.results());
    return 0;
  }

  private static int size(@Nullable Integer given, int fallback) {
    if (given != null && given < MIN_DOCUMENTS) {
      throw new BenchException(
          "an index needs at least " + MIN_DOCUMENTS + " documents, not " + given);
    }
    return given != null ? given : Math.max(MIN_DOCUMENTS, fallback);
  }

  private List<Corpus> corpora(int tagged) {
    int count = size(vectorCount, tagged / 4);
    Vectors vectors =
        vectorFile == null
            ? Vectors.synthetic()
            : Vectors.read(vectorFile, count + IndexMeasurement.QUERIES);
    List<Corpus> corpora =
        Stream.of(
                new Corpus("tags", tagged, 0, null),
                new Corpus("text", size(texts, tagged / 4), WORDS, null),
                new Corpus("vectors", count, 0, vectors))
            .filter(corpus -> parts.contains(corpus.name()))
            .toList();
    if (corpora.isEmpty() || !PARTS.containsAll(parts)) {
      throw new BenchException(
          "--only needs tags, text or vectors, and may add failover and restart; got " + parts);
    }
    return corpora;
  }

  private Duration duration() {
    return options.measureOr(Duration.ofSeconds(options.quick() ? 1 : 4));
  }

  private Duration warmUp() {
    return options.rowWarmUp();
  }

  private static void warmUpIndexing(Workspace workspace, List<FlotillaTarget> clusters, int size)
      throws IOException {
    Corpus corpus = new Corpus("warm-up", size, 0, null);
    try (MeasuredIndex alone = new LuceneAlone(workspace.directory(corpus.name()), corpus)) {
      alone.load();
    }
    for (FlotillaTarget cluster : clusters) {
      try (ClusterIndex index = new ClusterIndex(cluster, corpus)) {
        index.load();
        index.flushAll();
        index.settle();
      }
    }
  }

  private void compare(
      Workspace workspace, List<FlotillaTarget> clusters, Corpus corpus, Report report)
      throws IOException {
    try (MeasuredIndex ours = new ClusterIndex(clusters.getFirst(), corpus);
        MeasuredIndex theirs =
            clusters.size() > 1 ? new ClusterIndex(clusters.getLast(), corpus) : null;
        MeasuredIndex alone = new LuceneAlone(workspace.directory(corpus.name()), corpus)) {
      // One JVM compiles its code in a third of the time of three.
      Map<String, Double> baseline =
          measure(List.of(alone), corpus, warmUp().dividedBy(3)).getFirst();
      List<MeasuredIndex> indexes = theirs == null ? List.of(ours) : List.of(ours, theirs);
      List<Map<String, Double>> figures = measure(indexes, corpus, warmUp());
      String label = String.format(Locale.ROOT, "%,d with %s", corpus.size(), corpus.name());
      for (Map.Entry<String, Double> figure : figures.getFirst().entrySet()) {
        String measure = figure.getKey();
        ObjectNode row = add(report, label, measure, figure.getValue());
        row.put("lucene", baseline.get(measure));
        if (theirs != null) {
          row.put("other", figures.getLast().get(measure));
        }
      }
      for (MeasuredIndex index : indexes) {
        index.settle();
      }
    }
    Vectors vectors = corpus.vectors();
    if (vectors != null) {
      report.flag("vectors", vectors.description());
    }
  }

  private List<Map<String, Double>> measure(
      List<MeasuredIndex> indexes, Corpus corpus, Duration warmUp) throws IOException {
    return IndexMeasurement.run(
        indexes.stream()
            .map(each -> new IndexMeasurement(each, corpus, warmUp, duration()))
            .toList());
  }

  private void recover(FlotillaTarget cluster, List<Corpus> corpora, Report report) {
    if (parts.contains("failover")) {
      for (int round = 0; round < options.roundsOr(1); round++) {
        Recovery recovery = Recovery.afterFailover(cluster, corpora);
        add(report, "All", "From a leader's SIGKILL to a write, s", recovery.keysSeconds());
        add(report, "All", "From a leader's SIGKILL to a search, s", recovery.searchSeconds());
      }
    }
    if (parts.contains("restart")) {
      Recovery recovery = Recovery.afterRestart(cluster, corpora);
      add(report, "All", "From a restart to the keys, s", recovery.keysSeconds());
      add(report, "All", "From a restart to a search, s", recovery.searchSeconds());
    }
  }

  private static ObjectNode add(Report report, String label, String measure, double value) {
    System.out.printf(Locale.ROOT, "%-24s %-44s %12.3f%n", label, measure, value);
    return report.row().put("documents", label).put("measure", measure).put("flotilla", value);
  }
}
