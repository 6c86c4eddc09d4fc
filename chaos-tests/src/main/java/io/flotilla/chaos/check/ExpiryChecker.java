package io.flotilla.chaos.check;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.Operation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Checks that keys with a TTL expire neither early nor late. Time is an input here, so {@link
 * Linearizability} does not apply; the checker uses time windows instead:
 *
 * <pre>
 *   set invoked    set completed                  invoked + TTL − slack    completed + TTL + slack
 *        ├───────────────┤ must exist ────────────────────────┤ may exist ─────────────┤ must not
 * </pre>
 *
 * <p>The slack covers clock skew. One rule has no slack: a key that was read as absent after its
 * set was acknowledged never reappears. Each key is set once.
 */
public final class ExpiryChecker {
  /** Part of the violation of a key that has expired early. */
  public static final String EARLY = ": missing ";

  private ExpiryChecker() {}

  /** An operation on a key. */
  public sealed interface Action {
    String key();
  }

  /** Sets a key with a TTL. */
  public record Set(String key, Duration ttl) implements Action {}

  /** Reads whether a key exists. */
  public record Read(String key) implements Action {}

  private static final class KeyHistory {
    private final List<Operation<Action, Boolean>> reads = new ArrayList<>();
    private final List<Operation<Action, Boolean>> sets = new ArrayList<>();
  }

  /** Returns all violations. */
  public static List<String> check(List<Operation<Action, Boolean>> history, Duration slack) {
    Map<String, KeyHistory> byKey = new HashMap<>();
    for (Operation<Action, Boolean> operation : history) {
      KeyHistory keyHistory =
          byKey.computeIfAbsent(operation.action().key(), k -> new KeyHistory());
      switch (operation.action()) {
        case Set set -> keyHistory.sets.add(operation);
        case Read read -> keyHistory.reads.add(operation);
      }
    }
    List<String> violations = new ArrayList<>();
    byKey.forEach((key, keyHistory) -> {
      if (keyHistory.sets.size() > 1) {
        throw new IllegalArgumentException(key + " is set more than once");
      }
      if (!keyHistory.sets.isEmpty()) {
        checkOne(keyHistory.sets.getFirst(), keyHistory.reads, slack.toNanos(), violations);
      }
    });
    return violations;
  }

  private static void checkOne(
      Operation<Action, Boolean> set,
      List<Operation<Action, Boolean>> reads,
      long slack,
      List<String> violations) {
    if (!(set.action() instanceof Set action)) {
      throw new AssertionError("not a set: " + set);
    }
    long ttl = action.ttl.toNanos();
    long absentSinceNanos = Long.MAX_VALUE;
    List<Operation<Action, Boolean>> byEnd =
        reads.stream()
            .sorted((a, b) -> Long.compare(a.completedNanos(), b.completedNanos()))
            .toList();
    for (Operation<Action, Boolean> read : byEnd) {
      if (!(read.completion() instanceof Completion.Ok<Boolean> ok)) {
        continue;
      }
      switch (set.completion()) {
        case Completion.Fail<Boolean> fail -> {
          if (ok.result()) {
            violations.add(action.key + ": exists although its set failed: " + fail.reason());
          }
          continue;
        }
        case Completion.Info<Boolean> info -> {
          continue;
        }
        case Completion.Ok<Boolean> done -> {}
      }
      long after = read.invokedNanos() - set.completedNanos();
      if (ok.result() && after > ttl + slack) {
        violations.add(
            action.key
                + ": still exists "
                + millis(after)
                + " ms after "
                + action
                + " was acknowledged");
      }
      if (!ok.result() && after > 0 && read.completedNanos() - set.invokedNanos() < ttl - slack) {
        violations.add(
            action.key
                + EARLY
                + millis(read.completedNanos() - set.invokedNanos())
                + " ms after "
                + action
                + " was invoked");
      }
      if (ok.result() && read.invokedNanos() > absentSinceNanos) {
        violations.add(action.key + ": reappeared after it was read as expired");
      }
      if (!ok.result() && after > 0) {
        absentSinceNanos = Math.min(absentSinceNanos, read.completedNanos());
      }
    }
  }

  private static long millis(long nanos) {
    return nanos / 1_000_000;
  }
}
