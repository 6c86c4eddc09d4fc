package io.flotilla.node.transactions;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.statemachine.transactions.TransactionStep.Forget;
import io.flotilla.statemachine.transactions.TransactionStep.KeepAlive;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The keep-alives and FORGET steps of a node's attempts. */
final class OpenAttemptsTest {
  private static final ShardId HOME = new ShardId("1".repeat(40));
  private static final ShardId OTHER = new ShardId("2".repeat(40));

  private final List<Runnable> timers = new ArrayList<>();
  private final Map<ShardId, TransactionStep> sent = new HashMap<>();
  private final OpenAttempts attempts =
      new OpenAttempts((task, delayNanos) -> timers.add(task), sent::put);

  @Test
  void everyLockedShardGetsKeepAlivesUntilTheAttemptEnds() {
    TransactionId id = attempts.begin(HOME, 1);
    attempts.locks(id, HOME);
    assertThat(fireTimers()).isEqualTo(Map.of(HOME, new KeepAlive(List.of(id))));

    attempts.locks(id, OTHER);
    assertThat(fireTimers()).containsOnlyKeys(HOME, OTHER);

    attempts.end(id, null);
    assertThat(fireTimers()).isEmpty();
    assertThat(timers).isEmpty();
  }

  @Test
  void recordsOfOneHomeAreForgottenTogether() {
    TransactionId first = attempts.begin(HOME, 1);
    TransactionId undelivered = attempts.begin(HOME, 1);
    TransactionId last = attempts.begin(HOME, 1);

    attempts.end(first, Dependencies.on(OTHER, 8));
    attempts.end(undelivered, null);
    attempts.end(last, Dependencies.on(OTHER, 7));

    assertThat(fireTimers())
        .isEqualTo(Map.of(HOME, new Forget(List.of(first, last), Dependencies.on(OTHER, 8))));
  }

  private Map<ShardId, TransactionStep> fireTimers() {
    sent.clear();
    List<Runnable> due = List.copyOf(timers);
    timers.clear();
    due.forEach(Runnable::run);
    return sent;
  }
}
