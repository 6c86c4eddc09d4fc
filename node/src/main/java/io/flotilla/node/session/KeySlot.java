package io.flotilla.node.session;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.Integers;

/** Computes a request's slot. A negative result gives the reason there is none. */
final class KeySlot {
  /** There are no keys among the arguments. */
  static final int NO_KEYS = -1;

  /** The keys belong to several slots. */
  static final int CROSS_SLOT = -2;

  /** The keys cannot be located in the arguments; the command will reject them. */
  static final int INVALID = -3;

  private KeySlot() {}

  /** The slot of the keys. */
  static int of(BoundCommand entry, byte[][] argv) {
    int only = entry.onlyKeyIndex();
    if (only > 0) {
      return HashSlot.of(argv[only]);
    }
    int[] keyIndexes = entry.command().keyIndexes(argv);
    if (keyIndexes == null) {
      return INVALID;
    }
    int slot = NO_KEYS;
    for (int index : keyIndexes) {
      int each = HashSlot.of(argv[index]);
      if (slot >= 0 && each != slot) {
        return CROSS_SLOT;
      }
      slot = each;
    }
    return slot;
  }

  /** The slot of the first key of a request that has keys. */
  static int ofFirstKey(BoundCommand entry, byte[][] argv) {
    return HashSlot.of(argv[requireNonNull(entry.command().keyIndexes(argv))[0]]);
  }

  /** The slot given as a command's second argument. */
  static int named(byte[][] argv) {
    byte[] text = argv[2];
    if (!Integers.isStrict(text)) {
      return INVALID;
    }
    long slot = Integers.parseStrict(text);
    return slot >= 0 && slot < HashSlot.COUNT ? (int) slot : INVALID;
  }
}
