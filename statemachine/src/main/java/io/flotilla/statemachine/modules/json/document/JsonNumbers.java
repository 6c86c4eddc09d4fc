package io.flotilla.statemachine.modules.json.document;

import io.flotilla.statemachine.bytes.ShortestDecimal;
import io.flotilla.statemachine.command.Meter;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.MathContext;
import java.math.RoundingMode;

/** Conversions between numbers and their nodes. */
public final class JsonNumbers {
  /** The JDK converts numbers with an exponent of three digits in arbitrary precision. */
  private static final int EXTREME_EXPONENT_STEPS = 500;

  /** The steps for finding the shortest digits of a lower precision. */
  private static final int NARROWING_STEPS = 250;

  private JsonNumbers() {}

  /** The steps for converting a number to or from its text. */
  public static long conversionSteps(JsonNode number) {
    PackedNode node = (PackedNode) number;
    int length = node.payloadLength();
    byte beforeLastThree = length > 4 ? node.bytes[node.end() - 4] : 0;
    boolean extreme =
        (beforeLastThree == 'e' || beforeLastThree == '-') && node.bytes[node.end() - 3] != '-';
    return Meter.ELEMENT_STEPS + (long) length + (extreme ? EXTREME_EXPONENT_STEPS : 0);
  }

  /** Whether an integer is stored exactly: from −2⁶³ to 2⁶⁴−1. */
  public static boolean isInRange(BigInteger value) {
    return value.bitLength() <= (value.signum() < 0 ? Long.SIZE - 1 : Long.SIZE);
  }

  /** The node of an integer that {@linkplain #isInRange is in range}. */
  public static PackedNode of(BigInteger value) {
    return PackedNode.scalar(JsonKind.INTEGER, value.toString());
  }

  /** The node of a finite double. */
  public static PackedNode of(double value) {
    return PackedNode.scalar(JsonKind.FP64, ShortestDecimal.format(value));
  }

  /** The value of an integer. */
  public static BigInteger integerValue(JsonNode integer) {
    return new BigInteger(((PackedNode) integer).payload());
  }

  /** The value of any number, which is exact unless it is an integer beyond 2⁵³. */
  public static double doubleValue(JsonNode number) {
    String text = ((PackedNode) number).payload();
    return number.kind() == JsonKind.FP32
        ? Float.parseFloat(text)
        : round(Double.parseDouble(text), number.kind());
  }

  /**
   * Returns a number of lower precision as a double, and any other value unchanged. Outside its
   * array, such a number shows all digits of its value.
   */
  public static JsonNode widened(JsonNode node, JsonBudget budget) {
    if (!node.kind().isNarrow()) {
      return node;
    }
    budget.work(2 * conversionSteps(node));
    return of(doubleValue(node));
  }

  /**
   * Rounds to this precision the elements of every array, at any depth, that has only numbers and
   * not only integers.
   *
   * @throws InvalidJsonException if such an element is too large for the precision
   */
  public static JsonNode withPrecision(JsonNode node, JsonKind precision, JsonBudget budget) {
    budget.work(2 * node.size());
    budget.memory(node.size());
    JsonBuilder builder = new JsonBuilder((int) node.size(), budget);
    copy(node, precision, builder, budget);
    return builder.build();
  }

  private static void copy(JsonNode node, JsonKind precision, JsonBuilder out, JsonBudget budget) {
    if (!node.kind().isContainer()) {
      out.scalar((PackedNode) node);
      return;
    }
    boolean rounds = node.kind() == JsonKind.ARRAY && isFloatingPointArray(node);
    out.begin(node.kind());
    for (MemberCursor cursor = node.members(0); cursor.next(); ) {
      if (node.kind() == JsonKind.OBJECT) {
        PackedNode name = cursor.name();
        out.name(name.bytes, name.payloadStart(), name.payloadLength());
      }
      if (rounds) {
        budget.work(NARROWING_STEPS + conversionSteps(cursor.value()));
        out.scalar(narrowed(doubleValue(cursor.value()), precision));
      } else {
        copy(cursor.value(), precision, out, budget);
      }
    }
    out.end();
  }

  private static boolean isFloatingPointArray(JsonNode array) {
    boolean onlyIntegers = true;
    for (MemberCursor cursor = array.members(0); cursor.next(); ) {
      JsonKind kind = cursor.value().kind();
      if (!kind.isNumber()) {
        return false;
      }
      onlyIntegers &= kind == JsonKind.INTEGER;
    }
    return !onlyIntegers;
  }

  /** Stores the shortest decimal that rounds to the same number in this precision. */
  private static PackedNode narrowed(double value, JsonKind precision) {
    double rounded = round(value, precision);
    if (Double.isInfinite(rounded)) {
      throw new InvalidJsonException("ERR value out of range for " + precision);
    }
    if (precision == JsonKind.FP32) {
      return PackedNode.scalar(precision, ShortestDecimal.formatFloat((float) rounded));
    }
    double shortest = rounded;
    if (precision != JsonKind.FP64 && rounded != 0) {
      BigDecimal exact = new BigDecimal(rounded);
      int digits = 0;
      do {
        shortest = exact.round(new MathContext(++digits, RoundingMode.HALF_EVEN)).doubleValue();
      } while (round(shortest, precision) != rounded);
    }
    return PackedNode.scalar(precision, ShortestDecimal.format(shortest));
  }

  private static double round(double value, JsonKind precision) {
    return switch (precision) {
      case FP32 -> (float) value;
      case FP16 -> round(value, 10, 15);
      case BF16 -> round(value, 7, 127);
      default -> value;
    };
  }

  /** Rounds to the nearest value of an IEEE 754 binary format, with ties to even. */
  private static double round(double value, int fractionBits, int maxExponent) {
    int unit = Math.max(Math.getExponent(value), 1 - maxExponent) - fractionBits;
    double rounded = Math.scalb(Math.rint(Math.scalb(value, -unit)), unit);
    return Math.getExponent(rounded) > maxExponent ? Double.POSITIVE_INFINITY : rounded;
  }
}
