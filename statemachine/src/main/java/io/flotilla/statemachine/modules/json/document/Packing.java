package io.flotilla.statemachine.modules.json.document;

/**
 * The packed encoding of a value, in memory and in snapshots. Each value has exactly one.
 *
 * <pre>
 *   value     := tag:u8 [length:varint] payload
 *   tag       := kind &lt;&lt; 4 | min(length, 15)       the varint follows if length ≥ 15
 *   payload   := nothing                            null, false, true
 *              | text                               a number, or a string without its quotes
 *              | count:varint textLength:varint member*
 *   member    := [name:string] value                only objects have names
 * </pre>
 *
 * <p>Scalars hold their canonical JSON text. Reading a document therefore formats nothing, and the
 * length of any reply is known before it is built.
 */
final class Packing {
  /** A container of a larger packed size is a {@link LargeNode}. */
  static final int MAX_PACKED_BYTES = 4096;

  /** The low bits of a tag that is followed by the length. */
  static final int LONG_FORM = 15;

  private static final JsonKind[] KINDS = JsonKind.values();

  private Packing() {}

  static boolean isTag(int tag) {
    return tag >> 4 < KINDS.length;
  }

  static JsonKind kind(int tag) {
    return KINDS[(tag & 0xff) >> 4];
  }

  static int payloadStart(byte[] bytes, int at) {
    return (bytes[at] & LONG_FORM) < LONG_FORM ? at + 1 : skipVarint(bytes, at + 1);
  }

  static int payloadLength(byte[] bytes, int at) {
    int length = bytes[at] & LONG_FORM;
    return length < LONG_FORM ? length : varint(bytes, at + 1);
  }

  static int end(byte[] bytes, int at) {
    return payloadStart(bytes, at) + payloadLength(bytes, at);
  }

  /** The offset of a container's first member. */
  static int membersStart(byte[] bytes, int at) {
    return skipVarint(bytes, skipVarint(bytes, payloadStart(bytes, at)));
  }

  static int textLength(byte[] bytes, int at) {
    JsonKind kind = kind(bytes[at]);
    return kind.isContainer()
        ? varint(bytes, skipVarint(bytes, payloadStart(bytes, at)))
        : scalarTextLength(kind, payloadLength(bytes, at));
  }

  static int scalarTextLength(JsonKind kind, int payloadLength) {
    return switch (kind) {
      case NULL, TRUE -> 4;
      case FALSE -> 5;
      case STRING -> payloadLength + 2;
      default -> payloadLength;
    };
  }

  /** The text length of a container, given that of its members with one comma after each. */
  static long containerTextLength(long membersTextLength) {
    return Math.max(2, membersTextLength + 1);
  }

  /** The size of a value with a payload of this length. */
  static long size(long payloadLength) {
    return 1 + (payloadLength < LONG_FORM ? 0 : varintSize(payloadLength)) + payloadLength;
  }

  static long containerSize(int count, long textLength, long membersSize) {
    return size(varintSize(count) + varintSize(textLength) + membersSize);
  }

  /** Writes a tag and a length, and returns the offset after them. */
  static int putHeader(byte[] out, int at, JsonKind kind, long payloadLength) {
    @SuppressWarnings("EnumOrdinal") // the golden snapshot fixes the order
    int code = kind.ordinal();
    out[at] = (byte) (code << 4 | (int) Math.min(payloadLength, LONG_FORM));
    return payloadLength < LONG_FORM ? at + 1 : putVarint(out, at + 1, payloadLength);
  }

  /** Writes everything before a container's members, and returns the offset after it. */
  static int putContainerHeader(
      byte[] out, int at, JsonKind kind, int count, long textLength, long membersSize) {
    int payload =
        putHeader(out, at, kind, varintSize(count) + varintSize(textLength) + membersSize);
    return putVarint(out, putVarint(out, payload, count), textLength);
  }

  static int varint(byte[] bytes, int from) {
    int value = 0;
    for (int at = from, shift = 0; ; at++, shift += 7) {
      value |= (bytes[at] & 0x7f) << shift;
      if (bytes[at] >= 0) {
        return value;
      }
    }
  }

  private static int skipVarint(byte[] bytes, int from) {
    int at = from;
    while (bytes[at] < 0) {
      at++;
    }
    return at + 1;
  }

  private static int putVarint(byte[] out, int from, long value) {
    int at = from;
    long rest = value;
    for (; rest > 0x7f; rest >>>= 7) {
      out[at++] = (byte) (rest | 0x80);
    }
    out[at] = (byte) rest;
    return at + 1;
  }

  private static int varintSize(long value) {
    return (Long.SIZE - Long.numberOfLeadingZeros(value | 1) + 6) / 7;
  }
}
