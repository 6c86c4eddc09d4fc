package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.transcripts.RealRedis;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Entry point of {@code bin/fuzz}. */
@Command(
    name = "fuzz",
    mixinStandardHelpOptions = true,
    description = {
      "Runs random commands against our state machine and a real redis-server,"
          + " compares all replies, and minimizes any difference.",
      "Exit codes: 0, no differences; 1, differences found; 69, redis-server is not" + " installed."
    })
final class Fuzz implements Callable<Integer> {
  private static final long PROGRESS_NANOS = Duration.ofSeconds(30).toNanos();
  private static final int NO_SERVER = 69;
  private static final long DEFAULT_COMMANDS = 1_000_000;

  @Option(
      names = "--commands",
      paramLabel = "N",
      description =
          "Minimum number of commands to compare. Default: "
              + DEFAULT_COMMANDS
              + "; unlimited with --minutes.")
  private @Nullable Long commands;

  @Option(
      names = "--seed",
      paramLabel = "N",
      description = "Seed of the first test case; incremented for each further case.")
  private @Nullable Long seed;

  @Option(
      names = "--families",
      paramLabel = "LIST",
      split = ",",
      description = "Command groups to test; see --list. Default: all.")
  private @Nullable List<String> commandGroups;

  @Option(names = "--minutes", paramLabel = "M", description = "Stop after this many minutes.")
  private @Nullable Long minutes;

  @Option(
      names = "--differences",
      paramLabel = "N",
      description = "Stop after this many differences. Default: ${DEFAULT-VALUE}.",
      defaultValue = "20")
  private int differences = 20;

  @Option(
      names = "--server",
      paramLabel = "PATH",
      description =
          "The redis-server or valkey-server to compare with. Default: $FLOTILLA_REDIS_SERVER, or the one on the PATH.")
  private @Nullable Path server;

  @Option(names = "--list", description = "List the command groups and exit.")
  private boolean list;

  @Option(
      names = "--self-test",
      description =
          "Inject bugs into our state machine one at a time and report whether each is found.")
  private boolean selfTest;

  private Fuzz() {}

  public static void main(String[] arguments) {
    System.exit(new CommandLine(new Fuzz()).execute(arguments));
  }

  @Override
  public Integer call() {
    if (list) {
      Fuzzer.commandGroups().forEach(System.out::println);
      return 0;
    }
    Path program = server != null ? server : RealRedis.program().orElse(null);
    if (program == null || !Files.isExecutable(program)) {
      System.err.println(
          "fuzz: no server found: install redis-server, or pass its path with --server");
      return NO_SERVER;
    }
    try (RedisOracle oracle = new RedisOracle(RealRedis.start(program))) {
      System.out.println(oracle.version() + ", feature level " + oracle.version().featureLevel());
      return selfTest ? selfTest(oracle) : fuzz(oracle);
    }
  }

  private int fuzz(RedisOracle oracle) {
    long firstSeed = seed != null ? seed : ThreadLocalRandom.current().nextLong(1L << 40);
    List<String> chosen = commandGroups != null ? commandGroups : Fuzzer.commandGroups();
    long minCommands =
        commands != null ? commands : minutes != null ? Long.MAX_VALUE : DEFAULT_COMMANDS;
    long startNanos = System.nanoTime();
    Long deadlineNanos =
        minutes == null ? null : startNanos + Duration.ofMinutes(minutes).toNanos();
    System.out.println("seed " + firstSeed + ", command groups " + String.join(",", chosen));
    long[] lastReportNanos = {startNanos};
    Fuzzer.Outcome outcome =
        new Fuzzer(oracle, chosen, InjectedBug.NONE)
            .run(
                new Fuzzer.RunOptions(firstSeed, minCommands, deadlineNanos, differences),
                finding -> System.out.println(Report.of(finding, chosen, oracle)),
                progress -> {
                  if (System.nanoTime() - lastReportNanos[0] > PROGRESS_NANOS) {
                    lastReportNanos[0] = System.nanoTime();
                    System.out.println(summary(progress, startNanos));
                  }
                });
    System.out.println(summary(outcome, startNanos));
    System.out.println("seeds " + firstSeed + " to " + (firstSeed + outcome.cases() - 1));
    outcome
        .countsBySignature()
        .forEach((signature, count) -> System.out.println(count + " × " + signature));
    return outcome.countsBySignature().isEmpty() ? 0 : 1;
  }

  private static String summary(Fuzzer.Outcome outcome, long startNanos) {
    double seconds = Math.max(0.001, (System.nanoTime() - startNanos) / 1e9);
    return "%,d commands in %,d cases, %.0f s, %,.0f per second; %d differences"
        .formatted(
            outcome.commands(),
            outcome.cases(),
            seconds,
            outcome.commands() / seconds,
            outcome.countsBySignature().values().stream().mapToInt(n -> n).sum());
  }

  /** Checks that each injected bug is found and that a run without a bug finds nothing. */
  private int selfTest(RedisOracle oracle) {
    boolean allPassed = true;
    for (InjectedBug bug : InjectedBug.values()) {
      Fuzzer.Outcome outcome =
          new Fuzzer(oracle, Fuzzer.commandGroups(), bug)
              .run(
                  new Fuzzer.RunOptions(
                      seed != null ? seed : 1, 400_000, null, bug == InjectedBug.NONE ? 20 : 1),
                  finding -> System.out.println(Report.of(finding, Fuzzer.commandGroups(), oracle)),
                  progress -> {});
      boolean passed = outcome.findings().isEmpty() == (bug == InjectedBug.NONE);
      allPassed &= passed;
      System.out.println(
          bug
              + (outcome.findings().isEmpty() ? ": nothing found in " : ": found within ")
              + outcome.commands()
              + " commands"
              + (passed ? "" : ", WHICH IS WRONG"));
    }
    return allPassed ? 0 : 1;
  }
}
