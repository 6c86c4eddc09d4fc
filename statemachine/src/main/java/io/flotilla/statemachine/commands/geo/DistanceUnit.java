package io.flotilla.statemachine.commands.geo;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;

/** Distance unit and its length in meters. */
public enum DistanceUnit {
  M(1),
  KM(1000),
  FT(0.3048),
  MI(1609.34);

  private static final Reply.Error UNKNOWN =
      new Reply.Error("ERR unsupported unit provided. please use M, KM, FT, MI");

  final double meters;

  DistanceUnit(double meters) {
    this.meters = meters;
  }

  /** Converts a distance in this unit to meters. */
  public double toMeters(double distance) {
    return distance * meters;
  }

  /** Parses the unit at the given argument index. */
  static DistanceUnit at(Arguments arguments, int index) {
    for (DistanceUnit unit : values()) {
      if (arguments.is(index, unit.name())) {
        return unit;
      }
    }
    throw new CommandException(UNKNOWN);
  }

  /** Converts a distance in meters to a reply in this unit, with four decimals. */
  Reply format(double distance) {
    double scaled = StrictMath.rint(distance / meters * 10_000);
    long value = (long) scaled;
    String fraction = Long.toString(10_000 + value % 10_000);
    return Reply.bulk(value / 10_000 + "." + fraction.substring(1));
  }
}
