package io.flotilla.conformance;

import io.flotilla.conformance.SuiteOutput.Event;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import tools.jackson.databind.JsonNode;

/**
 * The result of one suite file, merged from all the runs needed to complete it.
 *
 * <p>Several tests in a file may share a name, so results are counted per name. A pass in any run
 * counts: a file is rerun only because an earlier run hung, or because one test lost the connection
 * and made later tests fail.
 */
final class UnitResult {
  private final String unit;
  private final Map<String, Integer> passed = new LinkedHashMap<>();
  private final Map<String, Integer> failed = new LinkedHashMap<>();
  private final Map<String, String> details = new LinkedHashMap<>();
  private final Set<String> culprits = new LinkedHashSet<>();
  private final Map<String, String> broken = new LinkedHashMap<>();
  private int skipped;
  private double seconds;
  private long coordinatedRequests;

  UnitResult(String unit) {
    this.unit = unit;
  }

  /** Parses a result from an earlier run's results.json. */
  static UnitResult of(JsonNode row) {
    UnitResult result = new UnitResult(row.get("unit").stringValue());
    for (JsonNode name : row.get("passing")) {
      result.passed.merge(name.stringValue(), 1, Integer::sum);
    }
    JsonNode failures = row.get("failures");
    for (String name : failures.propertyNames()) {
      result.failed.put(name, 1);
      result.details.put(name, failures.get(name).stringValue());
    }
    JsonNode broken = row.get("outsideOfTests");
    for (String what : broken.propertyNames()) {
      result.broken.put(what, broken.get(what).stringValue());
    }
    result.skipped = row.get("skipped").intValue();
    result.seconds = row.get("seconds").doubleValue();
    result.coordinatedRequests = row.path("coordinatedRequests").asLong(0);
    return result;
  }

  String unit() {
    return unit;
  }

  /**
   * Adds a run.
   *
   * @param excluded tests excluded from this run because they broke an earlier one
   */
  void add(SuiteOutput run, Set<String> excluded, double elapsedSeconds) {
    Map<String, Integer> passes = new LinkedHashMap<>();
    Map<String, Integer> failures = new LinkedHashMap<>();
    int skips = 0;
    broken.clear();
    for (Event event : run.events()) {
      switch (event.kind()) {
        case PASSED -> passes.merge(event.name(), 1, Integer::sum);
        case FAILED -> {
          failures.merge(event.name(), 1, Integer::sum);
          details.putIfAbsent(event.name(), event.details());
        }
        case SKIPPED, IGNORED -> skips += excluded.contains(event.name()) ? 0 : 1;
        case BROKEN -> broken.putIfAbsent(event.name(), event.details());
      }
    }
    passes.forEach((name, count) -> passed.merge(name, count, Math::max));
    culprits.removeAll(passes.keySet()); // it finished in time on the rerun
    failed.clear();
    failed.putAll(failures);
    culprits.addAll(excluded);
    skipped = Math.max(skipped, skips);
    seconds += elapsedSeconds;
  }

  /** Reclassifies known failures as skipped. */
  void excludeKnownFailures(Predicate<String> isKnown) {
    int before = failedCount();
    failed.keySet().removeIf(isKnown);
    broken.keySet().removeIf(isKnown);
    skipped += before - failedCount();
  }

  /** Records that a test hung. */
  void markHung(String name) {
    details.putIfAbsent(name, "timed out");
    culprits.add(name);
  }

  /** Returns the number of passes per name. */
  Map<String, Integer> passed() {
    return passed;
  }

  int passedCount() {
    return passed.values().stream().mapToInt(Integer::intValue).sum();
  }

  /** Returns failure details by test name. Tests that no run reached are not included. */
  Map<String, String> failures() {
    Map<String, String> failures = new LinkedHashMap<>();
    culprits.forEach(name -> failures.put(name, details.getOrDefault(name, "")));
    failed.keySet().forEach(name -> failures.put(name, details.getOrDefault(name, "")));
    return failures;
  }

  /** Returns errors outside tests. Each one aborted a block of tests. */
  Map<String, String> broken() {
    return broken;
  }

  int failedCount() {
    Set<String> names = new LinkedHashSet<>(culprits);
    int count = 0;
    for (Map.Entry<String, Integer> each : failed.entrySet()) {
      names.remove(each.getKey());
      count += each.getValue();
    }
    return count + names.size() + broken.size();
  }

  int skippedCount() {
    return skipped;
  }

  double seconds() {
    return seconds;
  }

  /** How many requests of the last run completed as transactions or reads across shards. */
  long coordinatedRequests() {
    return coordinatedRequests;
  }

  void setCoordinatedRequests(long count) {
    coordinatedRequests = count;
  }

  /** Returns the passing names in sorted order, each repeated once per pass. */
  List<String> passedNames() {
    List<String> names = new ArrayList<>();
    passed.forEach((name, count) -> {
      for (int i = 0; i < count; i++) {
        names.add(name);
      }
    });
    names.sort(null);
    return names;
  }
}
