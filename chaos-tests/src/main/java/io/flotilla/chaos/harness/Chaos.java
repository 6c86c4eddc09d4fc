package io.flotilla.chaos.harness;

import io.flotilla.chaos.check.Liveness;
import io.flotilla.chaos.cluster.NodeProcesses;
import io.flotilla.chaos.nemesis.Faults;
import io.flotilla.testing.launch.Launcher;
import io.flotilla.testing.redis.RedisProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.Spec;

/** Entry point of {@code bin/chaos}. */
@Command(
    name = "chaos",
    description =
        "Injects faults into a cluster of node processes or containers under client"
            + " load, and checks the recorded histories.",
    mixinStandardHelpOptions = true,
    exitCodeListHeading = "Exit codes:%n",
    exitCodeList = {
      "0:no violations were found",
      "1:a violation was found, or the run could not be checked",
      "2:invalid command line"
    })
public final class Chaos implements Callable<Integer> {
  private static final int FAILED = 1;
  private static final int USAGE = 2;
  private static final int MAX_DELAY_MILLIS = 1000;

  @Option(
      names = "--time",
      paramLabel = "S",
      description = "Duration of fault injection, in seconds. Default: ${DEFAULT-VALUE}.")
  private int seconds = 120;

  @Option(
      names = "--nodes",
      paramLabel = "N",
      description = "Number of nodes. Default: ${DEFAULT-VALUE}.")
  private int nodes = 5;

  @Option(
      names = "--faults",
      paramLabel = "LIST",
      split = ",",
      description =
          "Faults to inject, or none. Default: all except those that --list shows as opt-in.")
  private List<String> faults = List.of();

  @Option(
      names = "--workloads",
      paramLabel = "LIST",
      split = ",",
      description = "Workloads to run. Default: all that apply, except archive and replica.")
  private List<String> workloads = List.of();

  @Option(
      names = "--archive-points",
      paramLabel = "N",
      description = "Random points that the archive workload exports. Default: ${DEFAULT-VALUE}.")
  private int archivePoints = Plan.ARCHIVE_POINTS;

  @Option(
      names = "--plain",
      description =
          "Run the workloads at the plain ports, in several databases. The cluster has one"
              + " shard unless --set cluster.shards=N is given; then transactions span the shards.")
  private boolean plain;

  @Option(
      names = "--local-reads",
      paramLabel = "MODE",
      description =
          "Set flotilla-local-reads to leader or replicas, add the pinned workload, and require"
              + " local reads. Followers serve them only with --plain.")
  private String localReads = LocalReadsCheck.OFF;

  @Option(
      names = "--delay",
      paramLabel = "MS",
      description =
          "Round trip between node processes throughout the run, in milliseconds. Default: none.")
  private int delayMillis;

  @Option(
      names = "--leader-kills",
      paramLabel = "N",
      description =
          "With --plain: kill the leader N times while clients of the other nodes increment"
              + " counters, print errors, doubles, losses and pauses, and exit.")
  private @Nullable Integer leaderKills;

  @Option(
      names = "--hung-disks",
      paramLabel = "N",
      description = "Hang the leader's disk N times, print the time until writes resume, and exit.")
  private @Nullable Integer hungDisks;

  @Option(
      names = "--count-elections",
      description =
          "Write at full speed for --time seconds without faults, print the number of"
              + " elections, and exit.")
  private boolean countElections;

  @Option(
      names = "--liveness-limit",
      paramLabel = "S",
      description =
          "Seconds within which a connected quorum must serve. Raise it on a busy host."
              + " Default: ${DEFAULT-VALUE}.")
  private long livenessSeconds = Liveness.LIMIT.toSeconds();

  @Option(
      names = "--containers",
      description =
          "Run nodes in containers on a private network, with additional faults. Requires"
              + " a Docker engine.")
  private boolean containers;

  @Option(
      names = "--seed",
      paramLabel = "N",
      description = "Random seed. Default: a new one for each run.")
  private @Nullable Long seed;

  @Option(
      names = "--set",
      paramLabel = "KEY=VALUE",
      description =
          "Node setting. On a busy host, raise raft.election-min-millis and"
              + " raft.election-max-millis.")
  private Map<String, String> settings = Map.of();

  @Option(
      names = "--report",
      paramLabel = "DIR",
      description = "Directory for the report. Default: ${DEFAULT-VALUE}.")
  private Path report = Path.of("target/chaos");

  @Option(
      names = "--self-test",
      arity = "0..1",
      fallbackValue = "all",
      split = ",",
      paramLabel = "NAMES",
      description =
          "Inject each seeded bug, or the named ones, into a copy of the product and"
              + " verify that it is detected. Takes a few minutes per bug. With --plain, only the"
              + " bugs in forwarding and in transactions across shards.")
  private List<String> selfTest = List.of();

  @Option(
      names = "--summary",
      paramLabel = "DIR",
      description = "Summarize the reports in a directory as Markdown tables and exit.")
  private @Nullable Path summary;

