package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.fuzz.ClusterRunner.Finding;
import io.flotilla.statemachine.transcripts.RealRedis;
import io.flotilla.testing.launch.Listener;
import io.flotilla.testing.launch.UpCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Entry point of {@code bin/fuzz --cluster}. */
@Command(
    name = "fuzz --cluster",
    mixinStandardHelpOptions = true,
    description = {
      "Drives several clients at the plain ports of three nodes, and compares their replies and pushed messages with Redis 8.8.",
      "Exit codes: 0, no differences; 1, differences found; 2, usage error; 69, Redis 8.8 is not installed."
    })
final class ClusterFuzz implements Callable<Integer> {
  static final int NODES = 3;

  private static final Duration START_TIMEOUT = Duration.ofMinutes(5);

  private static final int NO_SERVER = 69;
  private static final int DEFAULT_CASES = 100;
  private static final int CASES_PER_PROGRESS_LINE = 100;

  @Option(
      names = "--cases",
      paramLabel = "N",
      description =
          "Number of test cases. Default: " + DEFAULT_CASES + "; unlimited with --minutes.")
  private @Nullable Long cases;

  @Option(names = "--minutes", paramLabel = "M", description = "Stop after this many minutes.")
  private @Nullable Double minutes;

  @Option(names = "--seed", paramLabel = "N", description = "Seed of the first test case.")
  private long seed = ThreadLocalRandom.current().nextLong(1L << 40);

  @Option(
      names = "--features",
      paramLabel = "LIST",
      split = ",",
      description = "Inputs besides data commands: ${COMPLETION-CANDIDATES}. Default: all.")
  private Set<ClusterFeature> features = EnumSet.allOf(ClusterFeature.class);

  @Option(names = "--shards", paramLabel = "N", description = "Number of shards. Default: 1.")
  private int shards = 1;

  @Option(
      names = "--repeat",
      paramLabel = "N",
      description = "Runs of each case, for differences that depend on timing. Default: 1.")
  private int repeat = 1;

  @Option(
      names = "--differences",
      paramLabel = "N",
      description = "Stop after this many differences. Default: ${DEFAULT-VALUE}.")
  private int maxDifferences = 5;

  @Option(
      names = "--minimize-seconds",
      paramLabel = "S",
      description = "Time for minimizing each kind of difference. Default: ${DEFAULT-VALUE}.")
  private int minimizeSeconds = 30;

  @Option(
      names = "--dist",
      paramLabel = "DIR",
      description = "The distribution or source tree to test. Default: this build.")
  private @Nullable Path distribution;

  @Option(
      names = "--server",
      paramLabel = "PATH",
      description = "Redis 8.8. Default: $FLOTILLA_REDIS_SERVER, or the one on the PATH.")
  private Path server = RealRedis.program().orElse(Path.of("redis-server"));

  private final Map<String, List<Long>> seedsBySignature = new TreeMap<>();

  private ClusterFuzz() {}

  public static void main(String[] arguments) {
    System.exit(new CommandLine(new ClusterFuzz()).execute(arguments));
  }

  @Override
  public Integer call() throws IOException {
    if (shards < 1 || repeat < 1 || maxDifferences < 1) {
      return fail(
          CommandLine.ExitCode.USAGE, "--shards, --repeat and --differences must be positive");
    }
    if (distribution != null && !Files.isExecutable(distribution.resolve("bin/flotilla"))) {
      return fail(CommandLine.ExitCode.USAGE, "--dist: no bin/flotilla in " + distribution);
    }
    if (!Files.isExecutable(server)) {
      return fail(NO_SERVER, "cannot run " + server + "; pass Redis 8.8 with --server");
    }
    try (RealRedis redis = RealRedis.startStandalone(server);
        UpCluster cluster = UpCluster.temporary(NODES)) {
      if (redis.version().isBefore("8.8")) {
        return fail(
            NO_SERVER, server + " is " + redis.version() + "; pass Redis 8.8 with --server");
      }
      boolean passed = false;
      try (FuzzTarget ours = new FuzzTarget(start(cluster));
          FuzzTarget theirs = FuzzTarget.of(redis)) {
        System.out.println(redis.version() + ", seed " + seed + ", shards " + shards);
        fuzz(ours, theirs);
        passed = seedsBySignature.isEmpty();
      } finally {
        if (!passed) {
          cluster.keepFiles();
          System.out.println("the nodes' logs are in " + cluster.home(0).getParent());
        }
      }
      return passed ? 0 : 1;
    }
  }

