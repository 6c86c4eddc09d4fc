package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.chaos.cluster.ProcessCluster;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Needs processes, because the nodes of one JVM pause together. */
@Tag("cluster")
final class PausingNodeTest {
  /** A node does not judge its delay sooner. */
  private static final int WARM_UP_SECONDS = 20;

  @Test
  void pausingNodeIsPassedOverAndLeadsAgainAfterward() throws Exception {
    try (ProcessCluster cluster = ProcessCluster.start(3)) {
      cluster.run(() -> {
        await()
            .pollInterval(Duration.ofSeconds(1))
            .until(() -> cluster.status().getNodes(0).getUptimeSeconds() > WARM_UP_SECONDS);
        String pause = "kill -STOP $0; sleep 1.5; kill -CONT $0";
        String pid = Long.toString(cluster.process(2).pid());
        await()
            .pollInterval(Duration.ofMillis(1500))
            .untilAsserted(() -> {
              List<String> warnings = cluster.status().getWarningsList();
              if (!isPassedOver(warnings)) {
                new ProcessBuilder("sh", "-c", pause, pid).start().waitFor();
              }
              assertThat(isPassedOver(warnings)).as("%s", warnings).isTrue();
            });
        cluster.awaitSettled();
      });
    }
  }

  private static boolean isPassedOver(List<String> warnings) {
    return warnings.stream()
        .anyMatch(each ->
            each.startsWith("node n3 is passed over as a leader")
                && each.contains("pauses or is short of CPU"));
  }
}
