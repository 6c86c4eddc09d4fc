package io.flotilla.chaos.check;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.Operation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Function;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

/**
 * Tests the checker against histories that are valid by construction and against brute force. The
 * jqwik argument is the seed of the history.
 */
final class LinearizabilityPropertiesTest {
  private static final Duration BUDGET = Duration.ofSeconds(20);
  private static final int SMALL = 7;
  private static final int LARGE = 300;

  /**
   * The position of an indeterminate push is known only once it is popped, so long queues mean long
   * searches.
   */
  private static final int LARGE_QUEUE = 80;

  private static final Register REGISTER = new Register(0);
  private static final Counter COUNTER = new Counter();
  private static final GrowingSet SET = new GrowingSet();
  private static final Fifo QUEUE = new Fifo();

  private static Register.Action registerAction(Random random) {
    String key = "k" + random.nextInt(2);
    return switch (random.nextInt(4)) {
      case 0 -> new Register.Write(key, random.nextInt(3));
      case 1 -> new Register.CompareAndSet(key, random.nextInt(3), random.nextInt(3));
      default -> new Register.Read(key);
    };
  }

  private static Counter.Action counterAction(Random random) {
    return new Counter.Action("k", random.nextInt(3));
  }

  private static GrowingSet.Action setAction(Random random) {
    return switch (random.nextInt(3)) {
      case 0 -> new GrowingSet.Add("k", random.nextInt(4));
      case 1 -> new GrowingSet.Remove("k", random.nextInt(4));
      default -> new GrowingSet.Read("k");
    };
  }

  private static Fifo.Action queueAction(Random random) {
    return random.nextBoolean() ? new Fifo.Push("k", random.nextInt(1000)) : new Fifo.Pop("k");
  }

  @Property(tries = 25)
  void legalHistoriesPass(@ForAll long seed) {
    assertLegal(REGISTER, LinearizabilityPropertiesTest::registerAction, LARGE, seed);
    assertLegal(COUNTER, LinearizabilityPropertiesTest::counterAction, LARGE, seed);
    assertLegal(SET, LinearizabilityPropertiesTest::setAction, LARGE, seed);
    assertLegal(QUEUE, LinearizabilityPropertiesTest::queueAction, LARGE_QUEUE, seed);
  }

  private static <S, A, R> void assertLegal(
      Model<S, A, R> model, Function<Random, A> actions, int operations, long seed) {
    List<Operation<A, R>> history =
        LegalHistories.generate(model, actions, operations, 0.02, new Random(seed));
    assertThat(Linearizability.check(model, history, BUDGET))
        .as("%s", model)
        .isEqualTo(new Verdict.Linearizable());
  }

  @Property(tries = 1500)
  void smallHistoriesMatchBruteForce(@ForAll long seed) {
    Random random = new Random(seed);
    switch (random.nextInt(4)) {
      case 0 ->
          compare(
              REGISTER,
              LinearizabilityPropertiesTest::registerAction,
              r -> (long) r.nextInt(3),
              random);
      case 1 ->
          compare(
              COUNTER,
              LinearizabilityPropertiesTest::counterAction,
              r -> (long) r.nextInt(5),
              random);
      case 2 ->
          compare(
              SET,
              LinearizabilityPropertiesTest::setAction,
              r -> GrowingSet.Members.of(r.nextInt(4)),
              random);
      default ->
          compare(
              QUEUE,
              LinearizabilityPropertiesTest::queueAction,
              r -> (long) r.nextInt(4) - 1,
              random);
    }
  }

  /** Compares the verdicts on a valid history and on the same history with one result changed. */
  private static <S, A, R> void compare(
      Model<S, A, R> model,
      Function<Random, A> actions,
      Function<Random, R> results,
      Random random) {
    List<Operation<A, R>> legal = LegalHistories.generate(model, actions, SMALL, 0.25, random);
    assertThat(BruteForce.isLinearizable(model, legal)).as("%s", legal).isTrue();
    List<Operation<A, R>> changed = withOneResultChanged(legal, results, random);
    assertThat(Linearizability.check(model, legal, BUDGET).passes()).as("%s", legal).isTrue();
    assertThat(Linearizability.check(model, changed, BUDGET).passes())
        .as("%s", changed)
        .isEqualTo(BruteForce.isLinearizable(model, changed));
  }

  private static <A, R> List<Operation<A, R>> withOneResultChanged(
      List<Operation<A, R>> history, Function<Random, R> results, Random random) {
    List<Operation<A, R>> changed = new ArrayList<>(history);
    int index = random.nextInt(changed.size());
    Operation<A, R> old = changed.get(index);
    if (old.completion() instanceof Completion.Ok<R>) {
      changed.set(
          index,
          Operation.ok(
              old.process(),
              old.invokedNanos(),
              old.completedNanos(),
              old.action(),
              results.apply(random)));
    }
    return changed;
  }

  /** Both verdicts must occur, or the comparison above would prove little. */
  @Example
  void changedResultsProduceBothVerdicts() {
    int illegal = 0;
    int tries = 400;
    for (int seed = 0; seed < tries; seed++) {
      Random random = new Random(seed);
      List<Operation<Register.Action, Long>> legal =
          LegalHistories.generate(
              REGISTER, LinearizabilityPropertiesTest::registerAction, SMALL, 0.25, random);
      if (!BruteForce.isLinearizable(
          REGISTER, withOneResultChanged(legal, r -> (long) r.nextInt(3), random))) {
        illegal++;
      }
    }
    assertThat(illegal).isBetween(tries / 20, tries - tries / 20);
  }

