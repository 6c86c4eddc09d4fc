package io.flotilla.conformance;

import io.flotilla.testing.launch.LaunchException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * Entry point of {@code bin/conformance}. Runs Redis's test suite against a cluster, one file at a
 * time, and counts the results.
 *
 * <p>Results are compared with two lists of test names. The reference holds the tests that pass on
 * real Redis; any of them that is not reached here counts as failed. The exceptions are those of
 * them that did not pass before; any other that fails or is not reached is a regression.
 */
@Command(
    name = "conformance",
    description = {
      "Run Redis's own test suite against a Flotilla cluster with one or more shards.",
      "The last line is `N passed, N failed, N skipped`. Exits with 1 if a previously"
          + " passing test fails."
    },
    mixinStandardHelpOptions = true)
public final class Main implements Callable<Integer> {
  private static final int MAX_DETAIL_CHARS = 400;

  @Option(
      names = "--suite",
      paramLabel = "DIR",
      required = true,
      description = "Directory of the prepared suite. Set by bin/conformance.")
  private Path suiteDirectory = Path.of("");

  @Option(
      names = "--unit",
      paramLabel = "UNIT",
      split = ",",
      description = "Run only these test files, for example unit/type/zset.")
  private List<String> units = new ArrayList<>();

  @Option(
      names = "--fast",
      description =
          "Run only the files that finish in seconds. Failures of tests listed in"
              + " timing.txt are inconclusive.")
  private boolean fast;

  @Option(
      names = "--timing",
      description =
          "Run only the files in timing.txt, and count all their tests. Requires an idle host.")
  private boolean timing;

  @Option(
      names = "--nodes",
      paramLabel = "N",
      description = "Number of nodes. With one shard, each holds a replica. Default: 3.",
      defaultValue = "3")
  private int nodes;

  @Option(
      names = "--shards",
      paramLabel = "M",
      description =
          "Number of shards. With more than one, --plain runs in database 0; otherwise the suite's"
              + " client is patched to follow MOVED and only the files that test keys are run."
              + " Default: 1.",
      defaultValue = "1")
  private int shards;

  @Option(
      names = "--plain",
      description =
          "Run the suite without cluster mode at a follower's plain port, and compare with a"
              + " standalone Redis.")
  private boolean plain;

  @Option(
      names = "--no-hash-tags",
      description =
          "With --plain and --shards, run the files that use hash tags without them, so that"
              + " requests span shards.")
  private boolean withoutHashTags;

  @Option(
      names = "--server",
      paramLabel = "HOST:PORT",
      description = "Test a server that is already running, such as Redis in cluster mode.")
  private @Nullable String server;

  @Option(
      names = "--redis",
      description =
          "Run the suite against a real redis-server, without skips. With --update, save"
              + " the passing tests as the reference.")
  private boolean redis;

  @Option(
      names = "--reference",
      paramLabel = "FILE",
      description =
          "JSON list of the tests that pass on real Redis, by file. Default:"
              + " redis-VERSION.json in the --lists directory.")
  private @Nullable Path reference;

  @Option(
      names = "--update",
      description = "Update the committed list of exceptions for the files that were run.")
  private boolean update;

  @Option(
      names = "--with",
      paramLabel = "FILE",
      description =
          "The results.json of an earlier run of the same code. Supplies results for"
              + " files that are not run now.")
  private @Nullable Path earlier;

  @Option(
      names = {"--test-timeout", "--patience"},
      paramLabel = "SECONDS",
      description = "Seconds without output after which a test counts as hung. Default: 900.",
      defaultValue = "900")
  private int testTimeoutSeconds;

  @Option(
      names = "--lists",
      paramLabel = "DIR",
      description = "Directory of skips.txt and the lists of tests. Default: ${DEFAULT-VALUE}.",
      defaultValue = "bench/conformance")
  private Path lists = Path.of("bench/conformance");

  @Option(
      names = "--work",
      paramLabel = "DIR",
      description = "Directory for logs, results and cluster data. Default: ${DEFAULT-VALUE}.",
      defaultValue = "target/conformance")
  private Path work = Path.of("target/conformance");

  @Option(names = "--quiet", description = "Do not print failure details.")
  private boolean quiet;

  Main() {}

  /** Exits with 0 if there are no regressions. */
  public static void main(String[] arguments) {
    CommandLine line = new CommandLine(new Main());
    line.setExecutionExceptionHandler((e, at, parsed) -> {
      if (e instanceof ConformanceException || e instanceof LaunchException) {
        System.err.println("conformance: " + e.getMessage());
      } else {
        e.printStackTrace();
      }
      return 1;
    });
    System.exit(line.execute(arguments));
  }

