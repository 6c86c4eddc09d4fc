package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.fuzz.Step.Kind;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Shrinks a test case while preserving its difference. Removes steps first (delta debugging:
 * halves, quarters and so on down to single steps), then removes and shortens arguments. Repeats
 * until it makes no progress or reaches the run limit.
 *
 * <p>A. Zeller and R. Hildebrandt, <i>Simplifying and Isolating Failure-Inducing Input</i>, 2002.
 */
final class Minimizer {
  private static final int MAX_RUNS = 3000;

  /**
   * Numbers of arguments to remove at once; includes multiples of two and three for pairs and
   * triples.
   */
  private static final int[] SIZES = {96, 64, 48, 32, 24, 16, 12, 8, 6, 4, 3, 2, 1};

  private final DifferentialRunner runner;
  private final CommandFilter filter;
  private final CaseConfig config;
  private final String signature;
  private List<Step> steps;
  private Difference difference;
  private int runs;

  private Minimizer(
      DifferentialRunner runner,
      CommandFilter filter,
      CaseConfig config,
      List<Step> steps,
      Difference difference) {
    this.runner = runner;
    this.filter = filter;
    this.config = config;
    this.steps = steps.subList(0, difference.stepIndex() + 1);
    this.difference = difference;
    this.signature = difference.signature();
  }

  /** A minimized test case. */
  record MinimizedCase(CaseConfig config, List<Step> steps, Difference difference, int runs) {}

  /**
   * Returns the smallest case found. This may be the original, for example if the difference does
   * not reproduce.
   */
  static MinimizedCase minimize(
      DifferentialRunner runner,
      CommandFilter filter,
      CaseConfig config,
      List<Step> steps,
      Difference difference) {
    Minimizer minimizer = new Minimizer(runner, filter, config, steps, difference);
    if (minimizer.accept(minimizer.steps)) {
      minimizer.shrink();
    }
    return new MinimizedCase(config, minimizer.steps, minimizer.difference, minimizer.runs);
  }

  private void shrink() {
    long before;
    do {
      before = weight();
      removeSteps();
      replaceFullComparisonWithRead();
      splitTransactions();
      removeArguments();
      shortenArguments();
    } while (weight() < before && runs < MAX_RUNS);
  }

  private long weight() {
    return steps.stream().mapToLong(Step::weight).sum();
  }

  /** Adopts these steps if they still reproduce the difference. */
  private boolean accept(List<Step> candidate) {
    if (runs >= MAX_RUNS || candidate.isEmpty() || !filter.acceptsAll(candidate)) {
      return false;
    }
    runs++;
    Difference found = runner.run(config, candidate);
    if (found == null || !found.signature().equals(signature)) {
      return false;
    }
    steps = List.copyOf(candidate.subList(0, found.stepIndex() + 1));
    difference = found;
    return true;
  }

  private void removeSteps() {
    for (int size = Math.max(1, steps.size() / 2); ; size /= 2) {
      for (int from = Math.max(0, steps.size() - 1 - size); ; from -= size) {
        int to =
            Math.min(
                from + size, steps.size() - 1); // keep the last step, which shows the difference
        if (from < to) {
          List<Step> candidate = new ArrayList<>(steps.subList(0, from));
          candidate.addAll(steps.subList(to, steps.size()));
          accept(candidate);
          from = Math.min(from, steps.size() - 1);
        }
        if (from == 0) {
          break;
        }
        from = Math.max(from, size); // the next range must not start below 0
      }
      if (size == 1) {
        return;
      }
    }
  }

  private void replaceFullComparisonWithRead() {
    if (steps.getLast().kind() == Kind.COMPARE_KEYSPACES) {
      List<Step> read = new ArrayList<>(steps.subList(0, steps.size() - 1));
      read.add(Step.command(difference.line()));
      accept(read);
    }
  }

  private void splitTransactions() {
    for (int i = steps.size() - 1; i >= 0; i--) {
      Step step = steps.get(i);
      if (step.kind() == Kind.TRANSACTION) {
        List<Step> split = new ArrayList<>(steps.subList(0, i));
        step.lines().forEach(line -> split.add(Step.command(line)));
        split.addAll(steps.subList(i + 1, steps.size()));
        if (!accept(split)) {
          removeCommands(i);
        }
      }
      i = Math.min(i, steps.size());
    }
  }

