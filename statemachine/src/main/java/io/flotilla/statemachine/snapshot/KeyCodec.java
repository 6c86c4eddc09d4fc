package io.flotilla.statemachine.snapshot;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.Databases;

/**
 * Encodes a key with its expiration time, version and value: {@code key expiresAt+1:varint
 * version:signed value}.
 */
final class KeyCodec {
  private KeyCodec() {}

  static void encode(byte[] key, Value value, long expiresAtMillis, long version, ByteSink sink) {
    sink.block(key).varint(expiresAtMillis - Expirable.NEVER).signed(version);
    ValueCodec.encode(value, sink);
  }

  /** Encodes everything that precedes the value's elements. */
  static byte[] header(byte[] key, Value value, long expiresAtMillis, long version) {
    ByteSink sink = new ByteSink(key.length + 32);
    sink.block(key).varint(expiresAtMillis - Expirable.NEVER).signed(version);
    ValueCodec.header(value, sink);
    return sink.toByteArray();
  }

  static void decode(ChunkReader.KeyConsumer to, int database, ByteSource source) {
    byte[] key = source.block();
    long expiresAt = source.varint() + Expirable.NEVER;
    long version = source.signed();
    to.key(database, key, ValueCodec.decode(source, to.hash()), expiresAt, version);
  }

  /** Like {@link #decode}, but lets the consumer read a string in parts. */
  static void decodeLarge(
      ChunkReader.KeyConsumer to, int database, ByteSource source, PartialValue partial) {
    byte[] key = source.block();
    long expiresAt = source.varint() + Expirable.NEVER;
    long version = source.signed();
    int tag = source.u8();
    if (!ValueCodec.isString(tag)) {
      to.largeKey(database, key, partial.decode(tag, source, to.hash()), expiresAt, version);
      return;
    }
    int length = source.count(1);
    if (!to.readString(database, key, expiresAt, length, source)) {
      to.growing(length);
      to.largeKey(database, key, ValueCodec.string(tag, length, source), expiresAt, version);
    }
  }

  /** Reads the number of a database. */
  static int database(ByteSource source) {
    long number = source.varint();
    if (number < 0 || number >= Databases.COUNT) {
      throw new ByteSource.CorruptException("invalid database " + number);
    }
    return (int) number;
  }
}
