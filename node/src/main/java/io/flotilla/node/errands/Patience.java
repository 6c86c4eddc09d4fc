package io.flotilla.node.errands;

import io.flotilla.node.metadata.Views;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.command.CommandException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;

/** The time that one command has to reach the whole cluster, spent on a thread that may sleep. */
public final class Patience {
  private static final Duration FIRST_PAUSE = Duration.ofMillis(2);

  /** Well below an election, and no load on a node that is asked again and again. */
  private static final Duration LONGEST_PAUSE = Duration.ofMillis(32);

  private final long deadlineNanos;

  public Patience(Duration time) {
    deadlineNanos = System.nanoTime() + time.toNanos();
  }

  public Duration left() {
    return Duration.ofNanos(Math.max(0, deadlineNanos - System.nanoTime()));
  }

  /** Tries until it succeeds, at least once; false if the time is over first, or the node stops. */
  public boolean until(BooleanSupplier attempt) {
    Duration pause = FIRST_PAUSE;
    while (!attempt.getAsBoolean()) {
      if (left().isZero()) {
        return false;
      }
      try {
        Thread.sleep(pause);
      } catch (InterruptedException stopping) {
        Thread.currentThread().interrupt();
        return false;
      }
      pause = pause.compareTo(LONGEST_PAUSE) < 0 ? pause.multipliedBy(2) : pause;
    }
    return true;
  }

  /**
   * Tries with each shard until it has succeeded with all; one that is down does not keep the
   * others from their turn.
   *
   * @throws CommandException with {@code TIMEOUT} if the time is over first
   */
  public void untilEachShard(Supplier<MetadataState> metadata, Predicate<GroupId> attempt) {
    List<Shard> open = new ArrayList<>(metadata.get().getShardsList());
    boolean all =
        until(() -> {
          List<String> removed =
              metadata.get().getRemovedShardsList().stream().map(Shard::getId).toList();
          open.removeIf(
              shard -> removed.contains(shard.getId()) || attempt.test(Views.group(shard)));
          return open.isEmpty();
        });
    if (!all) {
      throw new CommandException(
          "TIMEOUT outcome unknown: shard "
              + open.getFirst().getNumber()
              + " has not confirmed it; see 'flotilla status'");
    }
  }
}
