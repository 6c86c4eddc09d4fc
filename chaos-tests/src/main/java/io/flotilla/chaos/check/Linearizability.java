package io.flotilla.chaos.check;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.Operation;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Checks that the history of one object is linearizable: each operation can be assigned an instant
 * between its invocation and its completion such that sequential execution in that order gives the
 * same results.
 *
 * <p>The search is Wing and Gong's, with Lowe's memoization and Porcupine's entry list. Calls and
 * returns form one doubly linked list sorted by time, calls first on ties. Starting from the head,
 * any call before the first return may be linearized next:
 *
 * <pre>
 *   head → call a → call b → return b → call c → return a → …
 *           │        │         │
 *           │        └ try b: if its result matches the model and (linearized set, state) is new,
 *           │          lift b's call and return out of the list and restart at the head
 *           └ try a  └ reached a return whose call is not linearized: undo the last choice and
 *                      continue after it; nothing to undo: not linearizable
 * </pre>
 *
 * <p>An indeterminate (info) operation has no return. It may be linearized anywhere after its
 * invocation, or not at all: the search succeeds as soon as all ok operations are linearized. It is
 * tried only when no ok operation can be next, which keeps the search short when many operations
 * are indeterminate. Failed operations are skipped. Visited configurations are stored and compared
 * in full, never by hash alone.
 *
 * <p>The worst case is exponential in the number of concurrent operations, so the search has a time
 * budget. When the budget is exhausted, the verdict is {@link Verdict.Unknown}.
 *
 * <p>J. Wing, C. Gong, "Testing and Verifying Concurrent Objects", 1993; G. Lowe, "Testing for
 * Linearizability", 2017; A. Horn, D. Kroening, "Faster linearizability checking via
 * P-compositionality", 2015.
 */
public final class Linearizability {
  /** Number of steps between two checks of the time budget. */
  private static final int STEPS_PER_CLOCK_CHECK = 1024;

  /** Maximum number of operations shown in an explanation. */
  private static final int MAX_SHOWN = 12;

  private Linearizability() {}

  /** A call or a return in the list. */
  private static final class Entry {
    private final int id;
    private final boolean call;
    private @Nullable Entry match; // a call's return; null if it is indeterminate
    private @Nullable Entry next;
    private @Nullable Entry previous;

    private Entry(int id, boolean call) {
      this.id = id;
      this.call = call;
    }

    /** Whether this is the call of an indeterminate operation. */
    private boolean isIndeterminate() {
      return call && match == null;
    }
  }

  /** A visited configuration: the set of linearized operations and the resulting state. */
  private static final class Configuration<S> {
    private final long[] linearized;
    private final S state;

    private Configuration(long[] linearized, S state) {
      this.linearized = linearized;
      this.state = state;
    }

    @Override
    public boolean equals(@Nullable Object other) {
      return other instanceof Configuration<?> visited
          && Arrays.equals(linearized, visited.linearized)
          && state.equals(visited.state);
    }

    @Override
    public int hashCode() {
      return 31 * Arrays.hashCode(linearized) + state.hashCode();
    }
  }

  private record Choice<S>(Entry entry, S before) {}

  /** Checks each partition independently, which is sound if every operation touches only one. */
  public static <S, A, R, K> Verdict checkParts(
      Model<S, A, R> model,
      List<Operation<A, R>> history,
      Function<A, K> partOf,
      Duration budgetPerPart) {
    Map<K, List<Operation<A, R>>> parts = new LinkedHashMap<>();
    for (Operation<A, R> operation : history) {
      parts
          .computeIfAbsent(partOf.apply(operation.action()), k -> new ArrayList<>())
          .add(operation);
    }
    Verdict worst = new Verdict.Linearizable();
    for (Map.Entry<K, List<Operation<A, R>>> part : parts.entrySet()) {
      Verdict verdict = check(model, part.getValue(), budgetPerPart);
      switch (verdict) {
        case Verdict.Linearizable l -> {}
        case Verdict.Illegal illegal -> {
          return new Verdict.Illegal(part.getKey() + ": " + illegal.explanation());
        }
        case Verdict.Unknown unknown ->
            worst = new Verdict.Unknown(part.getKey() + ": " + unknown.reason());
      }
    }
    return worst;
  }

  /** Checks the history of one object. */
  public static <S, A, R> Verdict check(
      Model<S, A, R> model, List<Operation<A, R>> history, Duration budget) {
    List<Operation<A, R>> relevant = history.stream().filter(o -> matters(model, o)).toList();
    return new Search<>(model, relevant, budget).run();
  }

  private static <S, A, R> boolean matters(Model<S, A, R> model, Operation<A, R> operation) {
    return switch (operation.completion()) {
      case Completion.Ok<R> ok -> true;
      case Completion.Fail<R> fail -> false;
      case Completion.Info<R> info -> model.changes(operation.action());
    };
  }

  /** A single-threaded search. */
  private static final class Search<S, A, R> {
    private final Model<S, A, R> model;
    private final List<Operation<A, R>> operations;
    private final long budgetNanos;
    private final Entry head = new Entry(-1, false);
    private final long[] linearized;
    private final Deque<Choice<S>> choices = new ArrayDeque<>();
    private final Set<Configuration<S>> visited = new HashSet<>();
    private int okRemaining;
    private List<Integer> longest = List.of();
    private @Nullable Operation<A, R> stuckAt;

    private Search(Model<S, A, R> model, List<Operation<A, R>> operations, Duration budget) {
      this.model = model;
      this.operations = operations;
      this.budgetNanos = budget.toNanos();
      this.linearized = new long[(operations.size() + 63) / 64];
      link();
    }

