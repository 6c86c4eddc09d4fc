package io.flotilla.chaos.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

@EnabledOnOs(OS.LINUX)
final class CpuThrottleTest {
  @Test
  void busyProcessIsFrozenRepeatedlyAndRunsAfterward() throws IOException {
    Process busy = new ProcessBuilder("sh", "-c", "while :; do :; done").start();
    try {
      try (CpuThrottle throttle = new CpuThrottle(busy.toHandle(), 0.02)) {
        for (int round = 0; round < 2; round++) {
          await().pollInterval(Duration.ofMillis(1)).until(() -> isFrozen(busy));
          await().pollInterval(Duration.ofMillis(1)).until(() -> !isFrozen(busy));
        }
        await().until(() -> throttle.usedCores() < 0.04);
      }
      assertThat(isFrozen(busy)).isFalse();
    } finally {
      busy.destroyForcibly();
    }
  }

  private static boolean isFrozen(Process process) throws IOException {
    return Files.readString(Path.of("/proc/" + process.pid() + "/stat")).contains(") T ");
  }
}