  @Option(
      names = "--release",
      arity = "0..1",
      fallbackValue = "all",
      split = ",",
      paramLabel = "NAMES",
      description =
          "Run the faults that a release must pass, or only the named runs. With --time,"
              + " each run is a trial of that length.")
  private List<String> release = List.of();

  @Option(
      names = "--publish",
      arity = "1..*",
      paramLabel = "DIR",
      description =
          "Write the results of --release to " + ReleaseResults.FILE + " and the manual, and exit.")
  private List<Path> publish = List.of();

  @Option(
      names = "--list",
      description = "Describe the faults, workloads, injected bugs and release runs, and exit.")
  private boolean list;

  @Spec private CommandSpec spec = CommandSpec.create();

  public static void main(String[] arguments) {
    System.exit(new CommandLine(new Chaos()).execute(arguments));
  }

  @Override
  public Integer call() throws IOException, InterruptedException {
    if (list) {
      System.out.print(Catalog.list());
      return 0;
    }
    if (summary != null) {
      return withReports(List.of(summary), reports -> System.out.print(Summary.of(reports)));
    }
    if (!publish.isEmpty()) {
      return withReports(publish, Chaos::publish);
    }
    if (!LocalReadsCheck.MODES.contains(localReads)) {
      System.out.println(
          "--local-reads must be one of " + LocalReadsCheck.MODES + ", not " + localReads);
      return USAGE;
    }
    if (!release.isEmpty()) {
      return runRelease();
    }
    if (delayMillis < 0 || delayMillis > MAX_DELAY_MILLIS) {
      System.out.println(
          "--delay must be from 0 to " + MAX_DELAY_MILLIS + " ms, not " + delayMillis);
      return USAGE;
    }
    if (delayMillis > 0 && containers) {
      System.out.println("--delay is only available without --containers");
      return USAGE;
    }
    if (!selfTest.isEmpty()) {
      return runSelfTest();
    }
    if (leaderKills != null) {
      return runLeaderKills(leaderKills);
    }
    if (hungDisks != null) {
      return runHungDisks(hungDisks);
    }
    if (countElections) {
      return runElectionCount();
    }
    if (workloads.isEmpty()) {
      workloads = Plan.defaultWorkloads(plain, settings);
    }
    if (faults.isEmpty()) {
      faults = Faults.defaults(containers);
    }
    for (String each : faults) {
      Optional<String> unsupported = Faults.unsupportedReason(each);
      if (unsupported.isPresent()) {
        System.out.println(unsupported.get());
        return USAGE;
      }
    }
    Plan plan;
    try {
      plan =
          new Plan(
              containers,
              plain,
              nodes,
              Duration.ofSeconds(seconds),
              faults.equals(List.of("none")) ? List.of() : List.copyOf(faults),
              List.copyOf(workloads),
              nextSeed(),
              settings,
              Duration.ofSeconds(livenessSeconds),
              roundTrip(),
              archivePoints,
              localReads);
    } catch (IllegalArgumentException e) {
      System.out.println(e.getMessage());
      return USAGE;
    }
    Files.createDirectories(report);
    Path directory = Files.createTempDirectory(report.toAbsolutePath(), "nodes-");
    Map<String, String> environment =
        InstrumentedBuilds.build(
            Faults.extras(plan.faults()),
            Path.of("").toAbsolutePath(),
            Launcher.distribution(),
            directory.resolve("edition"));
    Result result = new ChaosRun(plan, directory, environment, System.out).run();
    Path page = Report.write(result, report);
    result.violations().forEach(each -> System.out.println("VIOLATION: " + each));
    System.out.printf(
        "%d s, %d ok, %d fail, %d info, %d faults, %d violations%nliveness: %s%nreport:"
            + " %s%nrepeat: %s%n",
        result.tookSeconds(),
        result.ok(),
        result.fail(),
        result.info(),
        result.faultsDone(),
        result.violations().size(),
        result.liveness(),
        page,
        result.command());
    if (result.passes()) {
      Directories.remove(directory);
      return 0;
    }
    System.out.println("node files kept in: " + directory);
    return FAILED;
  }

  private long nextSeed() {
    return seed != null ? seed : ThreadLocalRandom.current().nextLong(1L << 31);
  }

  private interface ReportsAction {
    void accept(List<Result> reports) throws IOException;
  }

  private static int withReports(List<Path> directories, ReportsAction action) {
    try {
      List<Result> reports = new ArrayList<>();
      for (Path directory : directories) {
        reports.addAll(Report.readAll(directory));
      }
      action.accept(reports);
      return 0;
    } catch (IOException | IllegalArgumentException e) {
      System.out.println(e.getMessage());
      return FAILED;
    }
  }

  private static void publish(List<Result> reports) throws IOException {
    ReleasePages pages = new ReleasePages(ReleaseResults.of(reports));
    pages.publish(Launcher.root());
    System.out.print(pages.headline());
  }

