package io.flotilla.bench.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.bench.server.BenchException;
import org.junit.jupiter.api.Test;

/**
 * GETs that miss invalidate a result. The table once compared a fully loaded Flotilla with an empty
 * redis-server.
 */
final class LookupStatsTest {
  private static final LookupStats BEFORE =
      LookupStats.parse(
          "# Stats\r\nkeyspace_hits:1000\r\nkeyspace_misses:500\r\nevicted_keys:0\r\n");

  @Test
  void toleratesOnePercentMisses() {
    assertThat(BEFORE.mostlyHitsUntil(new LookupStats(1990, 510))).isTrue();
    assertThat(BEFORE.mostlyHitsUntil(new LookupStats(1980, 520))).isFalse();
    assertThat(BEFORE.mostlyHitsUntil(new LookupStats(1000, 1500))).isFalse();
  }

  @Test
  void acceptsZeroLookups() {
    assertThat(BEFORE.mostlyHitsUntil(BEFORE)).isTrue();
  }

  @Test
  void rejectsInfoWithoutMissCounter() {
    assertThatThrownBy(() -> LookupStats.parse("# Stats\r\nkeyspace_hits:1\r\n"))
        .isInstanceOf(BenchException.class)
        .hasMessageContaining("keyspace_misses");
  }
}
