package io.flotilla.chaos.check;

import io.flotilla.chaos.history.Operation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Function;

/**
 * Generates histories that are valid by construction: operations run sequentially on the model at
 * instants ten apart, and each interval is widened around its instant. Some operations are
 * indeterminate; they either take effect some time after their invocation or never do.
 */
final class LegalHistories {
  private static final long SPACING = 10;

  /** Maximum widening on each side, which allows about four concurrent operations. */
  private static final int MAX_WIDENING = 25;

  private LegalHistories() {}

  static <S, A, R> List<Operation<A, R>> generate(
      Model<S, A, R> model,
      Function<Random, A> actions,
      int operations,
      double lossRate,
      Random random) {
    List<Operation<A, R>> history = new ArrayList<>();
    Map<Integer, Long> freeFrom = new HashMap<>();
    int lostCount = 0;
    S state = model.initial();
    for (int i = 0; i < operations; i++) {
      long instant = (i + 10) * SPACING;
      long invoked = instant - random.nextInt(MAX_WIDENING);
      long ended = instant + random.nextInt(MAX_WIDENING);
      A action = actions.apply(random);
      boolean isLost = random.nextDouble() < lossRate;
      if (isLost && random.nextBoolean()) {
        history.add(Operation.info(10_000 + lostCount++, invoked, action, "never happened"));
        continue;
      }
      Model.Step<S, R> step = model.step(state, action);
      state = step.state();
      if (isLost) {
        long earlier = Math.max(0, invoked - random.nextInt(200));
        history.add(Operation.info(10_000 + lostCount++, earlier, action, "happened"));
        continue;
      }
      int process = 0;
      while (freeFrom.getOrDefault(process, 0L) > invoked) {
        process++;
      }
      freeFrom.put(process, ended);
      history.add(Operation.ok(process, invoked, ended, action, step.result()));
    }
    return history;
  }
}
