package io.flotilla.statemachine.snapshot;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.KeyspaceWalk;
import java.util.HexFormat;

/**
 * A 128-bit digest of a shard's state, which replicas compare. Equal states have equal digests.
 *
 * <p>Each key, and the header, is hashed in its snapshot encoding with two fixed hash keys, and the
 * hashes are summed, so the order in which a walk visits ranges does not matter. It detects
 * accidental divergence, not forgery, and is computed only on request. The fragmentation of a large
 * key does not matter either, because its hash covers all fragments. A key outside database 0 is
 * hashed after the number of its database.
 */
public final class Digest implements KeyspaceWalk.Visitor {
  private static final SipHash FIRST = new SipHash(0x466c6f74696c6c61L, 0x6669727374L);
  private static final SipHash SECOND = new SipHash(0x7365636f6e64L, 0x466c6f74696c6c61L);

  private final ByteSink sink = new ByteSink(256);
  private long first;
  private long second;
  private long keys;
  private int database;

  /** Adds the state other than keys, encoded as the snapshot header. */
  public void header(byte[] bytes) {
    sink.clear();
    sink.raw(bytes, 0, bytes.length);
    add();
  }

  @Override
  public void database(int number) {
    database = number;
  }

  private void beginKey(int keyDatabase) {
    if (keyDatabase != Databases.FIRST) {
      sink.u8(keyDatabase);
    }
  }

  @Override
  public void range(int slot, int size) {
    keys += size;
  }

  @Override
  public int key(byte[] key, Value value, long expiresAtMillis, long version) {
    sink.clear();
    beginKey(database);
    KeyCodec.encode(key, value, expiresAtMillis, version, sink);
    add();
    return sink.size();
  }

  @Override
  public KeyspaceWalk.LargeValue large(
      int slot, byte[] key, Value value, long expiresAtMillis, long version) {
    keys++;
    int keyDatabase = database;
    ChunkedKeyEncoder encoder = new ChunkedKeyEncoder(key, value, expiresAtMillis, version);
    SipHash.Stream firstOfKey = FIRST.stream();
    SipHash.Stream secondOfKey = SECOND.stream();
    return encoder.asLargeValue(() -> {
      sink.clear();
      if (encoder.isFirst()) {
        beginKey(keyDatabase);
      }
      encoder.next(sink);
      firstOfKey.update(sink.array(), 0, sink.size());
      secondOfKey.update(sink.array(), 0, sink.size());
      if (encoder.isDone()) {
        first += firstOfKey.finish();
        second += secondOfKey.finish();
      }
      return sink.size();
    });
  }

  /** The number of keys digested. */
  public long keys() {
    return keys;
  }

  /** The digest: 32 hexadecimal digits. */
  public String hex() {
    return HexFormat.of().toHexDigits(first) + HexFormat.of().toHexDigits(second);
  }

  private void add() {
    first += FIRST.hash(sink.array(), 0, sink.size());
    second += SECOND.hash(sink.array(), 0, sink.size());
  }
}
