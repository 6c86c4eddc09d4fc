package io.flotilla.search.expression;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.values.CNumberFormat;
import java.util.List;
import java.util.stream.Collectors;

/** The value of a property or an expression. */
public sealed interface Datum {
  /** The heap size of a value without its content. */
  int OVERHEAD_BYTES = 56;

  /** The absence of a value. */
  enum None implements Datum {
    /** The document lacks the field. Replies omit the property. */
    MISSING,
    /** A computation had no result. Replies have a null. */
    NULL
  }

  /** A number. */
  record Numeric(double value) implements Datum {}

  /** A string with one character per byte. */
  record Text(String value) implements Datum {}

  /** A list, whose items are never lists. */
  record Items(List<Datum> values) implements Datum {}

  /** Creates a number. Negative zero becomes zero, so that both are in the same group. */
  static Datum of(double value) {
    return new Numeric(value + 0.0);
  }

  /** Creates 1 or 0. */
  static Datum of(boolean value) {
    return new Numeric(value ? 1 : 0);
  }

  /** Creates a string. */
  static Datum of(String value) {
    return new Text(value);
  }

  /** Whether there is a value. */
  default boolean exists() {
    return !(this instanceof None);
  }

  /** Whether FILTER keeps a row with this result. */
  default boolean isTrue() {
    return switch (this) {
      case None none -> false;
      case Numeric number -> number.value != 0;
      case Text text -> !text.value.isEmpty();
      case Items items -> !items.values.isEmpty();
    };
  }

  /** The value as a number, or NaN. */
  default double number() {
    return switch (this) {
      case Numeric number -> number.value;
      case Text text -> Doubles.parse(Ascii.bytes(text.value));
      default -> Double.NaN;
    };
  }

  /** The value as a string. As in Redis, a fraction has twelve significant digits. */
  default String text() {
    return switch (this) {
      case None none -> "(null)";
      case Numeric(double value) when Double.isNaN(value) -> "nan";
      case Numeric(double value) when Double.isInfinite(value) -> Doubles.format(value);
      case Numeric(double value) ->
          value == Math.rint(value) && Math.abs(value) < 0x1p63
              ? Long.toString((long) value)
              : CNumberFormat.general(value, 12, false);
      case Text text -> text.value;
      case Items items -> items.values.stream().map(Datum::text).collect(Collectors.joining(","));
    };
  }

  /** The items of a list, or else the value itself if it exists. */
  default List<Datum> items() {
    return this instanceof Items items ? items.values : exists() ? List.of(this) : List.of();
  }

  /** The estimated heap size. */
  default long bytes() {
    return switch (this) {
      case None none -> Long.BYTES;
      case Numeric number -> 3 * Long.BYTES;
      case Text text -> OVERHEAD_BYTES + (long) text.value.length();
      case Items items -> OVERHEAD_BYTES + items.values.stream().mapToLong(Datum::bytes).sum();
    };
  }

  /** The reply for a client. */
  default Reply toReply() {
    return switch (this) {
      case None none -> Reply.NIL;
      case Items items -> Reply.array(items.values.stream().map(Datum::toReply).toList());
      default -> Reply.bulk(text());
    };
  }

  /** The exact form for another node. */
  default Reply encode() {
    return switch (this) {
      case None none -> none == None.NULL ? Reply.NIL : Reply.NIL_ARRAY;
      case Numeric number -> Reply.integer(Double.doubleToLongBits(number.value));
      case Text text -> Reply.bulk(text.value);
      case Items items -> Reply.array(items.values.stream().map(Datum::encode).toList());
    };
  }

  /** Reverses {@link #encode}. */
  static Datum decode(Reply reply) {
    return switch (reply) {
      case Reply.Int bits -> of(Double.longBitsToDouble(bits.value()));
      case Reply.Bulk bulk -> of(Ascii.text(bulk.bytes()));
      case Reply.Array array -> new Items(array.elements().stream().map(Datum::decode).toList());
      case Reply.Nil nil -> None.NULL;
      default -> None.MISSING;
    };
  }

  /** The order of SORTBY: numbers before strings, and absent values last in both directions. */
  static int compare(Datum a, Datum b, boolean descending) {
    if (!a.exists() || !b.exists()) {
      return Boolean.compare(b.exists(), a.exists());
    }
    int order;
    if (a instanceof Numeric x) {
      order = b instanceof Numeric y ? Double.compare(x.value, y.value) : -1;
    } else {
      order = b instanceof Numeric ? 1 : a.text().compareTo(b.text());
    }
    return descending ? -order : order;
  }
}
