package io.flotilla.chaos.harness;

import io.flotilla.chaos.check.Liveness;
import io.flotilla.chaos.nemesis.Faults;
import io.flotilla.chaos.workload.Workloads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The parameters of a chaos run.
 *
 * @param containers whether the nodes run in containers rather than as processes
 * @param plain whether the workloads use plain ports
 * @param seed determines the faults, their timing and targets, and the clients' operations, but not
 *     how threads and processes interleave
 * @param settings additional node settings, by configuration key
 * @param livenessLimit the time within which a connected quorum must serve
 * @param roundTrip the constant delay between nodes, for both directions together
 * @param archivePoints the number of random points that the archive workload exports
 * @param localReads the value of {@code flotilla-local-reads}
 */
record Plan(
    boolean containers,
    boolean plain,
    int nodes,
    Duration time,
    List<String> faults,
    List<String> workloads,
    long seed,
    Map<String, String> settings,
    Duration livenessLimit,
    Duration roundTrip,
    int archivePoints,
    String localReads) {
  /** The setting for the number of shards; by default there is one per node. */
  static final String SHARDS = "cluster.shards";

  static final int ARCHIVE_POINTS = 10;

  private static final List<String> ONLY_ACROSS_SHARDS =
      List.of("multi-key", "persist", "lease", "import");

  Plan {
    if (!livenessLimit.isPositive()) {
      throw new IllegalArgumentException("--liveness-limit needs a positive number");
    }
    if (archivePoints < 0) {
      throw new IllegalArgumentException("--archive-points cannot be negative");
    }
    if (containers && workloads.contains("archive")) {
      throw new IllegalArgumentException("archive is only available without --containers");
    }
    if (!plain && workloads.contains("replica")) {
      throw new IllegalArgumentException("replica needs --plain");
    }
    if (!localReads.equals(LocalReadsCheck.OFF)) {
      // This workload has a reader at every node.
      workloads = Stream.concat(workloads.stream(), Stream.of("pinned")).distinct().toList();
    }
    if (plain) {
      settings = new TreeMap<>(settings);
      settings.putIfAbsent(SHARDS, "1");
      checkPlain(containers, faults, workloads, hasOneShard(settings));
    }
    if (!plain || hasOneShard(settings)) {
      for (String workload : ONLY_ACROSS_SHARDS) {
        if (workloads.contains(workload)) {
          throw new IllegalArgumentException(
              workload + " needs --plain and several shards: --set " + SHARDS + "=3");
        }
      }
    }
    for (String fault : faults) {
      if (!Faults.all().containsKey(fault)) {
        throw new IllegalArgumentException(
            "unknown fault: " + fault + "; available: " + Faults.all().keySet());
      }
      if (!Faults.isAvailable(fault, containers)) {
        throw new IllegalArgumentException(
            fault + " is only available " + (containers ? "without" : "with") + " --containers");
      }
    }
    for (String workload : workloads) {

      if (!Workloads.all().containsKey(workload)) {
        throw new IllegalArgumentException(
            "unknown workload: " + workload + "; available: " + Workloads.all().keySet());
      }
    }
  }

  /** Creates a plan for node processes. */
  Plan(
      int nodes,
      Duration time,
      List<String> faults,
      List<String> workloads,
      long seed,
      Map<String, String> settings) {
    this(
        false,
        false,
        nodes,
        time,
        faults,
        workloads,
        seed,
        settings,
        Liveness.LIMIT,
        Duration.ZERO,
        ARCHIVE_POINTS,
        LocalReadsCheck.OFF);
  }

  Plan withLocalReads(String mode) {
    return new Plan(
        containers,
        plain,
        nodes,
        time,
        faults,
        workloads,
        seed,
        settings,
        livenessLimit,
        roundTrip,
        archivePoints,
        mode);
  }

  boolean hasLocalReads() {
    return !localReads.equals(LocalReadsCheck.OFF);
  }

  static Plan withDefaults(Duration time, int nodes, long seed) {
    return new Plan(
        nodes, time, Faults.defaults(), defaultWorkloads(false, Map.of()), seed, Map.of());
  }

  /** Returns all workloads that apply to a run, except those whose final checks take long. */
  static List<String> defaultWorkloads(boolean plain, Map<String, String> settings) {
    List<String> all = new ArrayList<>(Workloads.all().keySet());
    all.removeAll(List.of("archive", "replica"));
    if (!plain || hasOneShard(settings)) {
      all.removeAll(ONLY_ACROSS_SHARDS);
    }
    if (plain && hasOneShard(settings)) {
      all.remove("slots");
    }
    return all;
  }

  private static void checkPlain(
      boolean containers, List<String> faults, List<String> workloads, boolean oneShard) {
    if (containers) {
      throw new IllegalArgumentException("--plain is only available without --containers");
    }
    if (oneShard && (workloads.contains("slots") || faults.contains("reshape"))) {
      throw new IllegalArgumentException(
          "with --plain, slots and reshape need several shards: --set " + SHARDS + "=3");
    }
  }

  private static boolean hasOneShard(Map<String, String> plainSettings) {
    return plainSettings.getOrDefault(SHARDS, "1").equals("1");
  }

  /** Whether requests may use keys of different shards. */
  boolean spansShards() {
    return plain && !hasOneShard(settings);
  }

  /** Returns the prefix of this run's keys. */
  String keyPrefix() {
    return "r" + Long.toHexString(seed);
  }

  /** Returns the command line that repeats this run. */
  String command() {
    return "bin/chaos%s --nodes %d --time %d --faults %s --workloads %s --seed %d%s%s%s%s%s"
        .formatted(
            containers ? " --containers" : plain ? " --plain" : "",
            nodes,
            time.toSeconds(),
            faults.isEmpty() ? "none" : String.join(",", faults),
            String.join(",", workloads),
            seed,
            hasLocalReads() ? " --local-reads " + localReads : "",
            archivePoints == ARCHIVE_POINTS ? "" : " --archive-points " + archivePoints,
            roundTrip.isZero() ? "" : " --delay " + roundTrip.toMillis(),
            livenessLimit.equals(Liveness.LIMIT)
                ? ""
                : " --liveness-limit " + livenessLimit.toSeconds(),
            new TreeMap<>(settings)
                .entrySet().stream()
                    .map(s -> " --set " + s.getKey() + "=" + s.getValue())
                    .collect(Collectors.joining()));
  }
}
