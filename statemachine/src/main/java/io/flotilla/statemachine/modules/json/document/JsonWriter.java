package io.flotilla.statemachine.modules.json.document;

import io.flotilla.statemachine.bytes.Ascii;
import java.util.function.Consumer;

/**
 * Writes JSON text, or only measures it. A caller measures first, reserves the length, and then
 * repeats the same calls on a writer that has an output.
 */
public final class JsonWriter {
  /** The strings that {@code JSON.GET} puts before a line, after a line and after a colon. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Format(byte[] indent, byte[] newline, byte[] space) {
    /** No whitespace. */
    public static final Format COMPACT = new Format(new byte[0], new byte[0], new byte[0]);

    /** Whether all three strings are empty. */
    public boolean isCompact() {
      return indent.length == 0 && newline.length == 0 && space.length == 0;
    }
  }

  private static final byte[] NULL = Ascii.bytes("null");
  private static final byte[] TRUE = Ascii.bytes("true");
  private static final byte[] FALSE = Ascii.bytes("false");
  private static final int STREAM_BUFFER_BYTES = 16 << 10;

  private final Format format;
  private final boolean measures;
  private final byte[] buffer;
  private final PackedStream.Output overflow;
  private int size;
  private long measured;
  private int depth;
  private boolean isFirst = true;
  private boolean hasName;

  private JsonWriter(Format format, boolean measures, int capacity, PackedStream.Output overflow) {
    this.format = format;
    this.measures = measures;
    this.buffer = new byte[capacity];
    this.overflow = overflow;
  }

  /** The length of this content. It visits the members of values unless the format is compact. */
  public static long measure(Format format, Consumer<JsonWriter> content) {
    JsonWriter writer = new JsonWriter(format, true, 0, JsonWriter::exceedsMeasure);
    content.accept(writer);
    return writer.measured;
  }

  /** The text of content that has this measured length. */
  public static byte[] text(Format format, int length, Consumer<JsonWriter> content) {
    JsonWriter writer = new JsonWriter(format, false, length, JsonWriter::exceedsMeasure);
    content.accept(writer);
    return writer.buffer;
  }

  /** The compact text of a value. */
  public static byte[] text(JsonNode node) {
    return text(Format.COMPACT, (int) node.textLength(), writer -> writer.value(node));
  }

  /** Passes the compact text of a value to the output in parts. */
  public static void stream(JsonNode node, PackedStream.Output out) {
    int capacity = (int) Math.min(node.textLength(), STREAM_BUFFER_BYTES);
    JsonWriter writer = new JsonWriter(Format.COMPACT, false, capacity, out);
    writer.value(node);
    writer.drain();
  }

  /** Begins an array or an object. */
  public void begin(JsonKind kind) {
    separate();
    put(kind == JsonKind.ARRAY ? '[' : '{');
    depth++;
    isFirst = true;
  }

  /** Ends an array or an object. */
  public void end(JsonKind kind) {
    depth--;
    if (!isFirst) {
      newLine();
    }
    put(kind == JsonKind.ARRAY ? ']' : '}');
    isFirst = false;
  }

  /** Writes the name of the next member. */
  public void name(PackedNode name) {
    value(name);
    put(':');
    put(format.space());
    hasName = true;
  }

  /** Writes a value. */
  public void value(JsonNode node) {
    JsonKind kind = node.kind();
    if (format.isCompact() || !kind.isContainer()) {
      if (measures) {
        separate();
        measured += node.textLength();
        return;
      }
      if (node instanceof PackedNode packed) {
        separate();
        compact(packed.bytes, packed.offset);
        return;
      }
    }
    begin(kind);
    for (MemberCursor cursor = node.members(0); cursor.next(); ) {
      if (kind == JsonKind.OBJECT) {
        name(cursor.name());
      }
      value(cursor.value());
    }
    end(kind);
  }

  /** Writes a packed value without allocating, and returns the offset after it. */
  private int compact(byte[] bytes, int at) {
    JsonKind kind = Packing.kind(bytes[at]);
    int start = Packing.payloadStart(bytes, at);
    int end = start + Packing.payloadLength(bytes, at);
    switch (kind) {
      case NULL -> put(NULL);
      case TRUE -> put(TRUE);
      case FALSE -> put(FALSE);
      case STRING -> {
        put('"');
        put(bytes, start, end - start);
        put('"');
      }
      case ARRAY, OBJECT -> {
        put(kind == JsonKind.ARRAY ? '[' : '{');
        for (int i = 1, next = Packing.membersStart(bytes, at); next < end; i++) {
          next = compact(bytes, next);
          if (next < end) {
            put(kind == JsonKind.OBJECT && i % 2 == 1 ? ':' : ',');
          }
        }
        put(kind == JsonKind.ARRAY ? ']' : '}');
      }
      default -> put(bytes, start, end - start);
    }
    return end;
  }

  private void separate() {
    if (depth > 0 && !hasName) {
      if (!isFirst) {
        put(',');
      }
      newLine();
    }
    hasName = false;
    isFirst = false;
  }

  private void newLine() {
    put(format.newline());
    if (measures) {
      measured += (long) depth * format.indent().length;
    } else if (format.indent().length > 0) {
      for (int i = 0; i < depth; i++) {
        put(format.indent());
      }
    }
  }

  private void put(char character) {
    if (measures) {
      measured++;
      return;
    }
    if (size == buffer.length) {
      drain();
    }
    buffer[size++] = (byte) character;
  }

  private void put(byte[] bytes) {
    put(bytes, 0, bytes.length);
  }

  private void put(byte[] bytes, int from, int length) {
    if (measures) {
      measured += length;
    } else if (length > buffer.length - size) {
      drain();
      overflow.write(bytes, from, length);
    } else {
      System.arraycopy(bytes, from, buffer, size, length);
      size += length;
    }
  }

  private void drain() {
    overflow.write(buffer, 0, size);
    size = 0;
  }

  private static void exceedsMeasure(byte[] bytes, int from, int length) {
    throw new IllegalStateException("JSON text is longer than it was measured");
  }
}
