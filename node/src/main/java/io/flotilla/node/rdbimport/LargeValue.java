package io.flotilla.node.rdbimport;

import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.PackedPartWriter;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.rdb.UnindexedCollection;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/** A value from a file that is loaded in chunks. */
sealed interface LargeValue {
  /** The type, as {@code TYPE} names it. */
  String type();

  long elements();

  /** Returns the {@link ValueFingerprint}, which is only needed if the key exists. */
  byte[] fingerprint();

  /** Whether it is a hash whose fields have all expired by this time. */
  boolean allFieldsExpired(long nowMillis);

  /** Whether {@link #writeParts} builds the value that commands would under these limits. */
  boolean hasParts(EncodingLimits limits);

  void writeParts(Consumer<byte[]> parts);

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

    @Override
    public boolean hasParts(EncodingLimits limits) {
      return PackedPartWriter.supports(value);
    }

    @Override
    public void writeParts(Consumer<byte[]> parts) {
      PackedPartWriter.write(value, parts);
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
    public boolean hasParts(EncodingLimits limits) {
      return collection.longest() <= PackedPartWriter.MAX_RECORD_BYTES
          && IntStream.of(
                  limits.hashMaxListpackEntries(),
                  limits.setMaxIntsetEntries(),
                  limits.setMaxListpackEntries(),
                  limits.zsetMaxListpackEntries())
              .allMatch(compact -> collection.size() > compact);
    }

    @Override
    public void writeParts(Consumer<byte[]> parts) {
      collection.writeParts(parts);
    }

    @Override
    public boolean allFieldsExpired(long nowMillis) {
      return false;
    }
  }
}
