package io.flotilla.statemachine.snapshot;

import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.keyspace.KeyspaceLoader;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** Restores a snapshot's keys into the keyspaces of their databases. */
final class KeyspaceLoaders implements ChunkReader.KeyConsumer {
  private final IntFunction<Keyspace> keyspaces;
  private final SipHash hash;
  private final @Nullable KeyspaceLoader[] loaders = new KeyspaceLoader[Databases.COUNT];

  KeyspaceLoaders(IntFunction<Keyspace> keyspaces) {
    this.keyspaces = keyspaces;
    this.hash = keyspaces.apply(Databases.FIRST).hash();
  }

  @Override
  public SipHash hash() {
    return hash;
  }

  @Override
  public void beginRun(int database, int keys) {
    loader(database).beginRun(keys);
  }

  @Override
  public void key(int database, byte[] key, Value value, long expiresAtMillis, long version) {
    loader(database).add(key, value, expiresAtMillis, version);
  }

  @Override
  public void end() {
    for (KeyspaceLoader loader : loaders) {
      if (loader != null) {
        loader.flush();
      }
    }
  }

  private KeyspaceLoader loader(int database) {
    KeyspaceLoader loader = loaders[database];
    if (loader == null) {
      loader = new KeyspaceLoader(keyspaces.apply(database));
      loaders[database] = loader;
    }
    return loader;
  }
}
