package io.flotilla.chaos.ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.chaos.cluster.RedisServer;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.TestTimeouts;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Validates the harness against a real Redis: it detects the writes that a killed server without
 * persistence loses, and reports nothing if every write is fsynced.
 */
@Tag("cluster")
final class LoadGeneratorTest {

  @TempDir private Path directory = Path.of("");

  @BeforeEach
  void installed() {
    assumeTrue(RedisServer.isInstalled(), "redis-server is not installed");
  }

  private List<String> violationsAcrossKill(String... options) throws Exception {
    long seed = TestSeed.get();
    try (RedisServer redis = RedisServer.start(directory, options);
        LoadGenerator generator = LoadGenerator.start(List.of(redis.address()), seed)) {
      generator.awaitProgress(TestTimeouts.WAIT);
      redis.killAndRestart();
      generator.awaitProgress(TestTimeouts.WAIT);
      generator.stop();
      return generator.violations();
    }
  }

  @Test
  void lostWritesAreDetected() throws Exception {
    assertThat(violationsAcrossKill("--save", "", "--appendonly", "no"))
        .anySatisfy(v -> assertThat(v).contains("is missing"))
        .anySatisfy(v -> assertThat(v).contains("increments were acknowledged"));
  }

  @Test
  void serverWithFsyncAlwaysPasses() throws Exception {
    assertThat(violationsAcrossKill("--save", "", "--appendonly", "yes", "--appendfsync", "always"))
        .isEmpty();
  }
}
