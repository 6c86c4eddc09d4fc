package io.flotilla.node.heap;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The heap, the JVM and direct memory have one total. */
final class ProcessMemoryTest {
  private static final long MIB = 1 << 20;

  /** Ten groups and four event loops. */
  private static final long FIXED_BYTES = 52 * MIB;

  private static ProcessMemory of(long limitMebibytes, long heapPercent) {
    long heapBytes = limitMebibytes * MIB * heapPercent / 100;
    return new ProcessMemory(limitMebibytes * MIB, heapBytes, heapBytes, FIXED_BYTES);
  }

  /** The chart, the image in Compose, a large container, and the packages on two hosts. */
  @ParameterizedTest
  @CsvSource({"2048, 60", "1024, 60", "131072, 60", "512, 25", "16384, 25"})
  void defaultsFitWithTheirReplies(long limitMebibytes, long heapPercent) {
    ProcessMemory memory = of(limitMebibytes, heapPercent);

    assertThat(memory.warning()).isEmpty();
    assertThat(memory.replyBytes())
        .isGreaterThan(memory.heapBytes() / 8)
        .isLessThan(memory.limitBytes() - memory.heapBytes() - 200 * MIB - FIXED_BYTES)
        .isLessThan(memory.maxDirectBytes() - FIXED_BYTES);
  }

  @Test
  void heapThatLeavesTooLittleIsReportedWithItsSetting() {
    ProcessMemory memory = of(1024, 80);

    assertThat(memory.warning().orElseThrow())
        .contains("neededMiB=1218 limitMiB=1024 heapMiB=819", "-Xmx", "-XX:MaxRAMPercentage");
    assertThat(memory.replyBytes() / MIB).isEqualTo(102);
  }

  @Test
  void repliesStayBelowTheOperatorsCapOnDirectMemory() {
    assertThat(new ProcessMemory(8192 * MIB, 1024 * MIB, 64 * MIB, FIXED_BYTES).replyBytes())
        .isBetween(MIB, 64 * MIB - FIXED_BYTES);
  }
}
