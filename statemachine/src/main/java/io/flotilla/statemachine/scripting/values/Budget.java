package io.flotilla.statemachine.scripting.values;

import org.jspecify.annotations.Nullable;

/**
 * The remaining steps and memory of one script invocation. Both are charged <em>before</em> the
 * work is done.
 *
 * <p>Each replica runs a script independently and must stop it at exactly the same point. Neither a
 * clock nor the JVM's free memory can guarantee that, so both resources are counted using costs
 * that depend only on the script and its arguments.
 *
 * <p><b>Steps.</b> The interpreter charges one per instruction. A library function charges for its
 * non-constant work at about one step per ten nanoseconds: one per element touched, or per {@value
 * #BYTES_PER_STEP} bytes copied or compared.
 *
 * <p><b>Memory.</b> Every allocation is charged; garbage is credited back only when the limit is
 * reached. A mark phase then traverses everything that the script can reach and resets the count to
 * that size: a hundred thousand appends to one string fit, a hundred thousand live strings may not.
 * Memory charged by a running library function counts as live until it returns, because what it is
 * building is not reachable yet.
 *
 * <p>All replicas must agree on the costs, so changing one requires a new feature level. A {@link
 * #metered} budget uses the costs of feature level 3, which add the {@link #chargeOverhead} of
 * operations that take much longer than one instruction.
 */
public final class Budget {
  /** Bytes copied, compared or hashed per step. */
  public static final int BYTES_PER_STEP = 64;

  /** Cost of a transcendental function such as a power or a sine. */
  public static final int TRANSCENDENTAL_STEPS = 12;

  /** Bytes parsed per step. */
  private static final int SCANNED_BYTES_PER_STEP = 8;

  /** The overhead of allocating an object and later collecting it. */
  private static final int ALLOCATION_STEPS = 3;

  /** Below feature level 3, only this cost limits a script's reply, to about 160 MB. */
  private static final int UNMETERED_REPLY_BYTES_PER_STEP = 8;

  /** Measures the memory reachable by the script. */
  @FunctionalInterface
  public interface LiveMemorySource {
    /** Returns the size of all live objects, at the costs that were charged for them. */
    long liveBytes();
  }

  private final long maxSteps;
  private final long maxBytes;
  private final boolean metered;
  private @Nullable LiveMemorySource liveMemory;
  private long stepsLeft;
  private long bytesLeft;
  private long pendingBytes;
  private long retained;
  private long replyBytes;
  private int lastObjectId;

  /** Creates a budget with the costs of feature level 2. */
  public Budget(long maxSteps, long maxBytes) {
    this(maxSteps, maxBytes, false);
  }

  private Budget(long maxSteps, long maxBytes, boolean metered) {
    this.metered = metered;
    this.maxSteps = maxSteps;
    this.maxBytes = maxBytes;
    stepsLeft = maxSteps;
    bytesLeft = maxBytes;
  }

  /** Creates a budget with the costs of feature level 3. */
  public static Budget metered(long maxSteps, long maxBytes) {
    return new Budget(maxSteps, maxBytes, true);
  }

  /** Whether the costs and limits of feature level 3 apply. */
  public boolean isMetered() {
    return metered;
  }

  /**
   * Creates a budget for built-in objects that are created once, such as libraries and their
   * tables.
   */
  public static Budget unlimited() {
    return new Budget(Long.MAX_VALUE / 2, Long.MAX_VALUE / 2);
  }

  /** Sets the callback that measures live memory when the limit is reached. */
  public void setLiveMemorySource(LiveMemorySource source) {
    liveMemory = source;
  }

  /** Charges steps for work that is about to be done. */
  public void chargeSteps(long count) {
    stepsLeft -= count;
    if (stepsLeft < 0) {
      throw outOfSteps();
    }
  }

  /**
   * Charges steps for work that is free below feature level 3. The next step check enforces the
   * limit.
   */
  public void chargeOverhead(long count) {
    if (metered) {
      stepsLeft -= count;
    }
  }

  /**
   * Charges the {@linkplain #chargeOverhead overhead} of parsing {@code count} bytes one by one.
   */
  public void chargeScan(long count) {
    chargeOverhead(count / SCANNED_BYTES_PER_STEP);
  }

  /** Charges steps for work proportional to a byte count; small counts are free. */
  public void chargeStepsForBytes(long count) {
    chargeSteps(count / BYTES_PER_STEP);
  }

  /** Charges memory that the interpreter is about to allocate and that is immediately reachable. */
  public void chargeBytes(long count) {
    chargeOverhead(ALLOCATION_STEPS);
    bytesLeft -= count;
    if (bytesLeft < 0) {
      recount(count);
    }
  }

  /** Charges memory that a library function is about to allocate. */
  public void chargeLibraryBytes(long count) {
    chargeOverhead(ALLOCATION_STEPS);
    pendingBytes += count;
    bytesLeft -= count;
    if (bytesLeft < 0) {
      recount(0);
    }
  }

  /** Charges memory that stays in use after the script has finished. */
  public void retain(long count) {
    chargeBytes(count);
    retained += count;
  }

  /** The total charged through {@link #retain}. */
  public long retainedBytes() {
    return retained;
  }

  /**
   * Charges for one element of the script's reply. A table can reference one long string a million
   * times, and the node would write every copy.
   */
  public void chargeReplyElement(long elementBytes, long textBytes) {
    if (!metered) {
      chargeSteps(textBytes / UNMETERED_REPLY_BYTES_PER_STEP);
      return;
    }
    replyBytes += elementBytes + textBytes;
    if (replyBytes + retained > maxBytes) {
      throw outOfMemory();
    }
    chargeStepsForBytes(textBytes);
  }

  /** The bytes charged so far, including garbage that no mark phase has found yet. */
  public long bytesUsed() {
    return maxBytes - bytesLeft;
  }

  /** The bytes that can be charged before the next mark phase. */
  public long bytesLeft() {
    return bytesLeft;
  }

  /** Measures live memory, so that {@link #bytesUsed} includes no garbage. */
  public void collect() {
    recount(0);
  }

  /** The bytes charged by library functions that are still running. */
  public long pendingBytes() {
    return pendingBytes;
  }

  /**
   * Called when a library function returns: its allocations are now either reachable or garbage.
   */
  public void restorePendingBytes(long before) {
    pendingBytes = before;
  }

  private void recount(long requestedBytes) {
    LiveMemorySource source = liveMemory;
    long liveBytes =
        (source == null ? maxBytes : source.liveBytes()) + pendingBytes + retained + requestedBytes;
    bytesLeft = maxBytes - liveBytes;
    if (bytesLeft < 0) {
      throw outOfMemory();
    }
  }

  /** The exception for exceeding the limit on memory. */
  public BudgetExceeded outOfMemory() {
    return new BudgetExceeded("script needs more than " + maxBytes + " bytes of memory");
  }

  /** The remaining steps. */
  public long stepsLeft() {
    return stepsLeft;
  }

  /** The steps used so far. */
  public long stepsUsed() {
    return maxSteps - stepsLeft;
  }

  private BudgetExceeded outOfSteps() {
    return new BudgetExceeded("script ran for more than " + maxSteps + " steps");
  }

  /**
   * Returns the ID for a new table, function or coroutine. It replaces the address, which would
   * differ between replicas, in {@code tostring} output and when hashing such a key.
   */
  public int nextObjectId() {
    return ++lastObjectId;
  }

  /**
   * Continues object IDs after this value; lower ones belong to objects shared by all invocations.
   */
  public void startObjectIdsAfter(int id) {
    lastObjectId = id;
  }
}
