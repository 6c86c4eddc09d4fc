package io.flotilla.statemachine.commands.geo;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.LongDouble;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.SortedSetCosts;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** GEOADD, GEOPOS, GEOHASH and GEODIST: commands that address members by name. */
final class GeoMemberCommands {
  private static final String ALPHABET = "0123456789bcdefghjkmnpqrstuvwxyz";
  private static final int ALPHABET_BITS = 5;

  /** Characters that 52 bits fill. An extra 0 is appended for compatibility with old clients. */
  private static final int CHARACTERS = 10;

  /** The steps for parsing, encoding or decoding a position, or for measuring a distance. */
  static final int POSITION_STEPS = 20;

  /** The steps for formatting two coordinates to seventeen decimals. */
  private static final int COORDINATES_STEPS = 300;

  /** The size of two coordinates as strings. */
  private static final int COORDINATES_BYTES = 128;

  static List<CommandSpec> specs() {
    return List.of(
        write(
                "GEOADD key [NX | XX] [CH] longitude latitude member"
                    + " [longitude latitude member ...]",
                GeoMemberCommands::geoadd)
            .summary("Adds members at the given coordinates, or updates their positions.")
            .since("3.2.0")
            .complexity("O(log(N)) for each member, in a set of N members")
            .flags(DENYOOM),
        read("GEODIST key member1 member2 [M | KM | FT | MI]", GeoMemberCommands::geodist)
            .summary("Measures the distance between two members.")
            .since("3.2.0")
            .complexity("O(1)"),
        read("GEOHASH key [member [member ...]]", GeoMemberCommands::geohash)
            .summary("Encodes the positions of members as geohash strings.")
            .since("3.2.0")
            .complexity("O(1) for each member"),
        read("GEOPOS key [member [member ...]]", GeoMemberCommands::geopos)
            .summary("Returns members' longitudes and latitudes.")
            .since("3.2.0")
            .complexity("O(1) for each member"));
  }

  private GeoMemberCommands() {}

  private static Reply geoadd(WriteContext context, Arguments arguments) {
    boolean nx = false;
    boolean xx = false;
    boolean ch = false;
    int first = 2;
    for (; first < arguments.count(); first++) {
      if (arguments.is(first, "NX")) {
        nx = true;
      } else if (arguments.is(first, "XX")) {
        xx = true;
      } else if (arguments.is(first, "CH")) {
        ch = true;
      } else {
        break;
      }
    }
    int members = (arguments.count() - first) / 3;
    if ((arguments.count() - first) % 3 != 0 || members == 0 || (nx && xx)) {
      throw arguments.syntaxError();
    }
    double[] scores = new double[members];
    for (int i = 0; i < members; i++) {
      scores[i] = cell(arguments, first + 3 * i).firstScore();
    }
    byte[] key = arguments.at(1);
    context.meter().worked((long) members * POSITION_STEPS);
    SortedSetValue set = SortedSetCosts.prepareToAdd(context, arguments, first + 2, 3, !xx);
    if (set == null) {
      return Reply.ZERO;
    }
    int added = 0;
    int moved = 0;
    for (int i = 0; i < members; i++) {
      byte[] member = arguments.at(first + 3 * i + 2);
      double old = set.score(member);
      boolean isNew = Double.isNaN(old);
      if (isNew ? !xx : !nx) {
        set.put(member, scores[i], context.limits());
        added += isNew ? 1 : 0;
        moved += !isNew && old != scores[i] ? 1 : 0;
      }
    }
    if (added + moved > 0) {
      context.changed(key, set, NotificationClass.SORTED_SET, "zadd");
    }
    return Reply.integer(ch ? added + moved : added);
  }

  /** Returns the finest cell for the longitude and latitude at the given argument index. */
  static GeoCell cell(Arguments arguments, int argIndex) {
    double longitude = longitude(arguments, argIndex);
    return GeoCell.of(longitude, arguments.floating(argIndex + 1), GeoCell.FINEST);
  }