  /**
   * Uses few values, so that an indeterminate write's value is often read, possibly from another
   * write.
   */
  private static List<Operation<Register.Action, Long>> withIndeterminateWrites(long seed) {
    Random random = new Random(seed);
    Function<Random, Register.Action> readsAndWrites =
        r -> r.nextBoolean() ? new Register.Read("k") : new Register.Write("k", r.nextInt(5));
    return withOneResultChanged(
        LegalHistories.generate(REGISTER, readsAndWrites, SMALL, 0.4, random),
        r -> (long) r.nextInt(5),
        random);
  }

  @Property(tries = 3000)
  void unobservedWritesDoNotAffectVerdict(@ForAll long seed) {
    List<Operation<Register.Action, Long>> history = withIndeterminateWrites(seed);
    boolean isLinearizable = BruteForce.isLinearizable(REGISTER, history);
    List<Operation<Register.Action, Long>> seen = Register.withoutUnobservedWrites(history);
    assertThat(BruteForce.isLinearizable(REGISTER, seen))
        .as("%s", history)
        .isEqualTo(isLinearizable);
    assertThat(Linearizability.check(REGISTER, seen, BUDGET).passes())
        .as("%s", history)
        .isEqualTo(isLinearizable);
  }

  /** All four combinations must occur, or the property above would prove little. */
  @Example
  void generatorCoversUnobservedWritesWithBothVerdicts() {
    int[] counts = new int[4];
    int tries = 1000;
    for (int seed = 0; seed < tries; seed++) {
      List<Operation<Register.Action, Long>> history = withIndeterminateWrites(seed);
      boolean anyUnseen = Register.withoutUnobservedWrites(history).size() < history.size();
      counts[(anyUnseen ? 2 : 0) + (BruteForce.isLinearizable(REGISTER, history) ? 1 : 0)]++;
    }
    for (int count : counts) {
      assertThat(count).isGreaterThan(tries / 50);
    }
  }

  @Example
  void onlyUnobservedIndeterminateWritesAreRemoved() {
    Operation<Register.Action, Long> seen =
        Operation.info(1, 10, new Register.Write("k", 1), "timeout");
    Operation<Register.Action, Long> unseen =
        Operation.info(2, 10, new Register.Write("k", 2), "timeout");
    Operation<Register.Action, Long> acknowledged =
        Operation.ok(3, 10, 20, new Register.Write("k", 3), 3L);
    Operation<Register.Action, Long> read = Operation.ok(4, 30, 40, new Register.Read("k"), 1L);
    assertThat(Register.withoutUnobservedWrites(List.of(seen, unseen, acknowledged, read)))
        .containsExactly(seen, acknowledged, read);
  }

  /** An unsuccessful compare-and-set also observes the value, so no write can be removed safely. */
  @Example
  void pruningRejectsHistoriesWithCompareAndSet() {
    List<Operation<Register.Action, Long>> history =
        List.of(Operation.ok(1, 10, 20, new Register.CompareAndSet("k", 0, 1), 1L));
    assertThatThrownBy(() -> Register.withoutUnobservedWrites(history))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Property(tries = 300)
  void partitioningAndTimeShiftPreserveVerdict(@ForAll long seed) {
    Random random = new Random(seed);
    List<Operation<Register.Action, Long>> history = new ArrayList<>();
    for (String key : List.of("a", "b")) {
      List<Operation<Register.Action, Long>> part =
          LegalHistories.generate(REGISTER, r -> renamed(registerAction(r), key), 12, 0.1, random);
      history.addAll(withOneResultChanged(part, r -> (long) r.nextInt(3), random));
    }
    boolean whole = Linearizability.check(new Registers(), history, BUDGET).passes();
    assertThat(Linearizability.checkParts(REGISTER, history, Register.Action::key, BUDGET).passes())
        .isEqualTo(whole);
    List<Operation<Register.Action, Long>> later =
        history.stream().map(o -> o.shifted(1_000_000_007L)).toList();
    assertThat(Linearizability.check(new Registers(), later, BUDGET).passes()).isEqualTo(whole);
  }

  private static Register.Action renamed(Register.Action action, String key) {
    return switch (action) {
      case Register.Read read -> new Register.Read(key);
      case Register.Write write -> new Register.Write(key, write.value());
      case Register.CompareAndSet cas ->
          new Register.CompareAndSet(key, cas.expected(), cas.value());
    };
  }

  /** Two registers modeled as one object. */
  private record Registers() implements Model<Map<String, Long>, Register.Action, Long> {
    @Override
    public Map<String, Long> initial() {
      return Map.of("a", 0L, "b", 0L);
    }

    @Override
    public Step<Map<String, Long>, Long> step(Map<String, Long> state, Register.Action action) {
      Step<Long, Long> one = REGISTER.step(state.getOrDefault(action.key(), 0L), action);
      Map<String, Long> after = new HashMap<>(state);
      after.put(action.key(), one.state());
      return new Step<>(Map.copyOf(after), one.result());
    }

    @Override
    public boolean changes(Register.Action action) {
      return REGISTER.changes(action);
    }
  }
}
