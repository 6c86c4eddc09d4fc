package io.flotilla.testing.plan;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestSeed;
import io.flotilla.testing.plan.Job.Kind;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class PlanTest {
  private static Plan plan(String... lines) {
    return new Plan(Stream.of(lines).map(Entry::parse).toList());
  }

  private static List<String> names(Plan plan, String part) {
    return plan.entries(part).stream().map(entry -> entry.job().name()).toList();
  }

  @Test
  void recordedPlanFitsItsBudgetsAndTestsEveryModule() throws IOException {
    Plan plan = new Plan(PlanCommand.read(Path.of("../.."), PlanCommand.RECORDED));

    assertThat(plan.violations(List.of())).isEmpty();
    assertThat(plan.entries(Plan.TEST))
        .extracting(entry -> entry.job().module())
        .contains("node")
        .containsAll(plan.entries().stream().map(entry -> entry.job().module()).toList());
  }

  @Test
  void budgetsOfOneRunFitInHalfAnHour() {
    assertThat(plan("1 1 unit m A").parts().stream().mapToInt(Plan::budget).sum())
        .isLessThanOrEqualTo(30 * 60 - Plan.UNRECORDED_SECONDS);
  }

  @Test
  void clustersOfProcessesInCoreRunOneAtATime() {
    assertThat(plan("core 10 integration m A", "core 30 integration m B").seconds("core"))
        .isEqualTo(40);
  }

  @Test
  void durationAssumesThatLongestClassStartsLast() {
    Plan plan = plan("1 10 unit m A", "1 10 full m B", "1 30 unit m C", "1 7 unit other D");

    assertThat(plan.seconds("1")).isEqualTo(10 + 30 + 7);
    assertThat(plan("1 10 unit m A", "1 30 unit m B").seconds("1")).isEqualTo(30);
  }

  @Test
  void growthAddsSharesAndMovesNoClusterTest() {
    Random random = new Random(TestSeed.get());
    Plan plan = plan("fixed 100 step . compilation", "core 100 integration m Safety");
    for (int i = 0; i < 60; i++) {
      List<Entry> before =
          plan.entries().stream().filter(entry -> entry.job().kind() != Kind.UNIT).toList();
      Kind kind = i % 2 == 0 ? Kind.UNIT : Kind.INTEGRATION;
      plan.record(new Job(kind, "m" + random.nextInt(3), "T" + i), 50 + random.nextInt(150));
      plan.rebalance();

      assertThat(plan.violations(List.of())).isEmpty();
      assertThat(plan.entries()).containsAll(before);
    }
    assertThat(plan.parts()).contains("3");
    assertThat(plan.parts().stream().mapToInt(part -> plan.entries(part).size()).sum())
        .isEqualTo(62);
  }

  @Test
  void longerCompilationDisplacesSlowestUnitTests() {
    Plan plan =
        plan(
            "fixed 1 step . compilation",
            "quick 1 unit m Fast",
            "quick 20 unit m Slow",
            "quick 20 unit m Scaled",
            "core 200 full m Scaled");
    plan.record(new Job(Kind.STEP, ".", "compilation"), Plan.TEST_SECONDS - 10);
    plan.rebalance();

    assertThat(names(plan, Plan.TEST)).containsExactly("compilation", "Fast");
    assertThat(names(plan, "1")).as("Scaled already runs at full size").containsExactly("Slow");
  }

  @Test
  void overfullShareKeepsItsLongestClass() {
    Plan plan = plan("1 50 integration m Grown", "1 50 integration n Other");
    plan.record(new Job(Kind.INTEGRATION, "m", "Grown"), Plan.SHARE_SECONDS);
    plan.rebalance();

    assertThat(names(plan, "1")).containsExactly("Grown");
    assertThat(names(plan, "2")).containsExactly("Other");
  }

  @ParameterizedTest
  @CsvSource({"fixed, compilation", "lint, linters", "core, training", "1, conformance"})
  void jobAboveBudgetIsViolation(String tier, String step) {
    Plan plan = plan(tier + " 1000 step . " + step);
    plan.rebalance();

    assertThat(plan.violations(List.of())).singleElement().asString().contains("takes 1000 s");
  }

  @ParameterizedTest
  @ValueSource(strings = {"none 1 unit", "fixed 1 full", "quick 1 integration", "lint 1 step"})
  void jobThatNoScriptRunsIsViolation(String start) {
    assertThat(plan(start + " m A").violations(List.of()))
        .singleElement()
        .asString()
        .contains("would not run");
  }

  @Test
  void onlyAFewClassesMayLackRecords() {
    List<Job> added =
        IntStream.range(0, 5).mapToObj(i -> new Job(Kind.INTEGRATION, "m", "T" + i)).toList();

    assertThat(plan().violations(added.subList(0, 2))).isEmpty();
    assertThat(plan().violations(added)).singleElement().asString().contains("T4");
  }
}
