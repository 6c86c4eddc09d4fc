package io.flotilla.node.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.training.AotTrainingLoad.Outcome;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The build accepts a workload that ends early, which yields a cache without useful profiles. */
@Tag("cluster")
final class AotTrainingRunTest {
  @Test
  void workloadRunsToItsEndOnEveryNode(@TempDir Path directory) throws Exception {
    List<Outcome> outcomes = AotTrainingRun.run(directory, List.of(), Duration.ZERO);

    assertThat(outcomes).hasSize(3).allMatch(Outcome::completed);
    // A node that loses its leadership replies with redirects at the cluster port.
    assertThat(outcomes).anyMatch(o -> o.served() == o.loads());
  }
}