  @Override
  public Integer call() {
    Setup setup = setup();
    Suite suite =
        new Suite(
            suiteDirectory.toAbsolutePath(),
            work.resolve("logs" + setup.suffix()).toAbsolutePath(),
            Duration.ofSeconds(testTimeoutSeconds),
            setup.suiteCommand(lists),
            setup::edit);
    String version = suite.version();
    if (redis) {
      runAgainstRedis(suite);
      return 0;
    }
    SkipList skips = setup.skips(lists);
    NamesByUnit before = setup.passing(lists, version);
    SkipList timed = SkipList.read(lists.resolve("timing.txt"));
    SkipList inconclusive = fast ? timed : SkipList.NONE;
    List<String> chosen = chooseUnits(timed);
    System.out.println("Test suite of Redis " + version + ", " + chosen.size() + " files");
    List<UnitResult> unitResults = new ArrayList<>();
    int regressions = 0;
    try (Servers servers = new Servers(this::startServer)) {
      for (String unit : chosen) {
        UnitResult result = runUnit(suite, unit, servers, skips.and(inconclusive));
        unitResults.add(result);
        regressions += report(result, before, inconclusive);
      }
    }
    unitResults.addAll(earlierResults(chosen));
    Score score = compare(unitResults, skips.and(inconclusive), version);
    write(unitResults, version, before);
    if (update && score != null) {
      writeScore(score, version);
    }
    System.out.println("Exclusions in " + lists + ": " + skips.lines().size() + " lines");
    if (before.size() == 0) {
      System.out.println(
          "Cannot check for regressions without "
              + setup.exceptionsFile(lists, version)
              + " and the reference.");
    } else {
      System.out.println(regressions + " regressions");
    }
    System.out.println(
        total(unitResults, UnitResult::passedCount)
            + " passed, "
            + total(unitResults, UnitResult::failedCount)
            + " failed, "
            + total(unitResults, UnitResult::skippedCount)
            + " skipped");
    return regressions > 0 && !update ? 1 : 0;
  }

  private Mode mode() {
    return plain ? Mode.PLAIN : Mode.CLUSTER;
  }

  private Setup setup() {
    return new Setup(mode(), shards, withoutHashTags);
  }

  private List<String> chooseUnits(SkipList timed) {
    if (!units.isEmpty()) {
      return units;
    }
    if (timing) {
      return timed.lines().stream().map(SkipList.Line::unit).distinct().toList();
    }
    return setup().units(fast);
  }

  private ServerUnderTest startServer() {
    String address = server;
    return address == null
        ? ClusterUnderTest.start(work, mode(), nodes, shards)
        : () -> Endpoint.parse(address);
  }

  private Path referenceFile(String version) {
    return setup().referenceFile(lists, version);
  }

  private void runAgainstRedis(Suite suite) {
    Path file = referenceFile(suite.version());
    for (String unit : units.isEmpty() ? Units.ALL : units) {
      try (Servers servers = new Servers(() -> RedisUnderTest.start(work, mode()))) {
        NamesByUnit before = NamesByUnit.readOrNone(file);
        UnitResult result = suite.runUnit(unit, servers, List.of());
        report(result, before, SkipList.NONE);
        if (update) {
          before.with(Map.of(unit, result.passedNames())).write(file);
        }
      }
    }
  }

  private List<UnitResult> earlierResults(List<String> chosen) {
    if (earlier == null) {
      return List.of();
    }
    try {
      JsonNode root =
          JsonMapper.shared().readTree(Files.readString(earlier, StandardCharsets.UTF_8));
      List<UnitResult> unitResults = new ArrayList<>();
      for (JsonNode row : root.get("units")) {
        UnitResult result = UnitResult.of(row);
        if (!chosen.contains(result.unit())) {
          unitResults.add(result);
        }
      }
      return unitResults;
    } catch (IOException | JacksonException e) {
      throw new ConformanceException(earlier + " cannot be read: " + e.getMessage(), e);
    }
  }

  private static int total(
      List<UnitResult> unitResults, java.util.function.ToIntFunction<UnitResult> of) {
    return unitResults.stream().mapToInt(of).sum();
  }

  private static UnitResult runUnit(Suite suite, String unit, Servers servers, SkipList skips) {
    if (skips.coversWhole(unit)) {
      return new UnitResult(unit);
    }
    UnitResult result = suite.runUnit(unit, servers, skips.namesOf(unit));
    result.excludeKnownFailures(name -> skips.covers(unit, name));
    return result;
  }

  /** Prints a file's summary and failure details. Returns the number of regressions. */
  private int report(UnitResult result, NamesByUnit before, SkipList inconclusive) {
    System.out.printf(
        Locale.ROOT,
        "%-26s %4d passed, %3d failed, %3d skipped, %4.0f s%n",
        result.unit(),
        result.passedCount(),
        result.failedCount(),
        result.skippedCount(),
        result.seconds());
    if (setup().spansShards() && server == null && !redis) {
      System.out.println("    requests across shards: " + result.coordinatedRequests());
    }
    if (!quiet) {
      result
          .failures()
          .forEach((name, details) -> System.out.println("    " + name + ": " + truncate(details)));
      result
          .broken()
          .forEach((what, details) ->
              System.out.println("    error outside any test: " + what + " " + truncate(details)));
    }
    int regressions = 0;
    for (String name : before.missing(result.unit(), result.passed())) {
      if (inconclusive.covers(result.unit(), name)) {
        System.out.println("    inconclusive, depends on timing: " + name);
      } else {
        System.out.println("    REGRESSION: " + name);
        regressions++;
      }
    }
    return regressions;
  }

