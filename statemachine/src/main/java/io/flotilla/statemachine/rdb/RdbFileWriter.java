package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;

/**
 * Writes an RDB file around keys that a {@link RdbKeyWriter} serialized on this or another node.
 *
 * <pre>
 *   "REDIS" version · aux* · library* · database 0 · sizes · (keys | database)* · aux* · 255 crc64
 * </pre>
 *
 * <p>Every Redis version and its tools skip {@link #aux} fields with unknown names. The version
 * precedes the keys but depends on them: Redis rejects versions above its own, so a file uses the
 * lowest version that supports its contents. Call the methods in the order shown above. Source:
 * Redis.
 */
public final class RdbFileWriter {
  private final RdbSink output;
  private final ByteSink sink = new ByteSink(256);
  private final RdbWriter writer = new RdbWriter(sink);
  private long crc;
  private long bytes;

  /** Creates a writer for the given output. */
  public RdbFileWriter(RdbSink output) {
    this.output = output;
  }

  /** Writes the file header. */
  public void begin(int version) {
    begin(String.format(java.util.Locale.ROOT, "REDIS%04d", version));
  }

  /** Writes the file header of Valkey 9. */
  public void beginForValkey() {
    begin("VALKEY0" + RdbType.FIRST_VALKEY_VERSION);
  }

  private void begin(String header) {
    byte[] magic = Ascii.bytes(header);
    sink.raw(magic, 0, magic.length);
    send();
  }

  /** Writes an aux field. */
  public void aux(String name, byte[] value) {
    sink.u8(RdbFile.AUX);
    writer.string(Ascii.bytes(name));
    writer.string(value);
    send();
  }

  /** Writes the source of a function library. */
  public void library(byte[] text) {
    sink.u8(RdbFile.FUNCTION);
    writer.string(text);
    send();
  }

  /** Writes the number of keys that follow, and how many of them have a TTL. */
  public void sizes(long keys, long expires) {
    sink.u8(RdbFile.DATABASE);
    writer.length(0);
    sink.u8(RdbFile.SIZES);
    writer.length(keys);
    writer.length(expires);
    send();
  }

  /** Appends the output of a {@link RdbKeyWriter}. */
  public void keys(byte[] written, int from, int length) {
    crc = Crc64.update(crc, written, from, length);
    bytes += length;
    output.write(written, from, length);
  }

  /** Writes the end marker and checksum. The file is invalid without them. */
  public void end() {
    sink.u8(RdbFile.END);
    crc = Crc64.update(crc, sink.array(), 0, sink.size());
    writer.littleEndian(crc, Long.BYTES);
    bytes += sink.size();
    output.write(sink.array(), 0, sink.size());
    sink.clear();
  }

  /** The number of bytes written so far. */
  public long bytes() {
    return bytes;
  }

  private void send() {
    keys(sink.array(), 0, sink.size());
    sink.clear();
  }
}