  /** Starts the nodes and returns their plain ports. */
  private List<Integer> start(UpCluster cluster) {
    cluster.setLauncher(distribution == null ? null : distribution.resolve("bin/flotilla"));
    cluster.setShards(shards);
    cluster.setPlainPorts(true);
    cluster.setTimeout(START_TIMEOUT);
    cluster.start();
    return cluster.ports(Listener.PLAIN);
  }

  private static int fail(int exitCode, String message) {
    System.err.println("fuzz: " + message);
    return exitCode;
  }

  private void fuzz(FuzzTarget ours, FuzzTarget theirs) {
    long maxCases = cases != null ? cases : minutes != null ? Long.MAX_VALUE : DEFAULT_CASES;
    long startNanos = System.nanoTime();
    long commands = 0;
    int differences = 0;
    boolean done = false;
    for (long count = 1; !done; count++) {
      long caseSeed = seed + count - 1;
      ClusterCase test = ClusterGenerator.generate(caseSeed, features, shards);
      Optional<Finding> found = Optional.empty();
      for (int i = 0; i < repeat && found.isEmpty(); i++) {
        found = run(test, ours, theirs);
      }
      commands += found.map(Finding::prefix).orElse(test).commandCount();
      if (found.isPresent()) {
        differences++;
        report(caseSeed, found.get(), candidate -> run(candidate, ours, theirs));
      }
      double seconds = (System.nanoTime() - startNanos) / 1e9;
      done =
          count >= maxCases
              || differences >= maxDifferences
              || (minutes != null && seconds >= 60 * minutes);
      if (done || count % CASES_PER_PROGRESS_LINE == 0) {
        System.out.printf(
            "%,d commands in %,d cases, %.0f s; %d differences%n",
            commands, count, seconds, differences);
      }
    }
    seedsBySignature.forEach(
        (signature, seeds) -> System.out.println(signature + ": seeds " + seeds));
  }

  /** An election may abort transactions and clear caches, so the case then runs once more. */
  private static Optional<Finding> run(ClusterCase test, FuzzTarget ours, FuzzTarget theirs) {
    List<String> terms = ours.terms();
    Optional<Finding> found = ClusterRunner.run(test, ours, theirs);
    if (found.isEmpty() || terms.equals(ours.terms())) {
      return found;
    }
    System.out.println("repeating a case that differed during an election");
    return ClusterRunner.run(test, ours, theirs);
  }

  /** Prints the first finding of each signature. */
  private void report(
      long caseSeed, Finding finding, Function<ClusterCase, Optional<Finding>> runner) {
    String signature = finding.mismatch().signature();
    List<Long> seeds = seedsBySignature.computeIfAbsent(signature, unused -> new ArrayList<>());
    seeds.add(caseSeed);
    if (seeds.size() > 1) {
      return;
    }
    System.out.println("---- seed " + caseSeed + ": " + signature);
    System.out.println("reproduce: " + reproducingCommand(caseSeed));
    Finding smallest =
        ClusterMinimizer.minimize(finding, runner, Duration.ofSeconds(minimizeSeconds));
    System.out.print(smallest.prefix().formatted());
    System.out.println("# Flotilla: " + smallest.mismatch().ours());
    System.out.println("# Redis:    " + smallest.mismatch().theirs());
  }

  private String reproducingCommand(long caseSeed) {
    String names = features.stream().map(ClusterFeature::toString).collect(Collectors.joining(","));
    return "bin/fuzz --cluster --seed %d --cases 1 --repeat 20 --server %s"
            .formatted(caseSeed, server)
        + (features.size() == ClusterFeature.values().length ? "" : " --features " + names)
        + (shards == 1 ? "" : " --shards " + shards)
        + (distribution == null ? "" : " --dist " + distribution);
  }
}
