package io.flotilla.node.session;

import io.flotilla.node.session.CommandBook.BoundCommand;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.Integers;

/** The slot that a request is for; a negative number says why there is none. */
final class KeySlot {
  /** There are no keys among the arguments. */
  static final int NO_KEYS = -1;

  /** The keys are of several slots. */
  static final int SEVERAL = -2;

  /** The arguments do not say where the keys are; the command will refuse them. */
  static final int UNCLEAR = -3;

  private KeySlot() {}

  /** The slot of the keys. */
  static int of(BoundCommand entry, byte[][] argv) {
    int only = entry.onlyKeyPlace();
    if (only > 0) {
      return HashSlot.of(argv[only]);
    }
    int[] places = entry.command().keyPlaces(argv);
    if (places == null) {
      return UNCLEAR;
    }
    int slot = NO_KEYS;
    for (int place : places) {
      int each = HashSlot.of(argv[place]);
      if (slot >= 0 && each != slot) {
        return SEVERAL;
      }
      slot = each;
    }
    return slot;
  }

  /** The slot that a command names as its second argument. */
  static int named(byte[][] argv) {
    byte[] text = argv[2];
    if (!Integers.isStrict(text)) {
      return UNCLEAR;
    }
    long slot = Integers.parseStrict(text);
    return slot >= 0 && slot < HashSlot.COUNT ? (int) slot : UNCLEAR;
  }
}