  /** Parses the longitude at the given argument index and validates it with the next latitude. */
  static double longitude(Arguments arguments, int argIndex) {
    double longitude = arguments.floating(argIndex);
    double latitude = arguments.floating(argIndex + 1);
    if (!GeoCell.covers(longitude, latitude)) {
      throw new CommandException(
          "ERR invalid longitude,latitude pair "
              + sixDecimals(longitude)
              + ","
              + sixDecimals(latitude));
    }
    return longitude;
  }

  private static String sixDecimals(double value) {
    boolean negative = value < 0 || (value == 0 && 1 / value < 0);
    String digits =
        Double.isInfinite(value)
            ? "inf"
            : new BigDecimal(StrictMath.abs(value))
                .setScale(6, RoundingMode.HALF_EVEN)
                .toPlainString();
    return negative ? "-" + digits : digits;
  }

  private static @Nullable GeoCell cell(Meter meter, @Nullable SortedSetValue set, byte[] member) {
    meter.worked(SortedSetCosts.lookupSteps(set) + POSITION_STEPS);
    double score = set == null ? Double.NaN : set.score(member);
    return Double.isNaN(score) ? null : GeoCell.ofScore(score);
  }

  private static Reply geopos(ReadContext context, Arguments arguments) {
    SortedSetValue set = context.read(arguments.at(1), DataType.SORTED_SET);
    List<Reply> replies = new ArrayList<>();
    for (int i = 2; i < arguments.count(); i++) {
      GeoCell cell = cell(context.meter(), set, arguments.at(i));
      context.meter().reply(1, 0);
      replies.add(cell == null ? Reply.NIL_ARRAY : coordinates(context, cell));
    }
    return Reply.array(replies);
  }

  /**
   * Returns longitude and latitude in their shortest form; below feature level 3, with up to 17
   * decimals.
   */
  static Reply coordinates(ReadContext context, GeoCell cell) {
    Meter meter = context.meter();
    meter.reply(2, COORDINATES_BYTES);
    meter.worked(COORDINATES_STEPS);
    if (!meter.isReplyNeeded()) {
      return Reply.NIL;
    }
    return context.featureLevel() >= FeatureLevel.REDIS_8
        ? Reply.array(new Reply.Double(cell.longitude()), new Reply.Double(cell.latitude()))
        : Reply.array(withAllDecimals(cell.longitude()), withAllDecimals(cell.latitude()));
  }

  private static Reply withAllDecimals(double degrees) {
    return Reply.Double.written(degrees, Ascii.text(LongDouble.of(degrees).format()));
  }

  private static Reply geohash(ReadContext context, Arguments arguments) {
    SortedSetValue set = context.read(arguments.at(1), DataType.SORTED_SET);
    List<Reply> replies = new ArrayList<>();
    for (int i = 2; i < arguments.count(); i++) {
      GeoCell cell = cell(context.meter(), set, arguments.at(i));
      replies.add(
          cell == null
              ? Reply.NIL
              : geohash(GeoCell.standard(cell.longitude(), cell.latitude()).bits()));
    }
    return Reply.array(replies);
  }

  private static Reply geohash(long bits) {
    StringBuilder text = new StringBuilder();
    for (int i = 1; i <= CHARACTERS; i++) {
      int index = (int) (bits >>> (2 * GeoCell.FINEST - i * ALPHABET_BITS)) & 31;
      text.append(ALPHABET.charAt(index));
    }
    return Reply.bulk(text.append('0').toString());
  }

  private static Reply geodist(ReadContext context, Arguments arguments) {
    if (arguments.count() > 5) {
      throw arguments.syntaxError();
    }
    DistanceUnit unit = arguments.count() == 5 ? DistanceUnit.at(arguments, 4) : DistanceUnit.M;
    SortedSetValue set = context.read(arguments.at(1), DataType.SORTED_SET);
    GeoCell one = cell(context.meter(), set, arguments.at(2));
    GeoCell other = cell(context.meter(), set, arguments.at(3));
    if (one == null || other == null) {
      return Reply.NIL;
    }
    return unit.format(
        GeoDistance.meters(one.longitude(), one.latitude(), other.longitude(), other.latitude()));
  }
}
