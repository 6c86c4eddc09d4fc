package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.log.EntryBudget;

/** Tracks how much of its budget the entry being applied has used. */
final class EntryUsage {
  private EntryBudget budget = EntryBudget.UNLIMITED;
  private Meter.Limits limits = Meter.Limits.NONE;
  private boolean limited;
  private boolean isEnded;
  private long grownBytes;
  private long growthBytes;
  private long replyBytes;
  private long steps;

  /** Starts an entry that is not limited: one below feature level 3. */
  void beginUnlimited() {
    begin(EntryBudget.UNLIMITED, Long.MAX_VALUE);
    limits = Meter.Limits.NONE;
    limited = false;
  }

  /** Starts an entry whose items may each run for {@code itemSteps}. */
  void begin(EntryBudget entryBudget, long itemSteps) {
    budget = entryBudget;
    limited = true;
    isEnded = false;
    limits =
        new Meter.Limits(budget.freeBytes(), budget.growthBytes(), budget.replyBytes(), itemSteps);
    grownBytes = 0;
    growthBytes = 0;
    replyBytes = 0;
    steps = 0;
  }

  /** The limits of the next item. */
  Meter.Limits itemLimits() {
    long free = budget.freeBytes() - grownBytes;
    return !limited || grownBytes == 0
        ? limits
        : new Meter.Limits(free, limits.growthBytes(), limits.replyBytes(), limits.steps());
  }

  /** Adds an item's usage. */
  void charge(Meter item) {
    grownBytes += item.grownBytes();
    growthBytes += item.usedGrowthBytes();
    replyBytes += item.usedReplyBytes();
    steps += item.usedSteps();
  }

  /** Ends the entry regardless of its usage. */
  void exhaust() {
    isEnded = true;
  }

  /** Whether no further item may start. Once true, it stays so until the next entry. */
  boolean isExhausted() {
    return isEnded || (limited && budget.isExhaustedBy(growthBytes, replyBytes, steps));
  }
}
