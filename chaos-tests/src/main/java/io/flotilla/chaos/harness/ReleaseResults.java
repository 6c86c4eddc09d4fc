package io.flotilla.chaos.harness;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.function.ToLongFunction;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.json.JsonMapper;

/**
 * The published summary of a release's chaos runs. It includes every attempt, so that repeating a
 * run does not hide a violation.
 *
 * @param testbed that of one run; the others may have tested other commits of its version
 * @param date the day on which the last run started, in UTC
 * @param faults the statistics of each fault that was injected
 */
record ReleaseResults(
    Testbed testbed, String date, List<Run> runs, Map<String, Summary.FaultStats> faults) {
  /** The file's path from the repository's root. */
  static final String FILE = "chaos-tests/release.json";

  private static final JsonMapper JSON =
      JsonMapper.builder().enable(SerializationFeature.INDENT_OUTPUT).build();

  /** One attempt at a {@link ReleaseRun}, with the counts of its operations by outcome. */
  record Run(
      String name,
      String command,
      long faultSeconds,
      long successful,
      long rejected,
      long unknown,
      int faults,
      int violations) {}

  /**
   * Summarizes reports. Those with local reads are optional.
   *
   * @throws IllegalArgumentException unless they are complete release runs of one version
   */
  static ReleaseResults of(Collection<Result> reports) {
    List<String> problems = new ArrayList<>();
    List<Run> runs = new ArrayList<>();
    List<Result> unmatched = new ArrayList<>(reports);
    for (String mode : LocalReadsCheck.MODES) {
      for (ReleaseRun planned : ReleaseRun.ALL) {
        List<Result> attempts =
            reports.stream().filter(r -> planned.matches(r.command(), mode)).toList();
        unmatched.removeAll(attempts);
        String option = mode.equals(LocalReadsCheck.OFF) ? "" : " --local-reads " + mode;
        String name = planned.name() + option;
        attempts.forEach(attempt -> runs.add(summarize(name, attempt)));
        if (option.isEmpty() || !attempts.isEmpty()) {
          checkDurations(name, planned.time().toSeconds(), attempts, problems);
        }
      }
    }
    for (Result report : unmatched) {
      problems.add(Report.name(report) + " is not a release run: " + report.command());
    }
    List<Testbed> testbeds = reports.stream().map(Result::testbed).distinct().toList();
    if (testbeds.stream().map(Testbed::withoutCommit).distinct().count() > 1) {
      problems.add("the runs differ in their version, machine or node options: " + testbeds);
    }
    if (!problems.isEmpty()) {
      throw new IllegalArgumentException(String.join("\n", problems));
    }
    String date = reports.stream().map(Result::date).max(String::compareTo).orElseThrow();
    return new ReleaseResults(testbeds.getFirst(), date, runs, Summary.faults(reports));
  }

  private static Run summarize(String name, Result report) {
    return new Run(
        name,
        report.command(),
        report.faultSeconds(),
        report.ok(),
        report.fail(),
        report.info(),
        report.faultsDone(),
        report.violations().size());
  }

  /** A violation can end a run early. Such a run is published, but does not count as complete. */
  private static void checkDurations(
      String name, long seconds, List<Result> attempts, List<String> problems) {
    if (attempts.stream().noneMatch(attempt -> attempt.faultSeconds() >= seconds)) {
      problems.add("a complete run is missing: bin/chaos --release=" + name);
    }
    for (Result attempt : attempts) {
      if (attempt.passes() && attempt.faultSeconds() < seconds) {
        problems.add(
            "%s is too short, with %d of %d s; delete it"
                .formatted(Report.name(attempt), attempt.faultSeconds(), seconds));
      }
    }
  }

  static ReleaseResults read(Path root) throws IOException {
    return JSON.readValue(Files.readString(root.resolve(FILE)), ReleaseResults.class);
  }

  void write(Path root) throws IOException {
    Files.writeString(root.resolve(FILE), JSON.writeValueAsString(this) + "\n");
  }

  long total(ToLongFunction<Run> count) {
    return runs.stream().mapToLong(count).sum();
  }
}
