package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;

/**
 * Serializes keys in RDB format without the file header and footer. The output of several writers
 * can be concatenated into one file ({@link RdbFileWriter}), if each ends in database 0.
 *
 * <p>Output is flushed about every 64 KB, so a value of any size needs little extra memory.
 */
public final class RdbKeyWriter {
  private final RdbWriter writer;
  private final ByteSink sink = new ByteSink(2 * RdbWriter.SPILL_BYTES);
  private int selected;

  /** Creates a writer for the given output. */
  public RdbKeyWriter(RdbSink output) {
    this(output, ListpackDialect.PADDED_STREAMS);
  }

  /** Creates a writer with this dialect. */
  public RdbKeyWriter(RdbSink output, ListpackDialect dialect) {
    this.writer = new RdbWriter(sink, output);
    writer.dialect = dialect;
    writer.keepsStreamBlocks = true;
  }

  /** Sets whether hashes with TTLs have Valkey's form, which needs its file header. */
  public void forValkey(boolean on) {
    writer.forValkey = on;
  }

  /** Sets the database of the following keys, which is 0 at first. */
  public void select(int database) {
    if (database != selected) {
      selected = database;
      sink.u8(RdbFile.DATABASE);
      writer.length(database);
    }
  }

  /** Writes a key. The expiration time is in Unix milliseconds, or {@link Expirable#NEVER}. */
  public void key(byte[] key, Value value, long expiresAtMillis) {
    if (value instanceof StreamValue stream
        && !stream.hasRedis8State()
        && ConsumerTimes.needRedis72(stream)) {
      ConsumerTimes.write(stream, this::consumerTimes);
    }
    expiry(expiresAtMillis);
    writer.key(key, value);
  }

  /** Other servers skip an unknown aux field, so Redis 7.0 can still read the file. */
  private void consumerTimes(byte[] payload) {
    sink.u8(RdbFile.AUX);
    writer.string(Ascii.bytes(ConsumerTimes.AUX_NAME));
    writer.string(payload);
    writer.spill();
  }

  /** Writes a string key up to its content, which the caller must write to the output next. */
  public void beginString(byte[] key, int length, long expiresAtMillis) {
    expiry(expiresAtMillis);
    sink.u8(RdbType.STRING);
    writer.string(key);
    writer.length(length);
    writer.flush();
  }

  private void expiry(long expiresAtMillis) {
    if (expiresAtMillis != Expirable.NEVER) {
      sink.u8(RdbFile.EXPIRETIME_MILLIS);
      writer.littleEndian(expiresAtMillis, Long.BYTES);
    }
  }

  /** Flushes the buffered bytes. */
  public void flush() {
    writer.flush();
  }
}
