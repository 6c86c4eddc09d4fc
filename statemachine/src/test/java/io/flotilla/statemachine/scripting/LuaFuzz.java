package io.flotilla.statemachine.scripting;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.transcripts.RealRedis;
import io.flotilla.statemachine.transcripts.RespConnection;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Entry point of {@code bin/fuzz --lua}. Runs the same random programs on our engine and on a real
 * Redis, and reports each difference with the seed that reproduces it. {@link #normalize} removes
 * known differences before the comparison.
 */
@Command(
    name = "fuzz",
    mixinStandardHelpOptions = true,
    description = {
      "Runs random Lua programs on our engine and a real redis-server, and compares the results.",
      "Exit codes: 0, no differences; 1, differences found; 69, redis-server is not installed."
    })
public final class LuaFuzz implements Callable<Integer> {
  private static final int MAX_DIFFERENCES = 10;
  private static final int NO_SERVER = 69;
  private static final long DEFAULT_PROGRAMS = 10_000;
  private static final long STEPS = 300_000;
  private static final long BYTES = 16 << 20;

  /** Redis before 7.4 caches every script until SCRIPT FLUSH. */
  private static final int FLUSH_INTERVAL = 1000;

  @Option(
      names = "--programs",
      paramLabel = "N",
      description =
          "Number of programs. Default: " + DEFAULT_PROGRAMS + "; unlimited with --minutes.")
  private @Nullable Long programs;

  @Option(
      names = "--seed",
      paramLabel = "N",
      description = "Seed of the first program; incremented for each further program.")
  private @Nullable Long seed;

  @Option(names = "--minutes", paramLabel = "M", description = "Stop after this many minutes.")
  private @Nullable Long minutes;

  @Option(
      names = "--server",
      paramLabel = "PATH",
      description =
          "The redis-server or valkey-server to compare with. Default: $FLOTILLA_REDIS_SERVER, or the one on the PATH.")
  private @Nullable Path server;

  /** The number of programs generated, and a description of each whose result differs. */
  record Outcome(long programs, List<String> differences) {}

  private LuaFuzz() {}

  /** Command-line entry point. */
  public static void main(String[] arguments) {
    System.exit(new CommandLine(new LuaFuzz()).execute(arguments));
  }

  @Override
  public Integer call() {
    Path program = server != null ? server : RealRedis.program().orElse(null);
    if (program == null || !Files.isExecutable(program)) {
      System.err.println(
          "fuzz: no server found: install redis-server, or pass its path with --server");
      return NO_SERVER;
    }
    long firstSeed = seed != null ? seed : ThreadLocalRandom.current().nextLong(1L << 40);
    long maxPrograms =
        programs != null ? programs : minutes != null ? Long.MAX_VALUE : DEFAULT_PROGRAMS;
    long maxNanos = minutes != null ? Duration.ofMinutes(minutes).toNanos() : Long.MAX_VALUE;
    try (RealRedis redis = RealRedis.start(program)) {
      System.out.println(redis.version() + ", seed " + firstSeed);
      long startNanos = System.nanoTime();
      Outcome outcome =
          compare(
              redis,
              firstSeed,
              done -> done < maxPrograms && System.nanoTime() - startNanos < maxNanos);
      outcome.differences().forEach(System.out::println);
      System.out.printf(
          "%,d programs from seed %d, %d differ%n",
          outcome.programs(), firstSeed, outcome.differences().size());
      return outcome.differences().isEmpty() ? 0 : 1;
    }
  }

  /** Runs one program per seed, as long as {@code continues} accepts the number run so far. */
  static Outcome compare(RealRedis redis, long firstSeed, LongPredicate continues) {
    // level 3 passes numbers to commands as Redis has since 7.2
    int featureLevel =
        redis.version().isBefore("7.2") ? FeatureLevel.REDIS_8 - 1 : FeatureLevel.NEWEST;
    List<String> differences = new ArrayList<>();
    long done = 0;
    try (RespConnection connection = redis.connect()) {
      for (; differences.size() < MAX_DIFFERENCES && continues.test(done); done++) {
        String program = new RandomPrograms(firstSeed + done).next();
        String ours = normalize(Scripts.run(program, new Budget(STEPS, BYTES), featureLevel));
        if (ours.startsWith("overrun")) {
          continue; // a real Redis might never reply
        }
        String theirs = normalize(resultText(connection.call("EVAL", program, "0")));
        if (!ours.equals(theirs)) {
          differences.add(
              "seed " + (firstSeed + done) + "\n" + program + firstDifference(ours, theirs));
        }
        if (done % FLUSH_INTERVAL == 0) {
          connection.call("SCRIPT", "FLUSH");
        }
      }
    }
    return new Outcome(done, differences);
  }

  /**
   * Removes platform-dependent output (the sign of NaN, addresses) and the variable names in error
   * messages, which Redis may also report for {@code (a and b) or c}.
   */
  private static String normalize(String result) {
    return result
        .replace("-nan", "nan")
        .replaceAll(": 0x[0-9a-f]{12}", ": 0x…")
        .replaceAll("(local|global|upvalue|field) '[^']*' \\(a (\\w+) value\\)", "a $2 value");
  }

  private static String firstDifference(String ours, String theirs) {
    String[] ourLines = ours.split("\n", -1);
    String[] theirLines = theirs.split("\n", -1);
    int i = 0;
    while (i < ourLines.length && i < theirLines.length && ourLines[i].equals(theirLines[i])) {
      i++;
    }
    return "line "
        + (i + 1)
        + " of the result\n  ours:   "
        + (i < ourLines.length ? ourLines[i] : "")
        + "\n  theirs: "
        + (i < theirLines.length ? theirLines[i] : "")
        + "\n";
  }

  /**
   * Strips the error code that Redis prepends to an error and the script location that it appends.
   */
  private static String resultText(Reply reply) {
    return switch (reply) {
      case Reply.Bulk bulk -> Ascii.text(bulk.bytes());
      case Reply.Error error ->
          "error: "
              + error.text().replaceFirst("^ERR ", "").replaceFirst(" script: [0-9a-f]{40}.*", "");
      default -> reply.toString();
    };
  }
}
