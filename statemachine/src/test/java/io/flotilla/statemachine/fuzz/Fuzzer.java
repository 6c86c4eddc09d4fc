package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.transcripts.ServerVersion;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs test cases with consecutive seeds until enough commands have been compared or time runs out.
 * Minimizes and reports the differences.
 */
final class Fuzzer {
  /** Maximum number of differences minimized per signature; the rest are only counted. */
  private static final int MAX_MINIMIZED_PER_SIGNATURE = 2;

  private final Oracle oracle;
  private final Generator generator;
  private final CommandFilter filter;
  private final DifferentialRunner runner;

  Fuzzer(Oracle oracle, Collection<String> commandGroups, InjectedBug bug) {
    CommandTable table = new CommandTable(CommandGroups.ALL);
    this.oracle = oracle;
    this.filter = new CommandFilter(table, oracle.version());
    this.generator = new Generator(Grammar.read(oracle.version()), commandGroups, filter);
    this.runner = new DifferentialRunner(oracle, table, bug);
  }

  /** All command groups, sorted by name. */
  static List<String> commandGroups() {
    return Grammar.read(ServerVersion.TARGET).names();
  }

  /**
   * Parameters of a run.
   *
   * @param seed the seed of the first case; incremented for each further case
   * @param commands the minimum number of commands to compare, unless the run stops for another
   *     reason
   * @param deadlineNanos the deadline in {@link System#nanoTime} terms; null for none
   * @param differences the number of differences that stops the run
   */
  record RunOptions(long seed, long commands, @Nullable Long deadlineNanos, int differences) {}

  /** A minimized difference. */
  record Finding(long seed, int steps, Minimizer.MinimizedCase minimized) {}

  /** The result of a run. */
  record Outcome(
      long commands, long cases, List<Finding> findings, Map<String, Integer> countsBySignature) {}

  Outcome run(RunOptions options, Consumer<Finding> onFinding, Consumer<Outcome> onProgress) {
    List<Finding> findings = new ArrayList<>();
    Map<String, Integer> countsBySignature = new TreeMap<>();
    long cases = 0;
    long minimizerCommands = 0;
    while (runner.compared() - minimizerCommands < options.commands()
        && countsBySignature.values().stream().mapToInt(n -> n).sum() < options.differences()
        && (options.deadlineNanos() == null || System.nanoTime() - options.deadlineNanos() < 0)) {
      Generator.Case next = generator.of(options.seed() + cases);
      Difference difference;
      try {
        difference = runner.run(next.config(), next.steps());
      } catch (UncheckedIOException e) {
        throw new UncheckedIOException(
            "in test case with seed " + next.seed(),
            new IOException("no reply from the server", e));
      }
      cases++;
      if (difference != null) {
        int count = countsBySignature.merge(difference.signature(), 1, Integer::sum);
        if (count <= MAX_MINIMIZED_PER_SIGNATURE) {
          long before = runner.compared();
          Finding finding =
              new Finding(
                  next.seed(),
                  next.steps().size(),
                  Minimizer.minimize(runner, filter, next.config(), next.steps(), difference));
          minimizerCommands += runner.compared() - before;
          findings.add(finding);
          onFinding.accept(finding);
        }
        if (!oracle.isAlive()) {
          break;
        }
      }
      onProgress.accept(
          new Outcome(runner.compared() - minimizerCommands, cases, findings, countsBySignature));
    }
    return new Outcome(runner.compared() - minimizerCommands, cases, findings, countsBySignature);
  }
}
