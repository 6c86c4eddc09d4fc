package io.flotilla.chaos.harness;

import io.flotilla.chaos.check.Liveness;
import io.flotilla.chaos.nemesis.Faults;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * One of the runs that a release must pass. Together they inject faults for over an hour, and list
 * every fault except {@code disk-full}, which needs root and disables the committed log check.
 *
 * <p>Each run has time for all of its faults at least once on two cores. None is longer than 15
 * minutes, because the harness keeps a run's whole history in memory.
 */
record ReleaseRun(
    String name, Mode mode, int nodes, Duration time, List<String> faults, List<String> workloads) {
  /** Where the nodes run, and which ports the clients use. */
  enum Mode {
    CLUSTER,
    CONTAINERS,
    PLAIN,
    ACROSS_SHARDS
  }

  /** The containers come first, so that a missing Docker engine is noticed at once. */
  static final List<ReleaseRun> ALL =
      List.of(
          new ReleaseRun(
              "containers",
              Mode.CONTAINERS,
              3,
              Duration.ofMinutes(7),
              Faults.defaults(true),
              Plan.defaultWorkloads(false, Map.of())),
          new ReleaseRun(
              "three-nodes",
              Mode.CLUSTER,
              3,
              Duration.ofMinutes(12),
              names(
                  "kill stop pause pause-long stutter snapshot transfer isolate halves ring slow lossy"
                      + " install clients corrupt forget still-disk stalled-truncation power-loss"
                      + " clock-jump clock-strobe fail-point"),
              Plan.defaultWorkloads(false, Map.of())),
          new ReleaseRun(
              "five-nodes",
              Mode.CLUSTER,
              5,
              Duration.ofMinutes(15),
              names(
                  "kill pause isolate halves ring move replace abandon remove reshape leave drain"
                      + " lose lose-during-change lose-after-change"),
              Plan.defaultWorkloads(false, Map.of())),
          new ReleaseRun(
              "partial-failures",
              Mode.CLUSTER,
              3,
              Duration.ofMinutes(8),
              names("hung-disk slow-disk all-disks-hung failed-fsync bit-flip one-way one-port"),
              Plan.defaultWorkloads(false, Map.of())),
          new ReleaseRun(
              "plain-ports",
              Mode.PLAIN,
              3,
              Duration.ofMinutes(7),
              names(
                  "kill stop pause snapshot transfer isolate one-way one-port slow lossy install"
                      + " clients hung-disk"),
              Plan.defaultWorkloads(true, Map.of())),
          new ReleaseRun(
              "transactions",
              Mode.ACROSS_SHARDS,
              3,
              Duration.ofMinutes(7),
              names(
                  "kill pause isolate lossy transfer snapshot clock-majority memory-limit reshape"),
              names("append bank pipeline multi-key persist lease search import backup slots")),
          // With few workloads, because they compete with the measured clients.
          new ReleaseRun(
              "overload",
              Mode.CLUSTER,
              3,
              Duration.ofMinutes(5),
              names("throttle overload storm tls-storm"),
              names("register bank")),
          new ReleaseRun(
              "slow-link",
              Mode.CLUSTER,
              3,
              Duration.ofMinutes(2),
              names("slow-link"),
              names("register bank")),
          // Without clock faults, so that each exported point is also checked against its time.
          new ReleaseRun(
              "archive",
              Mode.ACROSS_SHARDS,
              3,
              Duration.ofMinutes(4),
              names("kill transfer reshape"),
              names("bank search import slots archive replica")));

  private static List<String> names(String separatedBySpaces) {
    return List.of(separatedBySpaces.split(" "));
  }

  Plan plan(Duration duration, long seed) {
    return new Plan(
        mode == Mode.CONTAINERS,
        mode == Mode.PLAIN || mode == Mode.ACROSS_SHARDS,
        nodes,
        duration,
        faults,
        workloads,
        seed,
        mode == Mode.ACROSS_SHARDS ? Map.of(Plan.SHARDS, "3") : Map.of(),
        Liveness.LIMIT,
        Duration.ZERO,
        Plan.ARCHIVE_POINTS,
        LocalReadsCheck.OFF);
  }

  /** Whether the command starts this run, with any seed and time. */
  boolean matches(String command, String localReads) {
    String variable = " --(seed|time) \\d+";
    return command
        .replaceAll(variable, "")
        .equals(plan(time, 0).withLocalReads(localReads).command().replaceAll(variable, ""));
  }
}
