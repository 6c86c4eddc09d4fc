package io.flotilla.statemachine.snapshot;

import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.DatabasesWalk;
import io.flotilla.statemachine.keyspace.KeyspaceWalk;

/** Walk visitor that passes keys to the reader of a snapshot, without encoding them. */
public final class KeyForwarder implements KeyspaceWalk.Visitor {
  private final ChunkReader.KeyConsumer consumer;
  private int database;

  /** A large value that has already been passed on. */
  private static final class Forwarded implements KeyspaceWalk.LargeValue {
    @Override
    public int next() {
      return 0;
    }

    @Override
    public boolean isDone() {
      return true;
    }

    @Override
    public long unsharedBytes() {
      return 0;
    }

    @Override
    public void close() {}
  }

  private KeyForwarder(ChunkReader.KeyConsumer consumer) {
    this.consumer = consumer;
  }

  /** Passes on all keys of these slots. */
  public static void walk(Databases databases, SlotSet slots, ChunkReader.KeyConsumer consumer) {
    DatabasesWalk walk = databases.beginWalk(slots, new KeyForwarder(consumer));
    boolean hasMore = true;
    while (hasMore) {
      hasMore = walk.step(Integer.MAX_VALUE);
    }
  }

  @Override
  public void database(int number) {
    database = number;
  }

  @Override
  public void range(int slot, int keys) {}

  @Override
  public int key(byte[] key, Value value, long expiresAtMillis, long version) {
    consumer.key(database, key, value, expiresAtMillis, version);
    return 0;
  }

  @Override
  public KeyspaceWalk.LargeValue large(
      int slot, byte[] key, Value value, long expiresAtMillis, long version) {
    consumer.key(database, key, value, expiresAtMillis, version);
    return new Forwarded();
  }
}
