package io.flotilla.bench.publish;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Tests the generation of the performance tables, and that the committed ones are current. */
final class PublishTest {
  private static final Path ROOT = Path.of("..");
  private static final String PAGE = "docs/performance.md";

  /** The published run, which tests modify in memory. */
  private final JsonNode json;

  PublishTest() throws IOException {
    json = Run.parse(Files.readString(ROOT.resolve(PublishCommand.PUBLISHED))).root();
  }

  @Test
  void committedPagesAndChartsMatchCommittedRun() throws IOException {
    for (var file : PublishCommand.render(new Run(json), ROOT).entrySet()) {
      assertThat(Files.readString(ROOT.resolve(file.getKey())))
          .as("%s; update it with: bin/bench publish %s", file.getKey(), PublishCommand.PUBLISHED)
          .isEqualTo(file.getValue());
    }
  }

  @Test
  void publishWritesMedianAndRangeOfPairedRounds(@TempDir Path root) throws IOException {
    replaceSetRates(0, 30_000, 10_000, 20_000);
    replaceSetRates(1, 10_000, 20_000, 5_000);
    replaceSetRates(2, 60_000, 40_000, 50_000);
    publish(root);

    String cells = "| 20.0 (10.0–30.0) | 3.00 (0.50–4.00) | 0.40 (0.25–0.50) |";
    assertThat(root.resolve(PublishCommand.PUBLISHED)).hasContent(json.toString());
    assertThat(Files.readString(root.resolve("README.md")))
        .contains("| 3.00 times the rate of Redis Cluster (20.0 thousand per second) |");
    assertThat(Files.readString(root.resolve(PAGE)))
        .contains("| SET | 3 " + cells)
        .doesNotContain("|  |", "{");
    assertThat(root.resolve("docs/charts/latency.svg"))
        .hasSameTextualContentAs(ROOT.resolve("docs/charts/latency.svg"));
  }

  @Test
  void separatelyPublishedTablesMatchTheirResults() throws IOException {
    String page = Files.readString(ROOT.resolve(PAGE));
    for (var each : PublishCommand.SEPARATE.entrySet()) {
      Path result = ROOT.resolve(PublishCommand.fileOf(each.getKey()));
      if (Files.exists(result)) {
        PublishCommand.render(Run.parse(Files.readString(result)), ROOT)
            .forEach((path, text) -> assertThat(ROOT.resolve(path)).hasContent(text));
      } else {
        assertThat(page).doesNotContain("`bin/bench " + each.getKey() + "` on");
      }
    }
  }

  @Test
  void restoreShowsOurRowsAndTheTimeOfRedis() throws IOException {
    ObjectNode report = ((ObjectNode) json).put("benchmark", "restore");
    var rows = report.putArray("rows");
    rows.addObject().put("target", "file").put("megabytes", 900);
    rows.addObject().put("target", "redis-server").put("load_seconds", 12);
    rows.addObject().put("target", "other").put("restore_seconds", 99);
    int value = 0;
    for (String command : List.of("restore_", "restore_from_")) {
      for (String figure : List.of("seconds", "megabytes_per_second", "final_snapshot_seconds")) {
        rows.addObject().put("target", "flotilla-3").put(command + figure, ++value);
      }
    }

    assertThat(PublishCommand.render(new Run(report), ROOT).get(PAGE))
        .contains(
            "loads it in 12.0 s",
            "| `restore FILE` | 1.0 | 2.0 | 12.00 | 3.0 |",
            "| `restore --from` | 4.0 | 5.0 | 3.00 | 6.0 |");
  }

  @Test
  void searchNamesItsVectorsAndHasATablePerSize() throws IOException {
    ObjectNode report = (ObjectNode) json;
    report
        .putObject("flags")
        .put("arguments", "search")
        .put("shards", "3")
        .put("seconds per measurement", "4.0")
        .put("vectors", "wiki.fvecs");
    ObjectNode row = report.putArray("rows").addObject().put("documents", "9");
    report.withArray("/rows").add(row.deepCopy().put("measure", "Restart").put("flotilla", 12.34));
    row.put("measure", "recall").put("flotilla", 0.95).put("lucene", 0.9);

    for (String name : List.of("search", "search-large")) {
      assertThat(PublishCommand.render(new Run(report.put("benchmark", name)), ROOT).get(PAGE))
          .containsSubsequence(
              "writes this: " + name + " -->",
              "Vectors: wiki.fvecs.",
              "| recall | 9 | 0.950 | 0.900 |",
              "| Restart | 9 | 12.3 | n/a |",
              "end of " + name + " -->");
    }
  }

