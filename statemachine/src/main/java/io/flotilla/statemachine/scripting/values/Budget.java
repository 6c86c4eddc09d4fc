package io.flotilla.statemachine.scripting.values;

import org.jspecify.annotations.Nullable;

/**
 * What one call of a script may still use: steps and bytes, both paid <em>before</em> the work.
 *
 * <p>Replicas run a script each for itself and must end it at the identical point. A clock cannot
 * do that, nor can the JVM's free memory. So both are counted, by prices that depend on nothing but
 * the script and its arguments.
 *
 * <p><b>Steps.</b> The interpreter pays one for each instruction. A library function pays for what
 * it does beyond a constant: about one step for ten nanoseconds, that is one for each element
 * touched, or for each {@value #BYTES_A_STEP} bytes copied or compared.
 *
 * <p><b>Bytes.</b> What a script allocates is paid; what it drops comes back only when the bytes
 * run out. Then a census walks all that the script can still reach, and sets the count to that: a
 * hundred thousand appends to one string are no trouble, a hundred thousand strings kept may be.
 * What a library function has paid since it began counts as alive until it returns, for what it
 * builds is reachable from nowhere yet.
 *
 * <p>Prices are part of what replicas agree on: to change one is a new feature level. A {@link
 * #metered} budget has the prices of feature level 3, which add the {@link #overhead} of operations
 * that take much longer than one instruction.
 */
public final class Budget {
  /** How many bytes are copied, compared or hashed for a step. */
  public static final int BYTES_A_STEP = 64;

  /** For a power, a sine and whatever else is computed by many operations. */
  public static final int SERIES_STEPS = 12;

  /** How many bytes are parsed for a step. */
  private static final int SCANNED_BYTES_A_STEP = 8;

  /** The overhead of allocating an object and collecting it again. */
  private static final int ALLOCATION_STEPS = 3;

  /** Below feature level 3, only this price bounds a script's reply: to about 160 MB. */
  private static final int UNMETERED_REPLY_BYTES_A_STEP = 8;

  /** Walks what the script can reach. */
  @FunctionalInterface
  public interface Census {
    /** The bytes of all that is alive, by the prices that were paid for it. */
    long alive();
  }

  private final long steps;
  private final long bytes;
  private final boolean metered;
  private @Nullable Census census;
  private long stepsLeft;
  private long bytesLeft;
  private long building;
  private long retained;
  private long replyBytes;
  private int names;

  /** A budget of so many steps and bytes, at the prices of feature level 2. */
  public Budget(long steps, long bytes) {
    this(steps, bytes, false);
  }

  private Budget(long steps, long bytes, boolean metered) {
    this.metered = metered;
    this.steps = steps;
    this.bytes = bytes;
    stepsLeft = steps;
    bytesLeft = bytes;
  }

  /** A budget at the prices of feature level 3. */
  public static Budget metered(long steps, long bytes) {
    return new Budget(steps, bytes, true);
  }

  /** Whether the prices and limits of feature level 3 apply. */
  public boolean isMetered() {
    return metered;
  }

  /** A budget for what is built once, by ourselves: libraries and their tables. */
  public static Budget unlimited() {
    return new Budget(Long.MAX_VALUE / 2, Long.MAX_VALUE / 2);
  }

  /** Who is asked for what is alive when the bytes run out. */
  public void countWith(Census counter) {
    census = counter;
  }

  /** Pays for work that is about to be done. */
  public void steps(long count) {
    stepsLeft -= count;
    if (stepsLeft < 0) {
      throw outOfSteps();
    }
  }

  /** Pays for work that is free below feature level 3. The next check of the steps enforces it. */
  public void overhead(long count) {
    if (metered) {
      stepsLeft -= count;
    }
  }

  /** Pays the {@link #overhead} of parsing a number of bytes one by one. */
  public void scanOverhead(long count) {
    overhead(count / SCANNED_BYTES_A_STEP);
  }

  /** Pays for work that grows with a number of bytes; a few are free. */
  public void stepsForBytes(long count) {
    steps(count / BYTES_A_STEP);
  }

  /** Pays for memory that the interpreter is about to allocate: it is reachable at once. */
  public void bytes(long count) {
    overhead(ALLOCATION_STEPS);
    bytesLeft -= count;
    if (bytesLeft < 0) {
      recount(count);
    }
  }

  /** Pays for memory that a library function is about to allocate. */
  public void bytesOfLibrary(long count) {
    overhead(ALLOCATION_STEPS);
    building += count;
    bytesLeft -= count;
    if (bytesLeft < 0) {
      recount(0);
    }
  }

  /** Pays for memory that stays in use after the script has ended. */
  public void retain(long count) {
    bytes(count);
    retained += count;
  }

  /** The sum of what {@link #retain} was paid. */
  public long retainedBytes() {
    return retained;
  }

  /**
   * Pays for one element of the script's reply. A table can hold one long string a million times,
   * and the node would write it out as often.
   */
  public void replyElement(long elementBytes, long textBytes) {
    if (!metered) {
      steps(textBytes / UNMETERED_REPLY_BYTES_A_STEP);
      return;
    }
    replyBytes += elementBytes + textBytes;
    if (replyBytes + retained > bytes) {
      throw outOfMemory();
    }
    stepsForBytes(textBytes);
  }

  /** The bytes that are paid for, including garbage that no census has found yet. */
  public long bytesUsed() {
    return bytes - bytesLeft;
  }

  /** Runs a census, so that {@link #bytesUsed} includes no garbage. */
  public void collect() {
    recount(0);
  }

  /** What library functions under way have paid for. */
  public long building() {
    return building;
  }

  /** A library function has returned: what it built is reachable now, or garbage. */
  public void built(long before) {
    building = before;
  }

  private void recount(long wanted) {
    Census counter = census;
    long alive = (counter == null ? bytes : counter.alive()) + building + retained + wanted;
    bytesLeft = bytes - alive;
    if (bytesLeft < 0) {
      throw outOfMemory();
    }
  }

  private Overrun outOfMemory() {
    return new Overrun("script needs more than " + bytes + " bytes of memory");
  }

  /** The steps that are left. */
  public long stepsLeft() {
    return stepsLeft;
  }

  /** The steps that were used. */
  public long stepsUsed() {
    return steps - stepsLeft;
  }

  private Overrun outOfSteps() {
    return new Overrun("script ran for more than " + steps + " steps");
  }

  /**
   * A number for a new table, function or coroutine. It stands for the address that {@code
   * tostring} shows and that decides on the place of such a key; addresses differ between replicas.
   */
  public int nextName() {
    return ++names;
  }

  /** Names from here on: those before belong to what all calls share. */
  public void nameFrom(int first) {
    names = first;
  }
}