  private static String truncate(String details) {
    String line = details.replace('\n', ' ');
    return line.length() > MAX_DETAIL_CHARS ? line.substring(0, MAX_DETAIL_CHARS) + " …" : line;
  }

  /**
   * Compares the run with the tests that pass on real Redis. Returns null if there is no reference
   * list.
   */
  private @Nullable Score compare(List<UnitResult> unitResults, SkipList skips, String version) {
    NamesByUnit real = NamesByUnit.readOrNone(referenceFile(version));
    if (reference != null) {
      real = real.with(NamesByUnit.read(reference).names());
    }
    if (real.size() == 0) {
      System.out.println(
          "Missing " + referenceFile(version) + "; create it with --redis --update.");
      return null;
    }
    System.out.println("\nCompared with real Redis, by test name:");
    SortedMap<String, Score.Row> rows = new TreeMap<>();
    for (UnitResult result : unitResults) {
      int of = real.of(result.unit()).size();
      List<String> missing = real.missing(result.unit(), result.passed());
      Score.Row row = new Score.Row(of, of - missing.size(), skips.reasons(result.unit(), missing));
      rows.put(result.unit(), row);
      System.out.printf(
          Locale.ROOT,
          "%-26s %4d of %4d, %3d excluded, %3d failed%n",
          result.unit(),
          row.passing(),
          row.total(),
          row.excludedCount(),
          row.failed());
      missing.stream()
          .filter(name -> !skips.covers(result.unit(), name))
          .forEach(name -> System.out.println("    " + name));
    }
    Score score = new Score(rows);
    System.out.printf(
        Locale.ROOT,
        "%n%d of the %d tests that pass on Redis %s pass here%n",
        score.passing(),
        score.total(),
        version);
    System.out.println("failed or not reached: " + score.failed());
    score
        .exclusions()
        .forEach((reason, count) -> System.out.println("excluded: " + count + ", " + reason));
    return score;
  }

  /** Saves the score and regenerates the reference page. */
  private void writeScore(Score score, String version) {
    Path file =
        lists.resolve("score-" + version + Setup.scoreSuffix(mode(), withoutHashTags) + ".json");
    Scores scores =
        (Files.exists(file) ? Scores.read(file) : new Scores(version, new TreeMap<>()))
            .with(shards, score);
    scores.write(file);
    new ConformancePage(lists, version).write(lists.resolve("../..").normalize());
    System.out.println("Updated " + file + " and the conformance page");
  }

  private void write(List<UnitResult> unitResults, String version, NamesByUnit before) {
    ObjectNode root = JsonNodeFactory.instance.objectNode();
    root.put("suite", version);
    ArrayNode rows = root.putArray("units");
    SortedMap<String, List<String>> passing = new TreeMap<>(before.names());
    for (UnitResult result : unitResults) {
      if (result.passedCount() == 0) {
        passing.remove(result.unit());
      } else {
        passing.put(result.unit(), result.passedNames());
      }
      ObjectNode row = rows.addObject();
      row.put("unit", result.unit());
      row.put("passed", result.passedCount());
      row.put("failed", result.failedCount());
      row.put("skipped", result.skippedCount());
      row.put("seconds", result.seconds());
      row.put("coordinatedRequests", result.coordinatedRequests());
      ObjectNode failures = row.putObject("failures");
      result.failures().forEach(failures::put);
      ObjectNode broken = row.putObject("outsideOfTests");
      result.broken().forEach(broken::put);
      ArrayNode names = row.putArray("passing");
      result.passedNames().forEach(names::add);
    }
    root.put("passed", total(unitResults, UnitResult::passedCount));
    root.put("failed", total(unitResults, UnitResult::failedCount));
    root.put("skipped", total(unitResults, UnitResult::skippedCount));
    try {
      Path results = work.resolve("results" + setup().suffix() + ".json");
      Files.writeString(results, root.toPrettyString() + "\n", StandardCharsets.UTF_8);
      System.out.println("\nResults written to " + results);
    } catch (IOException e) {
      throw new ConformanceException("cannot write the results: " + e, e);
    }
    if (update) {
      Path file = setup().exceptionsFile(lists, version);
      NamesByUnit.readOrNone(referenceFile(version)).without(new NamesByUnit(passing)).write(file);
      System.out.println("Updated " + file);
    }
  }
}
