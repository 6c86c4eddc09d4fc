package io.flotilla.conformance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests merging several runs of a file, and comparing results with name lists. */
final class UnitResultTest {
  private static SuiteOutput run(String text) {
    return SuiteOutput.of(text.lines().toList());
  }

  @Test
  void rerunAddsPassesAndKeepsCulpritFailed() {
    UnitResult result = new UnitResult("unit/x");
    result.add(
        run(
            """
            [ok]: a (1 ms)
            [err]: closes the connection in tests/unit/x.tcl
            I/O error reading reply
            [err]: b in tests/unit/x.tcl
            I/O error reading reply
            [skip]: left out
            """),
        Set.of(),
        1);
    result.add(
        run("[ok]: a (1 ms)\n[skip]: closes the connection\n[ok]: b (1 ms)\n[skip]: left out\n"),
        Set.of("closes the connection"),
        1);

    assertThat(result.passedNames()).containsExactly("a", "b");
    assertThat(result.failures().keySet()).containsExactly("closes the connection");
    assertThat(result.failedCount()).isEqualTo(1);
    assertThat(result.skippedCount()).isEqualTo(1);
  }

  /** On a busy host a test can appear to hang and then pass when the file is rerun. */
  @Test
  void culpritPassingOnRerunCountsAsPassed() {
    UnitResult result = new UnitResult("unit/x");
    result.add(run("[ok]: a (1 ms)\n"), Set.of(), 1);
    result.markHung("long");
    result.add(run("[ok]: a (1 ms)\n[skip]: long\n[ok]: b (1 ms)\n"), Set.of("long"), 1);
    assertThat(result.failures()).containsOnlyKeys("long");

    result.add(run("[ok]: a (1 ms)\n[ok]: long (9 ms)\n[ok]: b (1 ms)\n"), Set.of(), 1);

    assertThat(result.failures()).isEmpty();
    assertThat(result.failedCount()).isZero();
    assertThat(result.passedNames()).containsExactly("a", "b", "long");
  }

  @Test
  void duplicateNameMustPassTwice() {
    NamesByUnit names =
        new NamesByUnit(new TreeMap<>(Map.of("unit/x", List.of("same", "same", "other"))));

    assertThat(names.missing("unit/x", Map.of("same", 1, "other", 1))).containsExactly("same");
    assertThat(names.missing("unit/x", Map.of("same", 2, "other", 1))).isEmpty();
    assertThat(names.missing("unit/y", Map.of())).isEmpty();
  }

  @Test
  void referenceAndExceptionsGiveThePassingTests(@TempDir Path lists) {
    Setup setup = new Setup(Mode.CLUSTER, 1, false);
    NamesByUnit passed =
        new NamesByUnit(new TreeMap<>(Map.of("unit/x", List.of("same"), "unit/y", List.of("b"))));
    NamesByUnit reference =
        passed.with(Map.of("unit/x", List.of("a", "same", "same"), "unit/not-run", List.of("c")));
    reference.write(setup.referenceFile(lists, "7"));
    reference.without(passed).write(setup.exceptionsFile(lists, "7"));

    assertThat(NamesByUnit.read(setup.exceptionsFile(lists, "7")).names())
        .isEqualTo(Map.of("unit/x", List.of("a", "same"), "unit/y", List.of()));
    assertThat(setup.passing(lists, "7")).isEqualTo(passed);
  }

  @Test
  void nameListsRoundTrip(@TempDir Path directory) {
    NamesByUnit names =
        new NamesByUnit(
            new TreeMap<>(
                Map.of("unit/x", List.of("a \"quoted\" \\ name", "b"), "unit/y", List.of("c"))));
    Path file = directory.resolve("names.json");
    names.write(file);

    assertThat(NamesByUnit.read(file)).isEqualTo(names);
  }

  /** A misspelled file name would silently exclude nothing. */
  @Test
  void committedListsNameOnlyKnownFiles() {
    assertThat(SkipList.read(Path.of("conformance/skips.txt")).lines())
        .isNotEmpty()
        .extracting(SkipList.Line::unit)
        .isSubsetOf(Units.ALL);
    assertThat(NamesByUnit.read(Path.of("conformance/exceptions-7.0.15.json")).names().keySet())
        .isNotEmpty()
        .isSubsetOf(Units.ALL);
    assertThat(Units.ALL).containsAll(Units.FAST).containsAll(Units.KEYS);
  }

  @Test
  void skipEntriesRequireReason() {
    SkipList skips =
        SkipList.parse(
            "skips.txt",
            List.of(
                "# what",
                "unit/x | needs blocking commands | /^BLPOP",
                "unit/x | needs Lua | a | b",
                "unit/z | needs Lua | *"));

    assertThat(skips.namesOf("unit/x")).containsExactly("/^BLPOP", "a | b");
    assertThat(skips.coversWhole("unit/z")).isTrue();
    assertThat(skips.reasons("unit/x", List.of("BLPOP: one", "BLPOP: two", "a | b", "c")))
        .isEqualTo(Map.of("needs blocking commands", 2, "needs Lua", 1));
    assertThatThrownBy(() -> SkipList.parse("skips.txt", List.of("unit/x | BLPOP")))
        .hasMessageContaining("skips.txt:1");
  }

  /** Later tests need the user that it creates, so the suite must not skip it. */
  @Test
  void failingRunEntryCountsAsSkipped() {
    SkipList skips = SkipList.parse("skips", List.of("unit/x | other words | run: a"));
    UnitResult result = new UnitResult("unit/x");
    result.add(run("[err]: a in tests/unit/x.tcl\n[err]: b in tests/unit/x.tcl\n"), Set.of(), 1);
    result.excludeKnownFailures(skips.lines().getFirst()::covers);
    assertThat(skips.namesOf("unit/x")).isEmpty();
    assertThat(result.failures()).containsOnlyKeys("b");
    assertThat(result.skippedCount()).isOne();
  }
}
