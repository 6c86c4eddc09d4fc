package io.flotilla.statemachine.modules.json.document;

import io.flotilla.statemachine.command.Meter;
import java.math.BigInteger;

/**
 * Reads a document in CBOR (RFC 8949) with typed arrays (RFC 8746), as Redis 8.8 saves it. It
 * accepts only items that JSON can express. The elements of a typed array keep their exact values.
 */
public final class CborReader {
  private static final int UNSIGNED = 0;
  private static final int NEGATIVE = 1;
  private static final int BYTES = 2;
  private static final int TEXT = 3;
  private static final int ARRAY = 4;
  private static final int MAP = 5;
  private static final int TAG = 6;

  private static final int INDEFINITE = 31;
  private static final int BREAK = 0xff;

  private static final int FIRST_TYPED_ARRAY = 64;
  private static final int LAST_TYPED_ARRAY = 87;

  /** Redis's own tag, for an array of little-endian BF16 numbers. */
  private static final int BF16_ARRAY = 65536;

  // The bits of a typed array's tag. The lowest two give the size of an element.
  private static final int FLOAT = 16;
  private static final int SIGNED = 8;
  private static final int LITTLE_ENDIAN = 4;

  private final byte[] input;
  private final JsonBudget budget;
  private final JsonBuilder builder;
  private int at;

  private CborReader(byte[] input, JsonBudget budget) {
    this.input = input;
    this.budget = budget;
    this.builder = new JsonBuilder(input.length, budget);
  }

  /**
   * Reads one item.
   *
   * @throws InvalidJsonException if the input is invalid or exceeds a limit
   */
  public static JsonNode read(byte[] input, JsonBudget budget) {
    CborReader reader = new CborReader(input, budget);
    reader.item();
    reader.check(reader.at == input.length);
    return reader.builder.build();
  }

  private void item() {
    int head = (int) bits(1, false);
    switch (head >> 5) {
      case UNSIGNED -> add(JsonNumbers.of(unsigned(argument(head))));
      case NEGATIVE -> {
        BigInteger value = unsigned(argument(head)).not();
        add(JsonNumbers.isInRange(value) ? JsonNumbers.of(value) : finite(value.doubleValue()));
      }
      case TEXT -> builder.scalar(string(head));
      case ARRAY -> container(JsonKind.ARRAY, head);
      case MAP -> container(JsonKind.OBJECT, head);
      case TAG -> typedArray(argument(head));
      default ->
          add(
              switch (head) {
                case 0xf4 -> PackedNode.FALSE;
                case 0xf5 -> PackedNode.TRUE;
                case 0xf6 -> PackedNode.NULL;
                case 0xf9 -> floatingPoint(2, false);
                case 0xfa -> floatingPoint(4, false);
                case 0xfb -> floatingPoint(8, false);
                default -> throw invalid();
              });
    }
  }

  private void container(JsonKind kind, int head) {
    boolean indefinite = (head & INDEFINITE) == INDEFINITE;
    int count = indefinite ? 0 : length(head);
    budget.work(Meter.ELEMENT_STEPS);
    budget.memory(2);
    builder.begin(kind);
    for (int i = 0; indefinite ? !acceptBreak() : i < count; i++) {
      if (kind == JsonKind.OBJECT) {
        PackedNode name = string((int) bits(1, false));
        builder.name(name.bytes, name.payloadStart(), name.payloadLength());
      }
      item();
    }
    builder.end();
  }

  private void typedArray(long tag) {
    boolean isBf16 = tag == BF16_ARRAY;
    check(isBf16 || (tag >= FIRST_TYPED_ARRAY && tag <= LAST_TYPED_ARRAY));
    boolean isFloat = (tag & FLOAT) != 0;
    boolean littleEndian = (tag & LITTLE_ENDIAN) != 0;
    int width = isBf16 ? 2 : (isFloat ? 2 : 1) << (int) (tag & 3);
    int head = (int) bits(1, false);
    check(head >> 5 == BYTES && width <= Long.BYTES);
    int length = length(head);
    check(length % width == 0);
    builder.begin(JsonKind.ARRAY);
    for (int i = 0; i < length; i += width) {
      if (isBf16) {
        add(finite(Float.intBitsToFloat((int) bits(width, true) << Short.SIZE)));
      } else if (isFloat) {
        add(floatingPoint(width, littleEndian));
      } else if ((tag & SIGNED) != 0) {
        int unused = Long.SIZE - Byte.SIZE * width;
        add(JsonNumbers.of(BigInteger.valueOf(bits(width, littleEndian) << unused >> unused)));
      } else {
        add(JsonNumbers.of(unsigned(bits(width, littleEndian))));
      }
    }
    builder.end();
  }

  private PackedNode string(int head) {
    check(head >> 5 == TEXT);
    int length = length(head);
    long growth = 0;
    for (int i = at; i < at + length; i++) {
      growth += input[i] >= 0 && input[i] < ' ' ? 5 : 0;
    }
    if (length + growth > JsonLimits.MAX_TEXT_BYTES) {
      throw InvalidJsonException.tooLarge();
    }
    budget.work(Meter.ELEMENT_STEPS + growth);
    budget.memory(growth);
    at += length;
    return JsonStrings.of(input, at - length, at);
  }

  private PackedNode floatingPoint(int width, boolean littleEndian) {
    long bits = bits(width, littleEndian);
    return finite(
        switch (width) {
          case 2 -> (double) Float.float16ToFloat((short) bits);
          case 4 -> (double) Float.intBitsToFloat((int) bits);
          default -> Double.longBitsToDouble(bits);
        });
  }

  private PackedNode finite(double value) {
    check(Double.isFinite(value));
    return JsonNumbers.of(value);
  }

  private void add(PackedNode scalar) {
    budget.work(scalar.kind().isNumber() ? JsonNumbers.conversionSteps(scalar) : 1);
    budget.memory(scalar.size());
    builder.scalar(scalar);
  }

  private boolean acceptBreak() {
    boolean found = at < input.length && (input[at] & 0xff) == BREAK;
    at += found ? 1 : 0;
    return found;
  }

  /** Reads a length or a count, which cannot exceed the remaining bytes. */
  private int length(int head) {
    long length = argument(head);
    check(length >= 0 && length <= input.length - at);
    return (int) length;
  }

  private long argument(int head) {
    int info = head & 31;
    check(info < 28);
    return info < 24 ? info : bits(1 << (info - 24), false);
  }

  private long bits(int width, boolean littleEndian) {
    check(width <= input.length - at);
    long value = 0;
    for (int i = 0; i < width; i++) {
      value = value << Byte.SIZE | (input[at + (littleEndian ? width - 1 - i : i)] & 0xff);
    }
    at += width;
    return value;
  }

  private static BigInteger unsigned(long bits) {
    BigInteger low = BigInteger.valueOf(bits & Long.MAX_VALUE);
    return bits < 0 ? low.setBit(Long.SIZE - 1) : low;
  }

  private void check(boolean valid) {
    if (!valid) {
      throw invalid();
    }
  }

  private InvalidJsonException invalid() {
    return new InvalidJsonException("invalid CBOR before offset " + at);
  }
}
