package io.flotilla.node.metadata;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.command.CommandException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;

/** Time budget for one command to reach the whole cluster. Used on a thread that may sleep. */
public final class RetryBudget {
  private static final Duration INITIAL_BACKOFF = Duration.ofMillis(2);

  /** Well below the election timeout, yet long enough that polling does not load a node. */
  private static final Duration MAX_BACKOFF = Duration.ofMillis(32);

  /** The passage of time, which tests replace. */
  interface Time {
    Time SYSTEM =
        new Time() {
          @Override
          public long nanoTime() {
            return System.nanoTime();
          }

          @Override
          public void sleep(Duration time) throws InterruptedException {
            Thread.sleep(time);
          }
        };

    long nanoTime();

    void sleep(Duration time) throws InterruptedException;
  }

  private final Time time;
  private final long deadlineNanos;

  public RetryBudget(Duration limit) {
    this(limit, Time.SYSTEM);
  }

  RetryBudget(Duration limit, Time time) {
    this.time = time;
    deadlineNanos = time.nanoTime() + limit.toNanos();
  }

  public Duration remaining() {
    return Duration.ofNanos(Math.max(0, deadlineNanos - time.nanoTime()));
  }

  /** Pauses before another attempt, or returns false if the budget has run out. */
  public boolean awaitRetry(Duration pause) throws InterruptedException {
    if (remaining().isZero()) {
      return false;
    }
    time.sleep(pause);
    return true;
  }

  /**
   * Retries until the attempt succeeds, trying at least once. Returns false if the budget runs out
   * or the node stops first.
   */
  public boolean retryUntil(BooleanSupplier attempt) {
    Duration backoff = INITIAL_BACKOFF;
    while (!attempt.getAsBoolean()) {
      try {
        if (!awaitRetry(backoff)) {
          return false;
        }
      } catch (InterruptedException stopping) {
        Thread.currentThread().interrupt();
        return false;
      }
      backoff = backoff.compareTo(MAX_BACKOFF) < 0 ? backoff.multipliedBy(2) : backoff;
    }
    return true;
  }

  /**
   * Retries on each shard until all have succeeded. A shard that is down does not hold up the
   * others.
   *
   * @throws CommandException with {@code TIMEOUT} if the budget runs out first
   */
  public void retryOnEachShard(Supplier<MetadataState> metadata, Predicate<GroupId> attempt) {
    List<Shard> pending = new ArrayList<>(metadata.get().getShardsList());
    boolean all =
        retryUntil(() -> {
          List<String> removed =
              metadata.get().getRemovedShardsList().stream().map(Shard::getId).toList();
          pending.removeIf(shard ->
              removed.contains(shard.getId()) || attempt.test(ClusterViewBuilder.group(shard)));
          return pending.isEmpty();
        });
    if (!all) {
      throw new CommandException(
          "TIMEOUT outcome unknown: shard "
              + pending.getFirst().getNumber()
              + " has not confirmed the change; see 'flotilla status'");
    }
  }
}
