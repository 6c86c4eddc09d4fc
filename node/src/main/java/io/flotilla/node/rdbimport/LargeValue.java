package io.flotilla.node.rdbimport;

import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.rdb.UnindexedCollection;

/** A value from a file that is loaded in chunks. */
sealed interface LargeValue {
  /** The type, as {@code TYPE} names it. */
  String type();

  long elements();

  /** Returns the {@link ValueFingerprint}, which is only needed if the key exists. */
  byte[] fingerprint();

  /** Whether it is a hash whose fields have all expired by this time. */
  boolean allFieldsExpired(long nowMillis);

  /** A value that the reader has built. */
  record Built(Value value) implements LargeValue {
    @Override
    public String type() {
      return value.type().toString();
    }

    @Override
    public long elements() {
      return value.weight();
    }

    @Override
    public byte[] fingerprint() {
      return ValueFingerprint.of(value);
    }

    @Override
    public boolean allFieldsExpired(long nowMillis) {
      if (!(value instanceof HashValue hash)) {
        return false;
      }
      boolean[] anyLive = {false};
      hash.forEach((field, content) -> {
        long until = hash.expiresAtMillis(field);
        anyLive[0] |= until < 0 || until > nowMillis;
      });
      return !anyLive[0];
    }
  }

  /** A collection whose members the reader has only listed. */
  record Listed(UnindexedCollection collection) implements LargeValue {
    @Override
    public String type() {
      return collection.type().toString();
    }

    @Override
    public long elements() {
      return collection.size();
    }

    @Override
    public byte[] fingerprint() {
      return ValueFingerprint.of(collection.index());
    }

    @Override
    public boolean allFieldsExpired(long nowMillis) {
      return false;
    }
  }
}
