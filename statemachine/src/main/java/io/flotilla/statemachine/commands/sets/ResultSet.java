package io.flotilla.statemachine.commands.sets;

import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.datatypes.SetValue;
import java.util.function.LongConsumer;

/** A set that a command computes. Its memory and work are reserved as it grows. */
final class ResultSet {
  private final ReadContext context;
  private final SetValue set;
  private final LongConsumer reserve;
  private long reservedBytes;

  private ResultSet(ReadContext context, SetValue.Form form, LongConsumer reserve) {
    this.context = context;
    this.set = SetValue.empty(context.hash(), form);
    this.reserve = reserve;
  }

  /** Starts a set that will be stored under a key. */
  static ResultSet stored(ReadContext context, SetValue.Form form) {
    return new ResultSet(context, form, context.meter()::store);
  }

  /** Starts a set that is dropped when the command ends. */
  static ResultSet temporary(ReadContext context) {
    return new ResultSet(context, SetValue.Form.INTEGERS, context.meter()::scratch);
  }

  void add(byte[] member) {
    SetCommands.reserveLookup(context.meter(), set, member);
    if (set.add(member, context.limits())) {
      context.meter().work(2L * Meter.ELEMENT_STEPS);
      long grown = Math.max(0, set.footprint() - reservedBytes);
      reserve.accept(grown);
      reservedBytes += grown;
    }
  }

  SetValue set() {
    return set;
  }
}
