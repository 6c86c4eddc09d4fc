package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import java.util.List;

/** Builds payloads that Flotilla does not write. Each character of a string stands for a byte. */
public final class RawPayloads {
  private RawPayloads() {}

  /** Appends the version and the checksum to a type and value. */
  public static byte[] of(String value, int version) {
    ByteSink sink = new ByteSink(64);
    sink.raw(Ascii.bytes(value), 0, value.length());
    RdbWriter writer = new RdbWriter(sink);
    writer.littleEndian(version, 2);
    writer.littleEndian(Crc64.update(0, sink.array(), 0, sink.size()), Long.BYTES);
    return sink.toByteArray();
  }

  /** A listpack as Redis 8.8 writes it, after its length. */
  public static String listpack(String... elements) {
    ListpackBuilder pack = new ListpackBuilder();
    pack.pads = false;
    List.of(elements).forEach(element -> pack.add(Ascii.bytes(element)));
    ByteSink sink = new ByteSink(64);
    pack.drainTo(new RdbWriter(sink));
    return Ascii.text(sink.toByteArray());
  }
}