  @Test
  void everydayHasAColumnPerMode(@TempDir Path root) throws IOException {
    ObjectNode report = ((ObjectNode) json).put("benchmark", "everyday");
    report.set("flags", report.remove("benchmarks").at("/shards/flags"));
    int ratio = 0;
    for (String target : List.of("flotilla-1", "flotilla-3")) {
      for (String mode : List.of("off", "replicas")) {
        ratio++;
        ObjectNode row = report.withArray("/rows").addObject().put("target", target);
        row.put("local_reads", mode).put("at", "leader").put("ratio_to_redis", ratio);
        report.withArray("/rows").add(row.deepCopy().put("load", "Geometric mean"));
        ObjectNode rounds = row.put("load", "SET").put("errors", 1).putObject("rounds");
        rounds.putArray("ratio_to_redis").add(0).add(ratio).add(9);
        rounds.putArray("redis_per_second").add(1000).add(2000).add(3000);
        row.put("ratio_to_waitaof", 2 * ratio);
        rounds.putArray("ratio_to_waitaof").add(0).add(2 * ratio).add(9);
        rounds.putArray("waitaof_per_second").add(500).add(1000).add(1500);
      }
    }

    publish(root);

    assertThat(Files.readString(root.resolve(PAGE)))
        .containsSubsequence(
            "**Three shards,** as ratios to Redis. Errors: 2.",
            "| At a leader | At a leader, local reads `replicas` |",
            "| SET | 2.0 (1.0–3.0) | 3.00 (0.00–9.00) | 4.00 (0.00–9.00) |",
            "| Geometric mean | n/a | **3.00** | **4.00** |",
            "| SET; Redis with WAITAOF | 1.0 (0.5–1.5) | 6.00 (0.00–9.00) | 8.00 (0.00–9.00) |");
    assertThat(Files.readString(root.resolve("README.md")))
        .contains("| 1.00 times the rate of Redis on one shard, and 3.00 on three |", "Errors: 4.");
    assertThat(root.resolve("bench/everyday.json")).hasContent(json.toString());
  }

  @Test
  void applicationsArePublishedAlone(@TempDir Path root) throws IOException {
    ObjectNode report = ((ObjectNode) json).put("benchmark", "applications");
    report.set("flags", report.remove("benchmarks").at("/shards/flags"));
    int rate = 800;
    for (String target : List.of("redis-aof", "flotilla-1", "flotilla-3")) {
      ObjectNode row = report.withArray("/rows").addObject().put("target", target);
      ObjectNode rounds = row.put("load", "BullMQ").put("errors", 7).putObject("rounds");
      rounds.putArray("per_second").add(rate).add(rate).add(rate);
      rounds.putArray("entries_per_operation").add(1).add(2).add(3);
      rate /= 2;
    }

    publish(root);

    assertThat(Files.readString(root.resolve(PAGE)))
        .contains(
            "| 3 | 200 (200–200) | 0.25 (0.25–0.25) | 0.50 (0.50–0.50) | 2.00 (1.00–3.00) | 7 |");
    assertThat(Files.readString(root.resolve("README.md")))
        .contains("| 0.50 times the rate of Redis on one shard, and 0.25 on three |");
    assertThat(root.resolve("bench/applications.json")).hasContent(json.toString());
    assertUnchanged(root, PublishCommand.PUBLISHED);
  }

  @Test
  void readmeHasBothFailoverTimes() throws IOException {
    json.at("/benchmarks/failover/rows").forEach(row -> ((ObjectNode) row).put("gap_seconds", 2));
    json.at("/benchmarks/elections/rows").forEach(row -> ((ObjectNode) row).put("gap_seconds", 7));

    assertThat(PublishCommand.render(new Run(json), ROOT).get("README.md"))
        .contains("2.00 s after a leader is killed", "7.00 s after it stops responding");
  }

  @Test
  void largestDatasetOfRedisIsOmitted() throws IOException {
    assertThat(PublishCommand.render(new Run(json), ROOT).get(PAGE))
        .contains("| Redis, 5,000,000 |", "| Flotilla, 20,000,000 |")
        .doesNotContain("| Redis, 20,000,000 |");
    assertThat(Charts.dataset(new Run(json)).panels())
        .allSatisfy(panel ->
            assertThat(panel.lines()).map(line -> line.points().size()).containsExactly(4, 3));
  }

