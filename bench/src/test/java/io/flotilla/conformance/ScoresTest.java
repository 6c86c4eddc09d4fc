package io.flotilla.conformance;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** The score is published, so it must match the lists it is computed from. */
final class ScoresTest {
  private static final Path ROOT = Path.of("..");
  private static final Path LISTS = ROOT.resolve("bench/conformance");

  private static Path list(String kind, Mode mode) {
    return LISTS.resolve(kind + "-7.0.15" + mode.suffix() + ".json");
  }

  private static Score.Row row(int of, int passing, int left) {
    return new Score.Row(of, passing, new TreeMap<>(Map.of("needs x", left)));
  }

  @Test
  void failedIsTotalMinusPassingAndExcluded() {
    Score score = new Score(new TreeMap<>(Map.of("unit/a", row(10, 6, 3), "unit/b", row(5, 5, 0))));

    assertThat(score.total()).isEqualTo(15);
    assertThat(score.passing()).isEqualTo(11);
    assertThat(score.failed()).isEqualTo(1);
    assertThat(score.exclusions()).containsOnly(Map.entry("needs x", 3));
    assertThatThrownBy(() -> row(5, 4, 2)).isInstanceOf(ConformanceException.class);
  }

  @Test
  void partialRunKeepsOtherRows() {
    Score before =
        new Score(new TreeMap<>(Map.of("unit/a", row(10, 6, 3), "unit/b", row(5, 5, 0))));
    Score after = before.with(new Score(new TreeMap<>(Map.of("unit/a", row(10, 7, 3)))));

    assertThat(after.passing()).isEqualTo(12);
    assertThat(after.total()).isEqualTo(15);
  }

  /** Run with -Dreference.write=true to regenerate it from the recorded results. */
  @Test
  void pageMatchesRecordedResults() throws IOException {
    ConformancePage page = new ConformancePage(LISTS, "7.0.15");
    if (Boolean.getBoolean("reference.write")) {
      page.write(ROOT);
    }

    assertThat(Files.readString(ROOT.resolve("docs/reference/conformance.md")))
        .isEqualTo(page.markdown());
  }

  @Test
  void everyRecordedFailureHasAName() {
    assertThat(RecordedRun.readAll(LISTS, "7.0.15"))
        .isNotEmpty()
        .allSatisfy(run -> assertThat(run.failures()).hasSize(run.score().failed()));
  }

  @Test
  void pageNamesFailuresAndLeavesMissingResultsEmpty(@TempDir Path lists) throws IOException {
    Score.Row complete = new Score.Row(3, 3, new TreeMap<>());
    Score one = new Score(new TreeMap<>(Map.of("unit/quit", complete)));
    Score three =
        new Score(new TreeMap<>(Map.of("unit/quit", complete, "unit/sort", row(3, 1, 1))));
    new Scores("7.0.15", new TreeMap<>(Map.of(1, one, 3, three)))
        .write(lists.resolve("score-7.0.15.json"));
    Files.writeString(lists.resolve("redis-7.0.15.json"), "{\"unit/sort\": [\"a\", \"b\", \"c\"]}");
    Files.writeString(
        lists.resolve("exceptions-7.0.15-3-shards.json"), "{\"unit/sort\": [\"b\", \"c\"]}");
    Files.writeString(lists.resolve("skips.txt"), "unit/sort | needs x | b\n");
    Files.createFile(lists.resolve("skips-cluster.txt"));
    Files.createFile(lists.resolve("skips-several-shards.txt"));

    assertThat(new ConformancePage(lists, "7.0.15").markdown())
        .contains("## Failures\n\n- Cluster, 3 shards: \"c\" in unit/sort.\n\n")
        .contains("| needs x | | 1 |\n")
        .contains("Every test passes in unit/quit.");
  }

  @Test
  void editRemovesHashTagsAndDatabase9() {
    String tests = "r mget a{t} b{t}; r SELECT 9; r swapdb 1 9; r select 90 {singledb:skip}";

    assertThat(new Setup(Mode.PLAIN, 3, true).edit(tests))
        .isEqualTo("r mget a.t. b.t.; r SELECT 0; r swapdb 1 0; r select 90 {untagged}");
    assertThat(new Setup(Mode.PLAIN, 3, false).edit(tests)).isEqualTo(tests);
  }

  @Test
  void scoreCoversEveryReferenceTest() {
    Score one = requireNonNull(Scores.read(list("score", Mode.CLUSTER)).byShards().get(1));

    assertThat(one.rows().keySet()).containsAll(Units.ALL);
    assertThat(one.total()).isGreaterThanOrEqualTo(1746);
  }

  @ParameterizedTest
  @EnumSource
  void scoreAgreesWithTheListsOfTests(Mode mode) {
    NamesByUnit reference = NamesByUnit.read(list("redis", mode));
    NamesByUnit passing = new Setup(mode, 1, false).passing(LISTS, "7.0.15");

    requireNonNull(Scores.read(list("score", mode)).byShards().get(1))
        .rows()
        .forEach((unit, row) -> {
          assertThat(row.total()).as(unit).isEqualTo(reference.of(unit).size());
          assertThat(row.passing()).as(unit).isLessThanOrEqualTo(passing.of(unit).size());
        });
  }

  /** Otherwise a test could stop passing, or running, without being reported. */
  @Test
  void everyTestThatAScoreCountsMustPass() {
    for (RecordedRun run : RecordedRun.readAll(LISTS, "7.0.15")) {
      NamesByUnit passing = run.setup().passing(LISTS, "7.0.15");

      assertThat(run.score().rows())
          .as(run.title())
          .allSatisfy((unit, row) -> assertThat(passing.of(unit)).hasSize(row.passing()));
    }
  }

  /** A stale exclusion would mislead readers. */
  @ParameterizedTest
  @CsvSource({"CLUSTER,1,false", "PLAIN,1,false", "PLAIN,3,false", "PLAIN,3,true"})
  void passingTestsAreNotExcluded(Mode mode, int shards, boolean withoutHashTags) {
    Setup setup = new Setup(mode, shards, withoutHashTags);
    SkipList skips = setup.skips(LISTS);
    NamesByUnit passing = setup.passing(LISTS, "7.0.15");
    for (SkipList.Line line : skips.lines()) {
      List<String> names = passing.of(line.unit()).stream().filter(line::covers).toList();
      assertThat(names).as(line.toString()).isEmpty();
    }
  }
}
