package io.flotilla.chaos.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.check.Transaction.Result;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.Operation;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Function;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

/**
 * Tests the list-append checker against histories that are valid by construction and against brute
 * force. If every list has a final read and no operation is indeterminate, the two must agree. With
 * indeterminate operations the checker may miss anomalies but must never reject a valid history.
 */
final class ListAppendPropertiesTest {
  private static final Lists LISTS = new Lists();
  private static final List<String> KEYS = List.of("x", "y");

  /** All lists modeled as one object, for the generator and for brute force. */
  private record Lists() implements Model<Map<String, List<Long>>, Transaction, Result> {
    @Override
    public Map<String, List<Long>> initial() {
      return Map.of();
    }

    @Override
    public Step<Map<String, List<Long>>, Result> step(
        Map<String, List<Long>> state, Transaction transaction) {
      Map<String, List<Long>> after = new HashMap<>(state);
      List<List<Long>> reads = new ArrayList<>();
      for (Transaction.Step step : transaction.steps()) {
        List<Long> now = after.getOrDefault(step.key(), List.of());
        switch (step) {
          case Transaction.Read read -> reads.add(now);
          case Transaction.Append append -> {
            List<Long> longer = new ArrayList<>(now);
            longer.add(append.value());
            after.put(append.key(), List.copyOf(longer));
          }
        }
      }
      return new Step<>(Map.copyOf(after), new Result(List.copyOf(reads)));
    }

    @Override
    public boolean changes(Transaction transaction) {
      return transaction.steps().stream().anyMatch(Transaction.Append.class::isInstance);
    }
  }

  /** Transactions of one to four steps; each value is appended once. */
  private static Function<Random, Transaction> transactions(List<String> keys) {
    long[] next = {1};
    return random -> {
      List<Transaction.Step> steps = new ArrayList<>();
      for (int i = random.nextInt(4); i >= 0; i--) {
        String key = keys.get(random.nextInt(keys.size()));
        steps.add(
            random.nextBoolean()
                ? new Transaction.Append(key, next[0]++)
                : new Transaction.Read(key));
      }
      return new Transaction(List.copyOf(steps), false);
    };
  }

  private static List<Operation<Transaction, Result>> legal(
      List<String> keys, int operations, double lossRate, Random random) {
    List<Operation<Transaction, Result>> history =
        LegalHistories.generate(LISTS, transactions(keys), operations, lossRate, random);
    // Add a final read of each key, computed by applying every operation that took effect.
    Map<String, List<Long>> state = LISTS.initial();
    for (Operation<Transaction, Result> operation : history) {
      boolean never =
          operation.completion() instanceof Completion.Info<Result> i
              && i.reason().equals("never happened");
      state = never ? state : LISTS.step(state, operation.action()).state();
    }
    long end = (operations + 100) * 10L;
    for (String key : keys) {
      history.add(
          Operation.ok(
              20_000,
              end,
              end + 1,
              Transaction.finalRead(key),
              new Result(List.of(state.getOrDefault(key, List.of())))));
      end += 10;
    }
    return history;
  }

  @Property(tries = 100)
  void legalHistoriesPass(@ForAll long seed) {
    List<Operation<Transaction, Result>> history =
        legal(List.of("a", "b", "c", "d", "e"), 400, 0.05, new Random(seed));
    assertThat(ListAppend.check(history)).isEmpty();
  }

  @Property(tries = 2000)
  void smallHistoriesMatchBruteForce(@ForAll long seed) {
    Random random = new Random(seed);
    List<Operation<Transaction, Result>> changed =
        withOneReadChanged(legal(KEYS, 6, 0, random), random);
    assertThat(ListAppend.check(changed).isEmpty())
        .as("%s", changed)
        .isEqualTo(BruteForce.isLinearizable(LISTS, changed));
  }

  @Property(tries = 1000)
  void checkerIsSoundWithIndeterminateOperations(@ForAll long seed) {
    Random random = new Random(seed);
    List<Operation<Transaction, Result>> changed =
        withOneReadChanged(legal(KEYS, 6, 0.3, random), random);
    List<Anomaly> anomalies = ListAppend.check(changed);
    if (!anomalies.isEmpty()) {
      assertThat(BruteForce.isLinearizable(LISTS, changed))
          .as("%s in %s", anomalies, changed)
          .isFalse();
    }
  }

  /** Mutates one read: drops its last value, swaps two values, or inserts a spurious value. */
  private static List<Operation<Transaction, Result>> withOneReadChanged(
      List<Operation<Transaction, Result>> history, Random random) {
    List<Operation<Transaction, Result>> changed = new ArrayList<>(history);
    int index = random.nextInt(changed.size());
    Operation<Transaction, Result> old = changed.get(index);
    if (old.completion() instanceof Completion.Ok<Result> ok && !ok.result().reads().isEmpty()) {
      List<List<Long>> reads = new ArrayList<>(ok.result().reads());
      int which = random.nextInt(reads.size());
      List<Long> read = new ArrayList<>(reads.get(which));
      if (read.size() > 1 && random.nextBoolean()) {
        Collections.swap(read, 0, read.size() - 1);
      } else if (!read.isEmpty()) {
        read.removeLast();
      } else {
        read.add(1L + random.nextInt(4));
      }
      reads.set(which, List.copyOf(read));
      changed.set(
          index,
          Operation.ok(
              old.process(),
              old.invokedNanos(),
              old.completedNanos(),
              old.action(),
              new Result(List.copyOf(reads))));
    }
    return changed;
  }

  /** Both verdicts must occur, or the comparisons above would prove little. */
  @Example
  void changedReadsProduceBothVerdicts() {
    int illegal = 0;
    int tries = 400;
    for (int seed = 0; seed < tries; seed++) {
      Random random = new Random(seed);
      if (!ListAppend.check(withOneReadChanged(legal(KEYS, 6, 0, random), random)).isEmpty()) {
        illegal++;
      }
    }
    assertThat(illegal).isBetween(tries / 20, tries - tries / 20);
  }

  @Property(tries = 200)
  void timeShiftPreservesVerdict(@ForAll long seed) {
    Random random = new Random(seed);
    List<Operation<Transaction, Result>> history =
        withOneReadChanged(legal(KEYS, 30, 0.05, random), random);
    assertThat(ListAppend.check(history.stream().map(o -> o.shifted(1_000_000_007L)).toList()))
        .isEqualTo(ListAppend.check(history));
  }

  /**
   * Keys that never share a transaction can be checked separately, except for real-time order
   * across them.
   */
  @Property(tries = 200)
  void independentKeyDoesNotAffectVerdict(@ForAll long seed) {
    Random random = new Random(seed);
    List<Operation<Transaction, Result>> one =
        withOneReadChanged(legal(List.of("x"), 20, 0.05, random), random);
    List<Operation<Transaction, Result>> other =
        legal(List.of("y"), 20, 0.05, random).stream()
            .map(o ->
                new Operation<>(
                    o.process() + 50_000,
                    o.action(),
                    o.completion(),
                    o.invokedNanos(),
                    o.completedNanos()))
            .toList();
    List<Operation<Transaction, Result>> both = new ArrayList<>(one);
    both.addAll(other);
    assertThat(ListAppend.check(both).isEmpty()).isEqualTo(ListAppend.check(one).isEmpty());
  }
}
