package io.flotilla.bench.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which peers may appear in published results. */
final class RedisProgramsTest {
  @ParameterizedTest
  @ValueSource(strings = {"8.8.0", "8.10.1", "10.0.0"})
  void currentAndLaterVersionsAreAccepted(String version) {
    assertThat(RedisPrograms.publishableVersion("Redis server v=" + version + " sha=0:0 bits=64"))
        .isEqualTo(version);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "Redis server v=7.0.15",
        "Redis server v=8.6.2",
        "Valkey server v=9.0.0",
        "not installed"
      })
  void otherPeersAreRejected(String line) {
    assertThatThrownBy(() -> RedisPrograms.publishableVersion(line))
        .hasMessageContainingAll(line, "FLOTILLA_REDIS_SERVER", "Redis 8.8 or later");
  }
}