  private void removeCommands(int stepIndex) {
    for (int line = 0; stepIndex < steps.size() && line < steps.get(stepIndex).lines().size(); ) {
      List<FuzzCommand> candidate = new ArrayList<>(steps.get(stepIndex).lines());
      candidate.remove(line);
      if (candidate.isEmpty()
          || !accept(replaced(stepIndex, steps.get(stepIndex).with(candidate)))) {
        line++;
      }
    }
  }

  private List<Step> replaced(int stepIndex, Step step) {
    List<Step> other = new ArrayList<>(steps);
    other.set(stepIndex, step);
    return other;
  }

  private List<Step> replaced(int stepIndex, int line, FuzzCommand other) {
    List<FuzzCommand> lines = new ArrayList<>(steps.get(stepIndex).lines());
    lines.set(line, other);
    return replaced(stepIndex, steps.get(stepIndex).with(lines));
  }

  private @Nullable FuzzCommand line(int stepIndex, int line) {
    return stepIndex < steps.size() && line < steps.get(stepIndex).lines().size()
        ? steps.get(stepIndex).lines().get(line)
        : null;
  }

  private void removeArguments() {
    for (int stepIndex = steps.size() - 1; stepIndex >= 0; stepIndex--) {
      Kind kind = stepIndex < steps.size() ? steps.get(stepIndex).kind() : Kind.COMPARE_KEYSPACES;
      if (kind == Kind.COMMAND || kind == Kind.TRANSACTION) {
        for (int line = 0; line(stepIndex, line) != null; line++) {
          removeArguments(stepIndex, line);
        }
      }
    }
  }

  private void removeArguments(int stepIndex, int lineIndex) {
    for (int size : SIZES) {
      for (int from = 1; ; ) {
        FuzzCommand line = line(stepIndex, lineIndex);
        if (line == null || from + size > line.size()) {
          break;
        }
        if (!accept(replaced(stepIndex, lineIndex, line.without(from, from + size)))) {
          from += size;
        }
      }
    }
  }

  /** Tries to replace each distinct argument with a shorter one, in all its occurrences. */
  private void shortenArguments() {
    Set<String> distinctArgs = new HashSet<>();
    List<String> inOrder = new ArrayList<>();
    for (Step step : steps) {
      for (FuzzCommand line : step.lines()) {
        for (int i = 1; i < line.size(); i++) {
          if (distinctArgs.add(line.text(i))) {
            inOrder.add(line.text(i));
          }
        }
      }
    }
    for (String arg : inOrder) {
      for (String shorter : shorter(arg, distinctArgs)) {
        if (accept(replaceEverywhere(arg, shorter))) {
          distinctArgs.add(shorter);
          break;
        }
      }
    }
  }

  private List<Step> replaceEverywhere(String arg, String other) {
    List<Step> steps = new ArrayList<>();
    for (Step step : this.steps) {
      List<FuzzCommand> lines = new ArrayList<>();
      for (FuzzCommand line : step.lines()) {
        FuzzCommand changed = line;
        for (int i = 1; i < line.size(); i++) {
          if (line.text(i).equals(arg)) {
            changed = changed.replaced(i, Ascii.bytes(other));
          }
        }
        lines.add(changed);
      }
      steps.add(step.with(lines));
    }
    return steps;
  }

  /** Returns shorter replacement candidates for an argument. */
  private static List<String> shorter(String arg, Set<String> used) {
    List<String> shorter = new ArrayList<>();
    if (arg.length() > 1 && !arg.startsWith(ArgumentGenerator.TAG)) {
      for (String other : List.of("0", "1", "2", "a", "b", "c", "d", "e")) {
        if (!used.contains(other)) {
          shorter.add(other);
        }
      }
      for (int length = arg.length() / 2; length >= 2; length /= 2) {
        shorter.add(arg.substring(0, length));
        shorter.add(arg.substring(arg.length() - length));
      }
    }
    if (arg.length() > 2 && !arg.startsWith(ArgumentGenerator.TAG)) {
      shorter.add(arg.substring(1));
      shorter.add(arg.substring(0, arg.length() - 1));
    }
    return shorter;
  }
}
