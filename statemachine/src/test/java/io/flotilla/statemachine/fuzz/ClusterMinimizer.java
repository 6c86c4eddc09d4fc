package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.fuzz.ClusterCase.Action;
import io.flotilla.statemachine.fuzz.ClusterCase.Kind;
import io.flotilla.statemachine.fuzz.ClusterCase.Pipeline;
import io.flotilla.statemachine.fuzz.ClusterRunner.Finding;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Shrinks a finding of the cluster fuzzer by delta debugging: first its actions, then their
 * commands. A run on a cluster is slow and may miss a difference that depends on timing, so the
 * result is the smallest case that failed within a time limit.
 */
final class ClusterMinimizer {
  private final Function<ClusterCase, Optional<Finding>> runner;
  private final long deadlineNanos;
  private Finding smallest;

  private ClusterMinimizer(
      Finding finding, Function<ClusterCase, Optional<Finding>> runner, Duration limit) {
    this.runner = runner;
    deadlineNanos = System.nanoTime() + limit.toNanos();
    smallest = finding;
  }

  static Finding minimize(
      Finding finding, Function<ClusterCase, Optional<Finding>> runner, Duration limit) {
    ClusterMinimizer minimizer = new ClusterMinimizer(finding, runner, limit);
    Finding before;
    do {
      before = minimizer.smallest;
      minimizer.removeActions();
      minimizer.shortenActions();
    } while (!minimizer.smallest.equals(before));
    return minimizer.smallest;
  }

  /** Keeps the last action, which shows the difference. */
  private void removeActions() {
    for (int size = actions().size() - 1; size > 0; size /= 2) {
      for (int to = actions().size() - 1; to > 0; to = Math.min(to - size, actions().size() - 1)) {
        accept(replaced(actions(), Math.max(0, to - size), to, List.of()));
      }
    }
  }

  private void shortenActions() {
    int index = 0;
    while (index < actions().size()) {
      int at = index;
      if (shorter(actions().get(at)).stream()
          .noneMatch(action -> accept(replaced(actions(), at, at + 1, List.of(action))))) {
        index++;
      }
    }
  }

  private static List<Action> shorter(Action action) {
    List<Action> variants = new ArrayList<>();
    List<Pipeline> pipelines = action.pipelines();
    if (action.kind() == Kind.RACE) {
      pipelines.forEach(alone -> variants.add(new Action(Kind.SEND, List.of(alone))));
    } else if (action.kind() != Kind.SEND) {
      return variants;
    }
    for (int i = 0; i < pipelines.size(); i++) {
      if (pipelines.size() > 2) {
        variants.add(new Action(Kind.RACE, replaced(pipelines, i, i + 1, List.of())));
      }
      Pipeline pipeline = pipelines.get(i);
      int kept =
          action.kind() == Kind.RACE
              ? pipeline.commands().indexOf(ClusterCase.COUNT_COMMIT) + 1
              : 0;
      for (List<FuzzCommand> commands : shorter(pipeline.commands(), kept)) {
        variants.add(
            new Action(
                action.kind(),
                replaced(pipelines, i, i + 1, List.of(new Pipeline(pipeline.client(), commands)))));
      }
    }
    return variants;
  }

  /** Returns shorter pipelines that begin with the same {@code kept} commands. */
  private static List<List<FuzzCommand>> shorter(List<FuzzCommand> commands, int kept) {
    List<List<FuzzCommand>> variants = new ArrayList<>();
    if (kept == 0 && commands.stream().anyMatch(line -> nesting(line) != 0)) {
      variants.add(commands.stream().filter(line -> nesting(line) == 0).toList());
    }
    for (int size = commands.size() - kept; size > 0; size /= 2) {
      for (int from = kept; from + size <= commands.size(); from += size <= 2 ? 1 : size) {
        if (commands.subList(from, from + size).stream().mapToInt(ClusterMinimizer::nesting).sum()
            == 0) {
          variants.add(replaced(commands, from, from + size, List.of()));
        }
      }
    }
    for (int i = kept; i < commands.size(); i++) {
      for (FuzzCommand script : FuzzScripts.shorter(commands.get(i))) {
        variants.add(replaced(commands, i, i + 1, List.of(script)));
      }
    }
    return variants;
  }

  /** The change in the number of open transactions. A pipeline must leave none open. */
  private static int nesting(FuzzCommand line) {
    return switch (line.name()) {
      case "MULTI" -> 1;
      case "EXEC", "DISCARD" -> -1;
      default -> 0;
    };
  }

  /** Adopts these actions if they show the same kind of difference. */
  private boolean accept(List<Action> candidate) {
    if (System.nanoTime() - deadlineNanos >= 0) {
      return false;
    }
    Optional<Finding> found =
        runner
            .apply(smallest.prefix().with(candidate))
            .filter(other -> other.mismatch().signature().equals(smallest.mismatch().signature()));
    smallest = found.orElse(smallest);
    return found.isPresent();
  }

  private List<Action> actions() {
    return smallest.prefix().actions();
  }

  private static <T> List<T> replaced(List<T> all, int from, int to, List<T> others) {
    return Stream.of(all.subList(0, from), others, all.subList(to, all.size()))
        .flatMap(List::stream)
        .toList();
  }
}
