package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;

/**
 * An RDB file around keys that a {@link RdbKeyWriter} has written, here or elsewhere.
 *
 * <pre>
 *   "REDIS" version · about* · library* · database 0 · sizes · keys · about* · 255 crc64
 * </pre>
 *
 * <p>What is said {@link #about} the file under a name that a reader does not know, it skips: Redis
 * does, of any version, and so do its tools. The version stands before the keys and depends on
 * them: Redis refuses one above its own, so a file has the lowest whose readers know all that is in
 * it. Methods are called in the order of the picture. Source: Redis.
 */
public final class RdbFileWriter {
  /** Read by Redis 7.0 and all after it, and by Valkey. */
  public static final int VERSION = 10;

  /** Where fields of hashes have deadlines: read by Redis 7.4 and all after it. */
  public static final int VERSION_WITH_FIELD_DEADLINES = 12;

  private final RdbOutlet outlet;
  private final ByteSink sink = new ByteSink(256);
  private final RdbWriter writer = new RdbWriter(sink);
  private long crc;
  private long bytes;

  /** A file on its way to this outlet. */
  public RdbFileWriter(RdbOutlet outlet) {
    this.outlet = outlet;
  }

  /** Begins the file. */
  public void begin(int version) {
    byte[] magic = Ascii.bytes(String.format(java.util.Locale.ROOT, "REDIS%04d", version));
    sink.raw(magic, 0, magic.length);
    send();
  }

  /** Says something about the file. */
  public void about(String name, byte[] value) {
    sink.u8(RdbFile.AUX);
    writer.string(Ascii.bytes(name));
    writer.string(value);
    send();
  }

  /** Writes the text of a library of functions. */
  public void library(byte[] text) {
    sink.u8(RdbFile.FUNCTION);
    writer.string(text);
    send();
  }

  /** Says how many keys will come, and how many of them have a deadline. */
  public void sizes(long keys, long deadlines) {
    sink.u8(RdbFile.DATABASE);
    writer.length(0);
    sink.u8(RdbFile.SIZES);
    writer.length(keys);
    writer.length(deadlines);
    send();
  }

  /** Passes on what a {@link RdbKeyWriter} has written. */
  public void keys(byte[] written, int from, int length) {
    crc = Crc64.update(crc, written, from, length);
    bytes += length;
    outlet.write(written, from, length);
  }

  /** Ends the file: without this it is none. */
  public void end() {
    sink.u8(RdbFile.END);
    crc = Crc64.update(crc, sink.array(), 0, sink.size());
    writer.littleEndian(crc, Long.BYTES);
    bytes += sink.size();
    outlet.write(sink.array(), 0, sink.size());
    sink.clear();
  }

  /** How many bytes the file has so far. */
  public long bytes() {
    return bytes;
  }

  private void send() {
    keys(sink.array(), 0, sink.size());
    sink.clear();
  }
}
