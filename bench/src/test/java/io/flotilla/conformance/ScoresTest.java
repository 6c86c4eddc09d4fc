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
import org.junit.jupiter.params.ParameterizedTest;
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

  @Test
  void pageAndReadmeMatchScoreFile() throws IOException {
    Scores scores = Scores.read(list("score", Mode.CLUSTER));
    String readme = Files.readString(ROOT.resolve("README.md"));

    assertThat(Files.readString(ROOT.resolve("docs/reference/conformance.md")))
        .isEqualTo(scores.page());
    assertThat(readme).isEqualTo(scores.updateReadme(readme));
  }

  @Test
  void pageNamesTheOnlyFailureOnThreeShards() throws IOException {
    Scores scores = Scores.read(list("score", Mode.CLUSTER));
    Path passing = ROOT.resolve("bench/conformance/passing-7.0.15-3-shards.json");

    assertThat(requireNonNull(scores.byShards().get(3)).failed()).isOne();
    assertThat(Files.readString(passing)).doesNotContain("\"RANDOMKEY\"");
    assertThat(scores.page()).contains("The test RANDOMKEY");
  }

  @Test
  void plainPageMatchesScoreFile() throws IOException {
    assertThat(Files.readString(ROOT.resolve("docs/reference/conformance-plain.md")))
        .isEqualTo(Scores.read(list("score", Mode.PLAIN)).plainPage());
  }

  @Test
  void plainPageNamesTheFilesWithoutAResult() {
    Score score = new Score(new TreeMap<>(Map.of("unit/quit", row(3, 3, 0))));

    assertThat(new Scores("7.0.15", new TreeMap<>(Map.of(1, score))).plainPage())
        .contains("- unit/sort\n")
        .doesNotContain("- unit/quit\n");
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
    NamesByUnit passing = NamesByUnit.read(list("passing", mode));

    requireNonNull(Scores.read(list("score", mode)).byShards().get(1))
        .rows()
        .forEach((unit, row) -> {
          assertThat(row.total()).as(unit).isEqualTo(reference.of(unit).size());
          assertThat(row.passing()).as(unit).isLessThanOrEqualTo(passing.of(unit).size());
        });
  }

  /** A stale exclusion would mislead readers. */
  @ParameterizedTest
  @EnumSource
  void passingTestsAreNotExcluded(Mode mode) {
    SkipList skips =
        SkipList.read(LISTS.resolve("skips.txt"))
            .and(SkipList.read(LISTS.resolve(mode.skipsFile())));
    NamesByUnit passing = NamesByUnit.read(list("passing", mode));
    for (SkipList.Line line : skips.lines()) {
      List<String> names = passing.of(line.unit()).stream().filter(line::covers).toList();
      assertThat(names).as(line.toString()).isEmpty();
    }
  }
}