    private void link() {
      record Timed(long nanos, Entry entry) {}
      List<Timed> timed = new ArrayList<>();
      for (int id = 0; id < operations.size(); id++) {
        Operation<A, R> operation = operations.get(id);
        Entry call = new Entry(id, true);
        timed.add(new Timed(operation.invokedNanos(), call));
        if (operation.completion() instanceof Completion.Ok<R>) {
          call.match = new Entry(id, false);
          timed.add(new Timed(operation.completedNanos(), call.match));
          okRemaining++;
        }
      }
      // Closed intervals: at the same instant, calls come before returns.
      timed.sort((a, b) -> {
        int byTime = Long.compare(a.nanos, b.nanos);
        return byTime != 0 ? byTime : Boolean.compare(b.entry.call, a.entry.call);
      });
      Entry last = head;
      for (Timed each : timed) {
        last.next = each.entry;
        each.entry.previous = last;
        last = each.entry;
      }
    }

    private Verdict run() {
      long startNanos = System.nanoTime();
      long steps = 0;
      S state = model.initial();
      Entry entry = head.next;
      boolean tryIndeterminate = false;
      while (okRemaining > 0) {
        if (++steps % STEPS_PER_CLOCK_CHECK == 0 && System.nanoTime() - startNanos > budgetNanos) {
          return new Verdict.Unknown(
              "gave up after "
                  + steps
                  + " steps with "
                  + visited.size()
                  + " configurations visited");
        }
        if (entry != null && entry.call) {
          S after =
              entry.isIndeterminate() == tryIndeterminate ? maybeAfter(state, entry.id) : null;
          if (after != null && isNew(entry.id, after)) {
            choices.push(new Choice<>(entry, state));
            state = after;
            lift(entry);
            entry = head.next;
            tryIndeterminate = false;
          } else {
            entry = entry.next;
          }
          continue;
        }
        if (!tryIndeterminate) {
          // No ok operation can be next, so try the indeterminate ones.
          tryIndeterminate = true;
          entry = head.next;
          continue;
        }
        // Reached a return whose call is not linearized, or the end of the list: backtrack.
        remember(entry);
        Choice<S> last = choices.poll();
        if (last == null) {
          return new Verdict.Illegal(explanation());
        }
        state = last.before;
        unlift(last.entry);
        tryIndeterminate = last.entry.isIndeterminate();
        entry = last.entry.next;
      }
      return new Verdict.Linearizable();
    }

    private @Nullable S maybeAfter(S state, int id) {
      Operation<A, R> operation = operations.get(id);
      Model.Step<S, R> step = model.step(state, operation.action());
      return switch (operation.completion()) {
        case Completion.Ok<R> ok -> step.result().equals(ok.result()) ? step.state() : null;
        // An indeterminate operation that changes nothing here is equivalent to one that never ran.
        case Completion.Info<R> info -> step.state().equals(state) ? null : step.state();
        case Completion.Fail<R> fail ->
            throw new AssertionError("failed operation was not filtered out: " + operation);
      };
    }

    /** Marks the operation as linearized unless the resulting configuration was visited before. */
    private boolean isNew(int id, S after) {
      long[] with = linearized.clone();
      with[id >> 6] |= 1L << id;
      if (!visited.add(new Configuration<>(with, after))) {
        return false;
      }
      linearized[id >> 6] |= 1L << id;
      return true;
    }

    private void lift(Entry call) {
      unlink(call);
      if (call.match != null) {
        unlink(call.match);
        okRemaining--;
      }
    }

    private void unlift(Entry call) {
      if (call.match != null) {
        relink(call.match);
        okRemaining++;
      }
      relink(call);
      linearized[call.id >> 6] &= ~(1L << call.id);
    }

    private static void unlink(Entry entry) {
      if (entry.previous != null) {
        entry.previous.next = entry.next;
      }
      if (entry.next != null) {
        entry.next.previous = entry.previous;
      }
    }

    private static void relink(Entry entry) {
      if (entry.previous != null) {
        entry.previous.next = entry;
      }
      if (entry.next != null) {
        entry.next.previous = entry;
      }
    }

    private void remember(@Nullable Entry stuck) {
      if (stuck != null && (stuckAt == null || choices.size() > longest.size())) {
        List<Integer> order = new ArrayList<>();
        choices.descendingIterator().forEachRemaining(t -> order.add(t.entry.id));
        longest = order;
        stuckAt = operations.get(stuck.id);
      }
    }

    private String explanation() {
      S state = model.initial();
      for (int id : longest) {
        state = model.step(state, operations.get(id).action()).state();
      }
      List<String> shown =
          longest.subList(Math.max(0, longest.size() - MAX_SHOWN), longest.size()).stream()
              .map(id -> describe(operations.get(id)))
              .toList();
      return longest.size()
          + " of "
          + operations.size()
          + " operations can be linearized; the last ones are "
          + String.join("; ", shown)
          + "; the state is then "
          + state
          + ", and the search cannot linearize "
          + (stuckAt == null ? "the rest" : describe(stuckAt));
    }

    private static <A, R> String describe(Operation<A, R> operation) {
      String outcome =
          switch (operation.completion()) {
            case Completion.Ok<R> ok -> " → " + ok.result();
            case Completion.Fail<R> fail -> " failed: " + fail.reason();
            case Completion.Info<R> info -> " indeterminate";
          };
      String end =
          operation.completedNanos() == Operation.NEVER
              ? "…"
              : Long.toString(operation.completedNanos());
      return "process "
          + operation.process()
          + " ["
          + operation.invokedNanos()
          + ", "
          + end
          + "] "
          + operation.action()
          + outcome;
    }
  }
}