  private int runRelease() throws IOException, InterruptedException {
    ParseResult given = spec.commandLine().getParseResult();
    Set<String> allowed = Set.of("--release", "--time", "--report", "--local-reads");
    if (!given.matchedOptions().stream().allMatch(each -> allowed.contains(each.longestName()))) {
      System.out.println("--release accepts only --time, --local-reads and --report");
      return USAGE;
    }
    Map<String, Plan> plans = new LinkedHashMap<>();
    for (ReleaseRun run : ReleaseRun.ALL) {
      Duration time = given.hasMatchedOption("--time") ? Duration.ofSeconds(seconds) : run.time();
      plans.put(run.name(), run.plan(time, nextSeed()).withLocalReads(localReads));
    }
    if (!release.equals(List.of("all"))) {
      if (!plans.keySet().containsAll(release)) {
        System.out.println("unknown release run in " + release + "; available: " + plans.keySet());
        return USAGE;
      }
      plans.keySet().retainAll(release);
    }
    if (!RedisProcess.isInstalled()) {
      System.out.println("--release needs redis-server, which loads the backups");
      return FAILED;
    }
    return ReleaseRunner.run(plans, report, System.out) ? 0 : FAILED;
  }

  private int runLeaderKills(int kills) throws IOException {
    if (!plain || containers || kills < 1 || nodes < 3) {
      System.out.println(
          "--leader-kills needs a positive number, --plain and at least three node processes");
      return USAGE;
    }
    return measure(
        withOneShard(), Set.of(), cluster -> new LeaderKills(cluster, System.out).run(kills));
  }

  private int runHungDisks(int rounds) throws IOException {
    if (containers || rounds < 1 || nodes < 3) {
      System.out.println("--hung-disks needs a positive number and at least three node processes");
      return USAGE;
    }
    return measure(
        withOneShard(),
        Set.of(NodeProcesses.Extra.FAULTY_DISKS),
        cluster -> new HungLeaderDisks(cluster, plain, System.out).run(rounds));
  }

  private int runElectionCount() throws IOException {
    if (containers || seconds < 1 || nodes < 1) {
      System.out.println("--count-elections needs a positive --time and node processes");
      return USAGE;
    }
    Duration time = Duration.ofSeconds(seconds);
    return measure(
        settings,
        Set.of(),
        cluster -> new ElectionsUnderLoad(cluster, plain, System.out).run(time));
  }

  private Duration roundTrip() {
    return Duration.ofMillis(delayMillis);
  }

  private Map<String, String> withOneShard() {
    Map<String, String> all = new TreeMap<>(settings);
    all.put(Plan.SHARDS, "1");
    return all;
  }

  /** Runs a measurement on a new cluster, and keeps the nodes' files unless it passes. */
  private int measure(
      Map<String, String> nodeSettings,
      Set<NodeProcesses.Extra> needed,
      Predicate<NodeProcesses> measurement)
      throws IOException {
    Files.createDirectories(report);
    Path directory = Files.createTempDirectory(report.toAbsolutePath(), "nodes-");
    Set<NodeProcesses.Extra> extras = new HashSet<>(needed);
    if (plain) {
      extras.add(NodeProcesses.Extra.PLAIN_PORTS);
    }
    boolean passed;
    try (NodeProcesses cluster =
        NodeProcesses.start(directory, nodes, nodeSettings, false, roundTrip(), Map.of(), extras)) {
      Thread atExit = new Thread(cluster::close);
      Runtime.getRuntime().addShutdownHook(atExit);
      if (!localReads.equals(LocalReadsCheck.OFF)) {
        cluster.setConfig(LocalReadsCheck.SETTING, localReads);
      }
      passed = measurement.test(cluster);
      Runtime.getRuntime().removeShutdownHook(atExit);
    }
    if (passed) {
      Directories.remove(directory);
      return 0;
    }
    System.out.println("node files kept in: " + directory);
    return FAILED;
  }

  private int runSelfTest() throws IOException {
    if (!localReads.equals(LocalReadsCheck.OFF)) {
      System.out.println("--self-test does not accept --local-reads");
      return USAGE;
    }
    List<SeededFault> faults =
        SeededFault.all().stream()
            .filter(f -> selfTest.contains("all") || selfTest.contains(f.name()))
            .filter(f -> !plain || f.plain())
            .toList();
    if (faults.isEmpty()) {
      System.out.println("unknown seeded fault (see --list): " + String.join(",", selfTest));
      return USAGE;
    }
    Files.createDirectories(report);
    Path work = Files.createTempDirectory(report.toAbsolutePath(), "self-test-");
    List<SelfTest.Detection> all =
        new SelfTest(
                Path.of("").toAbsolutePath(),
                Launcher.distribution(),
                work,
                settings,
                roundTrip(),
                System.out)
            .run(faults, nextSeed());
    Directories.remove(work);
    all.forEach(found ->
        System.out.printf(
            "%-24s %-9s attempt %d: %s%n",
            found.fault().name(),
            found.isFound() ? "found" : "NOT FOUND",
            found.attempts(),
            found.evidence()));
    long missed = all.stream().filter(f -> !f.isFound()).count();
    System.out.printf("%d seeded faults, %d found%n", all.size(), all.size() - missed);
    return missed == 0 ? 0 : FAILED;
  }
}
