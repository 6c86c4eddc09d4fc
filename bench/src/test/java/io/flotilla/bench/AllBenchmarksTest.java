package io.flotilla.bench;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.bench.AllBenchmarks.Step;
import io.flotilla.bench.server.BenchException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Tests {@code bin/bench all} with fake benchmarks. */
final class AllBenchmarksTest {
  private static final Map<String, String> MACHINE =
      Map.of("build", "abc", "commit", "1", "time", "first");

  private static JsonNode succeed(Step step) {
    return JsonMapper.shared()
        .valueToTree(
            Map.of(
                "machine",
                MACHINE,
                "flags",
                Map.of(),
                "rows",
                List.of(Map.of("name", step.name()))));
  }

  private static JsonNode failShards(Step step) {
    if (step.name().equals("shards")) {
      throw new BenchException("exit code 1");
    }
    return succeed(step);
  }

  private static JsonNode read(Path file) throws IOException {
    return JsonMapper.shared().readTree(Files.readString(file));
  }

  @Test
  void everyStepHasValidArguments() {
    for (Step step : AllBenchmarks.STEPS) {
      List<String> arguments = new ArrayList<>(step.arguments());
      arguments.addAll(List.of("--results", "directory"));

      assertThat(new CommandLine(new Main()).parseArgs(arguments.toArray(String[]::new)).errors())
          .isEmpty();
      assertThat(arguments).doesNotContain("--quick");
    }
  }

  @Test
  void failureIsRecordedAndLaterBenchmarksRun(@TempDir Path directory) throws IOException {
    Path file = directory.resolve("new/all.json");
    List<Step> steps = AllBenchmarks.select(List.of("shards", "failover"));

    int exitCode =
        AllBenchmarks.run(steps, RunFile.open(file, MACHINE), AllBenchmarksTest::failShards);

    assertThat(exitCode).isEqualTo(1);
    assertThat(read(file).at("/benchmarks/shards/error").asString()).isEqualTo("exit code 1");
    assertThat(read(file).at("/benchmarks/failover/rows/0/name").asString()).isEqualTo("failover");
    assertThat(read(file).at("/benchmarks/failover/arguments/2").asString()).isEqualTo("15");
  }

  @Test
  void rerunReplacesOnlyNamedBenchmarks(@TempDir Path directory) throws IOException {
    Path file = directory.resolve("all.json");
    AllBenchmarks.run(
        AllBenchmarks.select(List.of("latency", "shards")),
        RunFile.open(file, MACHINE),
        AllBenchmarksTest::failShards);
    String latency = read(file).at("/benchmarks/latency").toString();

    RunFile reopened = RunFile.open(file, Map.of("build", "abc", "commit", "2", "time", "second"));
    int exitCode =
        AllBenchmarks.run(
            AllBenchmarks.select(List.of("shards")), reopened, AllBenchmarksTest::succeed);

    assertThat(exitCode).isZero();
    assertThat(read(file).at("/benchmarks/shards").has("error")).isFalse();
    assertThat(read(file).at("/benchmarks/latency").toString()).isEqualTo(latency);
  }

  @Test
  void fileFromAnotherBuildIsRejected(@TempDir Path directory) {
    Path file = RunFile.open(directory.resolve("all.json"), MACHINE).path();

    assertThatThrownBy(() -> RunFile.open(file, Map.of("build", "def")))
        .hasMessageContaining("its build is 'abc', not 'def'");
  }

  @Test
  void buildThatChangesDuringTheRunFailsTheBenchmark(@TempDir Path directory) throws IOException {
    RunFile results = RunFile.open(directory.resolve("all.json"), Map.of("build", "earlier"));

    int exitCode =
        AllBenchmarks.run(
            AllBenchmarks.select(List.of("shards")), results, AllBenchmarksTest::succeed);

    assertThat(exitCode).isEqualTo(1);
    assertThat(read(results.path()).at("/benchmarks/shards/error").asString())
        .contains("its build is 'abc', not 'earlier'");
  }

  @Test
  void unknownNameIsRejected() {
    assertThatThrownBy(() -> AllBenchmarks.select(List.of("shard")))
        .hasMessageContaining("unknown benchmark shard; choose from: shards, latency");
  }
}
