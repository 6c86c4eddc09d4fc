package io.flotilla.chaos.harness;

import io.flotilla.chaos.nemesis.Faults;
import io.flotilla.chaos.workload.Workloads;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The parameters of a chaos run.
 *
 * @param containers whether the nodes run in containers rather than as processes
 * @param seed determines the faults, their timing and targets, and the clients' operations, but not
 *     how threads and processes interleave
 * @param settings additional node settings, by configuration key
 */
record Plan(
    boolean containers,
    int nodes,
    Duration time,
    List<String> faults,
    List<String> workloads,
    long seed,
    Map<String, String> settings) {
  Plan {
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
    this(false, nodes, time, faults, workloads, seed, settings);
  }

  static Plan withDefaults(Duration time, int nodes, long seed) {
    return new Plan(
        nodes, time, Faults.defaults(), List.copyOf(Workloads.all().keySet()), seed, Map.of());
  }

  /** Returns the prefix of this run's keys. */
  String keyPrefix() {
    return "r" + Long.toHexString(seed);
  }

  /** Returns the command line that repeats this run. */
  String command() {
    return "bin/chaos%s --nodes %d --time %d --faults %s --workloads %s --seed %d%s"
        .formatted(
            containers ? " --containers" : "",
            nodes,
            time.toSeconds(),
            faults.isEmpty() ? "none" : String.join(",", faults),
            String.join(",", workloads),
            seed,
            new TreeMap<>(settings)
                .entrySet().stream()
                    .map(s -> " --set " + s.getKey() + "=" + s.getValue())
                    .collect(Collectors.joining()));
  }
}
