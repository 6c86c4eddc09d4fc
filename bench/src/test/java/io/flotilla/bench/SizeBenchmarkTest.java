package io.flotilla.bench;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.bench.SizeOperations.Operation;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import tools.jackson.databind.node.JsonNodeFactory;

/** Tests the selection of operations and the summary of {@code bin/bench size}. */
final class SizeBenchmarkTest {
  private static List<Operation> select(int nodes, String... arguments) {
    List<Operation> named =
        new CommandLine(new SizeBenchmark())
            .parseArgs(arguments)
            .matchedOption("--operations")
            .getValue();
    return List.copyOf(SizeOperations.select(named, nodes));
  }

  @Test
  void operationsRunInOrderAfterTheirPrerequisites() {
    assertThat(select(3, "--operations", "--quick")).containsExactly(Operation.values());
    assertThat(select(3, "--operations", "restore,shard-add"))
        .hasToString("[shard-add, backup, flushall, restore]");
  }

  @Test
  void oneNodeCannotFailOver() {
    assertThat(select(1, "--operations")).startsWith(Operation.SHARD_ADD);
    assertThatThrownBy(() -> select(1, "--operations", "failover"))
        .hasMessageContaining("one node supports only [shard-add, ");
  }

  @Test
  void summaryAddsCountsAndKeepsMaxima() {
    SizeResults ours = new SizeResults(JsonNodeFactory.instance::objectNode, "ours", "strings");
    SizeResults peer = new SizeResults(JsonNodeFactory.instance::objectNode, "peer", "strings");
    ours.accumulate(Map.of("errors", 2.0, "resident_mib", 300.0, "seconds", 5.0));
    ours.accumulate(Map.of("errors", 3.0, "resident_mib", 250.0, "elections", 1.0));
    peer.accumulate(Map.of("errors", 0.0, "resident_mib", 200.0));

    assertThat(ours.compareWith(peer))
        .containsExactlyInAnyOrder(
            List.of("strings", "ours", "peer", "ratio"),
            List.of("errors", "5", "0", ""),
            List.of("elections", "1", "", ""),
            List.of("resident MiB", "300", "200", "1.50"));
    assertThat(ours.needsLogs()).isTrue();
    assertThat(peer.needsLogs()).isFalse();
  }
}
