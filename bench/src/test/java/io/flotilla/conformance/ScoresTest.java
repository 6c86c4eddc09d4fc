package io.flotilla.conformance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** The score is published, so it must match the lists it is computed from. */
final class ScoresTest {
  private static final Path ROOT = Path.of("..");
  private static final Path LISTS = ROOT.resolve("bench/conformance");
  private static final Path SCORE = LISTS.resolve("score-7.0.15.json");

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
    Scores scores = Scores.read(SCORE);
    String readme = Files.readString(ROOT.resolve("README.md"));

    assertThat(Files.readString(ROOT.resolve("docs/reference/conformance.md")))
        .isEqualTo(scores.page());
    assertThat(readme).isEqualTo(scores.updateReadme(readme));
  }

  @Test
  void scoreCoversEveryReferenceTest() {
    Score one = Scores.read(SCORE).byShards().get(1);
    assertThat(one).isNotNull();
    if (one != null) {
      assertThat(one.rows().keySet()).containsAll(Units.ALL);
      assertThat(one.total()).isGreaterThanOrEqualTo(1746);
      int left = one.exclusions().values().stream().mapToInt(Integer::intValue).sum();
      assertThat(one.passing() + left + one.failed()).isEqualTo(one.total());
    }
  }

  /** A stale exclusion would mislead readers. */
  @Test
  void passingTestsAreNotExcluded() {
    SkipList skips =
        SkipList.read(LISTS.resolve("skips.txt"))
            .and(SkipList.read(LISTS.resolve(Mode.CLUSTER.skipsFile())));
    NamesByUnit passing = NamesByUnit.read(LISTS.resolve("passing-7.0.15.json"));
    for (SkipList.Line line : skips.lines()) {
      List<String> names = passing.of(line.unit()).stream().filter(line::covers).toList();
      assertThat(names).as(line.toString()).isEmpty();
    }
  }
}
