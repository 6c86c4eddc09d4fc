package io.flotilla.chaos.harness;

import java.util.List;
import java.util.Map;

/**
 * The result of a run, serialized as its report.
 *
 * @param command the command line that repeats the run
 * @param date the day on which the run started, in UTC
 * @param faultSeconds the time from the first fault to the recovery from the last
 * @param violations all violations found; empty if the run passed
 * @param timeline the faults in order, without those that were skipped
 * @param leaders the leader changes of each shard
 * @param unavailability by fault type
 * @param verify the result of comparing replica digests
 * @param witnessed the result of the committed-log check
 * @param liveness the totals of the liveness checks
 */
record Result(
    String command,
    long seed,
    Testbed testbed,
    String date,
    long tookSeconds,
    long faultSeconds,
    long ok,
    long fail,
    long info,
    int faultsDone,
    List<String> violations,
    List<Counts> workloads,
    List<Event> timeline,
    List<Leader> leaders,
    Map<String, Gap> unavailability,
    String verify,
    String witnessed,
    String liveness) {
  /** Completion counts of one workload. */
  record Counts(
      String name, long ok, long fail, long info, long longestMillis, Map<Long, long[]> seconds) {}

  /**
   * One injected fault, with times in milliseconds since the start of the run.
   *
   * @param isAlone whether the cluster had recovered from earlier faults, and no other one was
   *     active at the same time
   */
  record Event(
      String fault,
      String what,
      long fromMillis,
      long toMillis,
      long longestGapMillis,
      boolean isAlone) {}

  /** A leader change: the node leads the shard from this time on. */
  record Leader(int shard, int node, long fromMillis) {}

  /** Unavailability of the worst shard around one type of fault. */
  record Gap(int faults, long medianMillis, long longestMillis) {}

  boolean passes() {
    return violations.isEmpty();
  }
}
