package io.flotilla.search.common;

import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.modules.json.document.JsonBudget;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;

/** Counts the work and memory of one operation on one thread, and aborts it by throwing. */
public final class Budget implements JsonBudget {
  /** About 0.1 ms of work. */
  private static final int STEPS_PER_CHECK = 10_000;

  private static final long MAX_PARSING_STEPS = 10_000_000;

  private final LongConsumer checkSteps;
  private final LongConsumer reserve;
  private long steps;
  private long nextCheck;
  private long scratchBytes;
  private long heldBytes;

  /**
   * Creates a budget.
   *
   * @param checkSteps periodically receives the total of the steps so far
   * @param reserve receives each change of the held bytes
   */
  public Budget(LongConsumer checkSteps, LongConsumer reserve) {
    this.checkSteps = checkSteps;
    this.reserve = reserve;
  }

  /** Creates a budget that runs out at the same point on every node. */
  public static Budget fixed(long maxSteps, long maxBytes) {
    AtomicLong held = new AtomicLong();
    return new Budget(
        steps -> require(steps <= maxSteps, "work"),
        bytes -> require(held.addAndGet(bytes) <= maxBytes, "memory"));
  }

  /** Creates the budget for parsing a definition. */
  public static Budget forDefinition() {
    return fixed(MAX_PARSING_STEPS, 16 << 20);
  }

  /** Creates the budget for parsing a request, before its deadline is known. */
  public static Budget forParsing(LongConsumer reserve) {
    return new Budget(steps -> require(steps <= MAX_PARSING_STEPS, "work"), reserve);
  }

  private static void require(boolean isWithinLimit, String resource) {
    if (!isWithinLimit) {
      throw new CommandException("Limit exceeded: the input needs too much " + resource);
    }
  }

  @Override
  public void work(long more) {
    steps += more;
    if (steps >= nextCheck) {
      check();
    }
  }

  /** Checks the limit now, before an operation whose steps cannot be counted. */
  public void check() {
    nextCheck = steps + STEPS_PER_CHECK;
    checkSteps.accept(steps);
  }

  /** Reserves memory until {@link #releaseScratch}, and counts the work of filling it. */
  @Override
  public void memory(long bytes) {
    hold(bytes);
    scratchBytes += bytes;
  }

  /** Releases the temporary memory of the current row. */
  public void releaseScratch() {
    release(scratchBytes);
    scratchBytes = 0;
  }

  /** Reserves memory until {@link #release}, or until the operation ends. */
  public void hold(long bytes) {
    work(1 + bytes / 16);
    reserve.accept(bytes);
    heldBytes += bytes;
  }

  /** The memory that is reserved now. */
  public long heldBytes() {
    return heldBytes;
  }

  /** Releases memory that {@link #hold} reserved. */
  public void release(long bytes) {
    if (bytes != 0) {
      reserve.accept(-bytes);
      heldBytes -= bytes;
    }
  }
}
