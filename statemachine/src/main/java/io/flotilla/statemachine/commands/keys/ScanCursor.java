package io.flotilla.statemachine.commands.keys;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.ScanOptions;

/**
 * SCAN position: a slot and a key hash prefix within it.
 *
 * <pre>
 *   cursor = 1 + (slot &lt;&lt; 39 | prefix)          0: start and end of the iteration
 *             53 bits: 14 of slot, 39 of prefix
 * </pre>
 *
 * <p>The order depends only on the keys, so a cursor is valid on every replica and across a
 * failover, restart or slot migration. It fits in 53 bits for clients that store numbers as
 * doubles. All keys with the same prefix are returned in one reply.
 *
 * @param slot 0 to 16383, or {@link HashSlot#COUNT} after the last slot
 * @param prefix the top 39 bits of the first hash to examine
 */
public record ScanCursor(int slot, long prefix) {
  /** The bits of a hash that a cursor holds. */
  public static final int PREFIX_BITS = 39;

  /** The position after the last slot: the iteration is complete. */
  public static final ScanCursor END = new ScanCursor(HashSlot.COUNT, 0);

  /** Returns the start of a slot, or {@link #END}. */
  public static ScanCursor of(int slot) {
    return slot >= HashSlot.COUNT ? END : new ScanCursor(slot, 0);
  }

  /** Returns the last cursor from which a key with this slot and hash is still returned. */
  public static ScanCursor before(int slot, long hash) {
    return new ScanCursor(slot, hash >>> (Long.SIZE - PREFIX_BITS));
  }

  /** Returns the cursor after all keys whose hash has the same prefix as this one. */
  static ScanCursor after(int slot, long hash) {
    long next = (hash >>> (Long.SIZE - PREFIX_BITS)) + 1;
    return next >>> PREFIX_BITS == 0 ? new ScanCursor(slot, next) : of(slot + 1);
  }

  /** The lowest hash to examine, unsigned. */
  long fromHash() {
    return prefix << (Long.SIZE - PREFIX_BITS);
  }

  /** The number that a client sees: 0 at the end. */
  public long number() {
    return slot == HashSlot.COUNT ? 0 : 1 + ((long) slot << PREFIX_BITS | prefix);
  }

  /**
   * Parses the cursor at the given argument index; {@code 0} is the start. A number beyond the last
   * slot, which no server issues, means the end. A non-numeric argument fails the command.
   */
  public static ScanCursor at(Arguments arguments, int index) {
    return ofNumber(ScanOptions.cursor(FeatureLevel.NEWEST, arguments, index));
  }

  static ScanCursor ofNumber(long number) {
    if (number == 0) {
      return of(0);
    }
    long bits = number - 1;
    long slot = bits >>> PREFIX_BITS;
    return slot >= HashSlot.COUNT
        ? END
        : new ScanCursor((int) slot, bits & ((1L << PREFIX_BITS) - 1));
  }
}
