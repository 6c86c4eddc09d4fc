package io.flotilla.cli.follow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.procedures.Deployment.Procedure;
import io.flotilla.testing.procedures.ProcedureSearch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the {@link ProcedureSearch} on the CLI's procedures and modeled servers. */
final class ProcedureModelTest {
  /** The commands mostly wait between their rounds. */
  private static final int CONCURRENT_SEQUENCES = 60;

  @TempDir private Path directory = Path.of("");

  @Test
  void proceduresLoseNoWrite() throws Exception {
    assertThat(search(TestScale.of(240), true)).containsKeys(Procedure.LEAVE, Procedure.CUT_OVER);
  }

  @Test
  @Tag("soak")
  void manyProceduresLoseNoWrite() throws Exception {
    assertThat(search(TestScale.of(10_000), true)).containsKeys(Procedure.values());
  }

  @Test
  void searchFindsAClusterThatOverwritesAnyReplica() {
    assertThatThrownBy(() -> search(CONCURRENT_SEQUENCES, false))
        .rootCause()
        .hasMessageContaining("acknowledged writes are lost");
  }

  /** Returns how often each procedure has succeeded. */
  private Map<Procedure, Long> search(int sequences, boolean protectsReplicas) throws Exception {
    long first = TestSeed.get() % 1_000_000 * 1_000_000;
    List<Callable<List<Procedure>>> tasks =
        LongStream.range(first, first + sequences)
            .<Callable<List<Procedure>>>mapToObj(seed -> () -> run(seed, protectsReplicas))
            .toList();
    Map<Procedure, Long> successes = new TreeMap<>();
    try (ExecutorService threads = Executors.newFixedThreadPool(CONCURRENT_SEQUENCES)) {
      for (Future<List<Procedure>> each : threads.invokeAll(tasks)) {
        each.get().forEach(procedure -> successes.merge(procedure, 1L, Long::sum));
      }
    }
    System.out.println("Successes in " + sequences + " sequences: " + successes);
    return successes;
  }

  private List<Procedure> run(long seed, boolean protectsReplicas) throws IOException {
    Path own = Files.createDirectory(directory.resolve("sequence" + seed));
    return ProcedureSearch.run(
        seed,
        (configuration, appendOnly) ->
            new ModelDeployment(own, configuration, appendOnly, protectsReplicas));
  }
}
