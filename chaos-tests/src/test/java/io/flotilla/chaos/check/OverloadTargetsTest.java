package io.flotilla.chaos.check;

import static io.flotilla.chaos.check.OverloadTargets.checkOverload;
import static io.flotilla.chaos.check.OverloadTargets.checkStorm;
import static io.flotilla.chaos.check.OverloadTargets.checkThrottle;
import static io.flotilla.chaos.check.OverloadTargets.checkTransfer;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.check.OverloadTargets.Findings;
import io.flotilla.chaos.history.Operation;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Histories with known verdicts, on both sides of each target. */
final class OverloadTargetsTest {
  private static final List<Long> PEAK = seconds(100, 100, 100, 100);
  private static final List<Long> RECOVERED = seconds(0, 0, 0, 0, 0, 95, 95);
  private static final List<Operation<String, String>> FAST = List.of(took(3), took(1000));

  private static List<Long> seconds(long... answered) {
    return LongStream.of(answered).boxed().toList();
  }

  private static Operation<String, String> took(long millis) {
    return Operation.ok(0, 7, 7 + Duration.ofMillis(millis).toNanos(), "probe", "OK");
  }

  private static void assertPasses(Findings findings) {
    assertThat(findings.violations()).isEmpty();
  }

  private static void assertViolates(Findings findings, String part) {
    assertThat(findings.violations()).singleElement().asString().contains(part);
  }

  @Test
  void throttledNodeMayCostAFifthOfTheThroughput() {
    assertPasses(checkThrottle(seconds(60, 100), seconds(100, 100)));
    assertViolates(checkThrottle(seconds(58, 100), seconds(100, 100)), "0.79 of the 100/s");
  }

  @Test
  void clusterThatServesNothingMeetsNoRatio() {
    assertViolates(checkThrottle(seconds(0), seconds(0)), "inconclusive");
    assertViolates(checkThrottle(seconds(), seconds(100)), "0.00");
    assertViolates(checkOverload(seconds(0, 0, 0, 0), seconds(0), RECOVERED, 1), "inconclusive");
  }

  @Test
  void peakIsTheLowestRateOverFourSeconds() {
    assertThat(OverloadTargets.peak(seconds(500, 100, 80, 120, 100, 900))).isEqualTo(100);
    assertThat(OverloadTargets.peak(seconds(100, 100, 100))).isZero();
  }

  @Test
  void overloadMustKeepSevenTenthsOfThePeak() {
    assertPasses(checkOverload(PEAK, seconds(90, 50), RECOVERED, 1));
    assertViolates(checkOverload(PEAK, seconds(90, 48), RECOVERED, 1), "0.69 of the peak of 100/s");
  }

  @Test
  void throughputMustReturnAfterFiveSeconds() {
    assertViolates(checkOverload(PEAK, PEAK, seconds(100, 100, 100, 100, 100, 94, 94), 1), "0.94");
    assertViolates(checkOverload(PEAK, PEAK, seconds(0, 0, 0, 0, 0, 0, 100, 100), 1), "0.67");
    assertViolates(checkOverload(PEAK, PEAK, PEAK, 1), "0.00");
  }

  @Test
  void collapseThatOutlastsItsCauseMissesBothTargets() {
    assertThat(checkOverload(PEAK, seconds(90, 5, 0), seconds(0, 0, 0, 0, 0, 3), 9).violations())
        .hasSize(2);
  }

  @Test
  void loadThatNeverFailsIsNoOverload() {
    assertViolates(checkOverload(PEAK, seconds(300), RECOVERED, 0), "inconclusive");
  }

  @Test
  void probesMayWaitForOneSecondDuringAStorm() {
    List<Operation<String, String>> slow = List.of(took(3), took(1001), took(3));

    assertPasses(checkStorm(FAST, FAST, 0, 0));
    assertViolates(checkStorm(slow, FAST, 0, 0), "an established client waited up to 1001 ms");
    assertViolates(checkStorm(FAST, slow, 0, 0), "/health/live waited up to 1001 ms");
  }

  @Test
  void probeThatFailsQuicklyOrIsNeverAnsweredIsAViolation() {
    assertViolates(
        checkStorm(List.of(took(3), Operation.fail(0, 0, 1, "probe", "CLUSTERDOWN")), FAST, 0, 0),
        "CLUSTERDOWN");
    assertViolates(
        checkStorm(FAST, List.of(Operation.info(0, 0, "probe", "timed out")), 0, 0), "timed out");
    assertViolates(checkStorm(List.of(), FAST, 0, 0), "inconclusive");
  }

  @Test
  void stormMustEndWithoutAnElection() {
    assertViolates(checkStorm(FAST, FAST, 1, 0), "1 elections");
    assertViolates(checkStorm(FAST, FAST, 0, 1), "1 clients never connected");
  }

  @Test
  void firstCommitMayTakeOneAndAHalfTransfers() {
    Duration transfer = Duration.ofSeconds(10);

    assertPasses(checkTransfer(transfer, Optional.of(Duration.ofSeconds(15))));
    assertViolates(checkTransfer(transfer, Optional.of(Duration.ofMillis(15_100))), "1.51 times");
    assertViolates(checkTransfer(transfer, Optional.empty()), "nothing was committed");
  }
}