  @Test
  void errorsOfAllRowsArePublished(@TempDir Path root) throws IOException {
    json.at("/benchmarks/dataset/rows").forEach(row -> ((ObjectNode) row).put("errors", 2));
    publish(root);

    assertThat(Files.readString(root.resolve(PAGE))).contains("Errors: 8 in Flotilla, 8 in Redis.");
  }

  @Test
  void commandIsQuotedForTheShell() {
    json.withObject("/benchmarks/start").putArray("arguments").add("--only").add("a|b");

    assertThat(new Run(json).command("start")).isEqualTo("`bin/bench --only 'a|b'`");
  }

  @Test
  void renderingReplacesOnlyTheBlock() {
    Page page = new Page("page", List.of(new Page.Block("a", run -> "new\n")));
    String text = "before\n<!-- bin/bench publish writes this: a -->\n%s<!-- end of a -->\nafter\n";

    assertThat(page.render(text.replace("%s", "old\n"), new Run(json)))
        .isEqualTo(text.replace("%s", "\nnew\n\n"));
    assertThatThrownBy(() -> page.render("no markers", new Run(json)))
        .hasMessageContaining("page must contain <!-- bin/bench publish writes this: a -->");
  }

  @Test
  void missingBenchmarkChangesNoFile(@TempDir Path root) {
    json.withObject("/benchmarks").remove("idle");

    assertThatThrownBy(() -> publish(root))
        .hasMessage("benchmark idle is missing; run it with: bin/bench all --file FILE idle");
    assertUnchanged(root, PublishCommand.PUBLISHED);
    assertUnchanged(root, "README.md");
  }

  private static void assertUnchanged(Path root, String file) {
    assertThat(root.resolve(file)).hasSameBinaryContentAs(ROOT.resolve(file));
  }

  @Test
  void failedBenchmarkIsRejected(@TempDir Path root) {
    json.withObject("/benchmarks/start").put("error", "exit code 1");

    assertThatThrownBy(() -> publish(root)).hasMessageContaining("start failed (exit code 1)");
  }

  @Test
  void missingFieldIsRejected(@TempDir Path root) {
    json.withObject("/benchmarks/start").remove("stolen_percent");

    assertThatThrownBy(() -> publish(root)).hasMessage("start: no row has 'stolen_percent'");
  }

  @Test
  void missingFlagIsRejected(@TempDir Path root) {
    json.withObject("/benchmarks/failover/flags").remove("kills");

    assertThatThrownBy(() -> publish(root)).hasMessage("failover has no 'kills'");
  }

  @Test
  void nonNumericResultIsRejected(@TempDir Path root) {
    replaceSetRates(0, 1, 2, Double.NaN);

    assertThatThrownBy(() -> publish(root)).hasMessageContaining("'per_second' needs numbers");
  }

  @Test
  void twoRoundsAreRejected(@TempDir Path root) {
    replaceSetRates(0, 1, 2);

    assertThatThrownBy(() -> publish(root))
        .hasMessageEndingWith("at least 3 rounds, but has [1.0, 2.0]");
  }

  @Test
  void unpairedRoundsAreRejected(@TempDir Path root) {
    replaceSetRates(0, 1, 2, 3);
    replaceSetRates(1, 1, 2, 3, 4);

    assertThatThrownBy(() -> publish(root)).hasMessageStartingWith("cannot pair the rounds");
  }

  @Test
  void conflictingResultsAreRejected(@TempDir Path root) {
    json.withArray("/benchmarks/idle/rows").addObject().putObject("rounds");

    assertThatThrownBy(() -> publish(root)).hasMessage("idle: several rows have rounds");
  }

  /** Rows 0 to 2 are those of Flotilla, Redis Cluster and redis-server. */
  private void replaceSetRates(int row, double... rates) {
    ObjectNode rounds = json.withObject("/benchmarks/shards/rows/" + row + "/rounds");
    Arrays.stream(rates).forEach(rounds.putArray("per_second")::add);
  }

  /** Publishes the run into a copy of the pages. */
  private void publish(Path root) throws IOException {
    Files.createDirectories(root.resolve("docs"));
    Files.createDirectories(root.resolve("bench"));
    for (String file :
        List.of(
            "README.md",
            PAGE,
            PublishCommand.PUBLISHED,
            "bench/everyday.json",
            "bench/applications.json")) {
      Files.copy(ROOT.resolve(file), root.resolve(file));
    }
    PublishCommand.publish(Files.writeString(root.resolve("run.json"), json.toString()), root);
  }
}
