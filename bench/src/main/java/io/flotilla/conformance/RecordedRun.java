package io.flotilla.conformance;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The recorded result of one {@link Setup}.
 *
 * @param failures the tests that neither pass nor are excluded
 */
record RecordedRun(Setup setup, Score score, List<Failure> failures) {
  record Failure(String unit, String test) {}

  /** Reads every result in this directory, those of the cluster port first. */
  static List<RecordedRun> readAll(Path lists, String version) {
    List<RecordedRun> runs = new ArrayList<>();
    runs.addAll(read(lists, version, Mode.CLUSTER, false));
    runs.addAll(read(lists, version, Mode.PLAIN, false));
    runs.addAll(read(lists, version, Mode.PLAIN, true));
    return runs;
  }

  private static List<RecordedRun> read(
      Path lists, String version, Mode mode, boolean withoutHashTags) {
    Path file =
        lists.resolve("score-" + version + Setup.scoreSuffix(mode, withoutHashTags) + ".json");
    List<RecordedRun> runs = new ArrayList<>();
    if (Files.exists(file)) {
      Scores.read(file)
          .byShards()
          .forEach((shards, score) -> {
            Setup setup = new Setup(mode, shards, withoutHashTags);
            runs.add(new RecordedRun(setup, score, failures(lists, version, setup, score)));
          });
    }
    return runs;
  }

  /** A score has only counts, so the names come from the lists of tests. */
  private static List<Failure> failures(Path lists, String version, Setup setup, Score score) {
    if (score.failed() == 0) {
      return List.of();
    }
    NamesByUnit exceptions = NamesByUnit.readOrNone(setup.exceptionsFile(lists, version));
    NamesByUnit reference = NamesByUnit.readOrNone(setup.referenceFile(lists, version));
    SkipList skips = setup.skips(lists);
    List<Failure> failures = new ArrayList<>();
    score
        .rows()
        .forEach((unit, row) -> {
          if (row.failed() > 0) {
            // A file in which no test passes has no entry.
            exceptions.names().getOrDefault(unit, reference.of(unit)).stream()
                .filter(test -> !skips.covers(unit, test))
                .forEach(test -> failures.add(new Failure(unit, test)));
          }
        });
    return failures;
  }

  String shards() {
    return setup.shards() == 1 ? "one shard" : setup.shards() + " shards";
  }

  String title() {
    return (setup.mode() == Mode.PLAIN ? "Plain, " : "Cluster, ")
        + shards()
        + (setup.withoutHashTags() ? ", no hash tags" : "");
  }

  int excluded() {
    return score.total() - score.passing() - score.failed();
  }
}
