package io.flotilla.statemachine.scripting;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.transcripts.RealRedis;
import io.flotilla.statemachine.transcripts.RespConnection;
import java.util.ArrayList;
import java.util.List;

/**
 * Runs the same random programs on our engine and on a real Redis, and reports each difference with
 * the seed that reproduces it.
 *
 * <p>{@code bin/fuzz --lua [--programs N] [--seed N]}. {@link #normalize} removes known differences
 * before the comparison.
 */
public final class LuaFuzz {
  private static final int MAX_DIFFERENCES = 10;
  private static final long STEPS = 300_000;
  private static final long BYTES = 16 << 20;

  private LuaFuzz() {}

  /** Command-line entry point; exits with 1 if there is a difference. */
  public static void main(String[] arguments) {
    int programs = 10_000;
    long seed = System.nanoTime();
    for (int i = 0; i < arguments.length; i++) {
      boolean hasValue = i + 1 < arguments.length;
      if (arguments[i].equals("--programs") && hasValue) {
        programs = Integer.parseInt(arguments[++i]);
      } else if (arguments[i].equals("--seed") && hasValue) {
        seed = Long.parseLong(arguments[++i]);
      } else if (!arguments[i].equals("--lua")) {
        System.err.println("fuzz: usage: bin/fuzz --lua [--programs N] [--seed N]");
        System.exit(64);
      }
    }
    if (!RealRedis.isInstalled()) {
      System.err.println("fuzz: redis-server is not installed");
      System.exit(69);
    }
    List<String> differences = differences(seed, programs);
    differences.forEach(System.out::println);
    System.out.println(
        programs + " programs from seed " + seed + ", " + differences.size() + " differ");
    System.exit(differences.isEmpty() ? 0 : 1);
  }

  /** Runs one program per seed and returns those whose result differs from a real Redis. */
  static List<String> differences(long firstSeed, int programs) {
    List<String> differences = new ArrayList<>();
    try (RealRedis redis = RealRedis.start();
        RespConnection connection = redis.connect()) {
      // level 3 passes numbers to commands as Redis has since 7.2
      int featureLevel =
          redis.version().isBefore("7.2") ? FeatureLevel.REDIS_8 - 1 : FeatureLevel.NEWEST;
      for (long seed = firstSeed; seed < firstSeed + programs; seed++) {
        String program = new RandomPrograms(seed).next();
        String ours = Scripts.run(program, new Budget(STEPS, BYTES), featureLevel);
        if (ours.startsWith("overrun")) {
          continue; // a real Redis might never reply
        }
        String theirs = resultText(connection.call("EVAL", program, "0"));
        if (!normalize(ours).equals(normalize(theirs))) {
          differences.add(
              "seed "
                  + seed
                  + "\n"
                  + program
                  + firstDifference(normalize(ours), normalize(theirs)));
          if (differences.size() == MAX_DIFFERENCES) {
            break;
          }
        }
      }
    }
    return differences;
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
