package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;

/**
 * A key with its value and version. The key's hash is stored in the {@link KeyRange}. Most keys
 * have no TTL, so only {@link Expiring} has a field for it.
 *
 * <p>A string that was never modified in place is stored as a bare {@code byte[]}, which saves 24
 * bytes for the most common value. The entry owns a short string: it is copied in, copied out, and
 * overwritten in place by another of the same length. A value that is set repeatedly therefore
 * stays where the garbage collector put it. With a new array for each write, every GC would copy
 * all values set since the previous one, about ten megabytes, and pause all commands meanwhile.
 */
sealed class KeyEntry {
  /** Maximum length of a short string. Copying it costs no more than the rest of a command. */
  private static final int MAX_SHORT_LENGTH = 256;

  /**
   * Overhead of the entry, its reference and hash in a range, and two array headers, assuming
   * compact object headers.
   */
  private static final int OVERHEAD_BYTES = 72;

  /** Heap allocation granularity. */
  private static final int WORD_BYTES = 8;

  final byte[] key;
  private Object stored;

  /** The log index of the last modification, for WATCH. */
  long version;

  /** Access time and frequency, encoded by {@link AccessStats}. Not replicated state. */
  int accessBits;

  /**
   * The size at the last measurement, cached because a value modified in place cannot report its
   * old size.
   */
  private int sizeInWords;

  KeyEntry(byte[] key, Value value, long version) {
    this.key = key;
    this.stored = own(bare(value));
    this.version = version;
  }

  /** Creates a replacement for the other entry, which must no longer be used. */
  private KeyEntry(KeyEntry other) {
    this.key = other.key;
    this.stored = other.stored;
    this.version = other.version;
    this.accessBits = other.accessBits;
    this.sizeInWords = other.sizeInWords;
  }

  /** The bytes accounted to this entry. */
  final long bytes() {
    return (long) sizeInWords * WORD_BYTES;
  }

  /** Recomputes the entry's size, capped at 16 GiB, and returns the growth. */
  final long recomputeSize() {
    long before = bytes();
    long valueBytes = stored instanceof byte[] bytes ? bytes.length : ((Value) stored).footprint();
    sizeInWords =
        (int)
            Math.min(
                Integer.MAX_VALUE,
                (OVERHEAD_BYTES + key.length + valueBytes + WORD_BYTES - 1) / WORD_BYTES);
    return bytes() - before;
  }

  /** Returns the stored value, or a copy if it is a short string. */
  final Value value() {
    return stored instanceof byte[] bytes
        ? StringValue.of(bytes.length <= MAX_SHORT_LENGTH ? bytes.clone() : bytes)
        : (Value) stored;
  }

  /**
   * Returns the value without copying. It is only valid until its next change and must not be
   * retained.
   */
  final Value peekValue() {
    return stored instanceof byte[] bytes ? StringValue.of(bytes) : (Value) stored;
  }

  final DataType<?> type() {
    return stored instanceof byte[] ? DataType.STRING : ((Value) stored).type();
  }

  /** Whether storing this value would keep the stored object. */
  @SuppressWarnings("ReferenceEquality") // an equal copy takes memory of its own
  final boolean holds(Value value) {
    return stored == bare(value);
  }

  final void value(Value value) {
    Object next = bare(value);
    if (next instanceof byte[] bytes
        && bytes.length <= MAX_SHORT_LENGTH
        && stored instanceof byte[] old
        && old.length == bytes.length) {
      System.arraycopy(bytes, 0, old, 0, bytes.length);
    } else {
      stored = own(next);
    }
  }

  /**
   * Returns the last byte of a string, or 0 for other types. Used to pull the value into the CPU
   * cache.
   */
  final int touch() {
    return stored instanceof byte[] bytes && bytes.length > 0 ? bytes[bytes.length - 1] : 0;
  }

  /** The expiration time of the key itself. */
  long keyExpiresAtMillis() {
    return Expirable.NEVER;
  }

  /** The earliest expiration time of a hash field in its value. */
  final long fieldExpiresAtMillis() {
    return stored instanceof HashValue hash ? hash.firstExpiresAtMillis() : Expirable.NEVER;
  }

  /** Returns a replacement entry that can hold an expiration time. */
  final Expiring expiring() {
    return new Expiring(this);
  }

  /**
   * Returns a replacement entry that can hold the key's expiration time in addition to those of its
   * fields.
   */
  final ExpiringFields expiringFields() {
    return new ExpiringFields(this);
  }

  /** Returns a replacement entry without an expiration time. */
  final KeyEntry persistent() {
    return new KeyEntry(this);
  }

  private static Object own(Object stored) {
    return stored instanceof byte[] bytes && bytes.length <= MAX_SHORT_LENGTH
        ? bytes.clone()
        : stored;
  }

  private static Object bare(Value value) {
    return value instanceof StringValue string && !string.isChangedInPlace()
        ? string.bytes()
        : value;
  }

  /** An entry with an expiration time. */
  static sealed class Expiring extends KeyEntry implements Expirable {
    private long expiresAtMillis;
    private int heapIndex = NOT_IN_HEAP;

    private Expiring(KeyEntry entry) {
      super(entry);
    }

    @Override
    long keyExpiresAtMillis() {
      return expiresAtMillis;
    }

    @Override
    public final long expiresAtMillis() {
      return expiresAtMillis;
    }

    @Override
    public final void expiresAtMillis(long millis) {
      expiresAtMillis = millis;
    }

    @Override
    public final int heapIndex() {
      return heapIndex;
    }

    @Override
    public final void heapIndex(int heapIndex) {
      this.heapIndex = heapIndex;
    }
  }

  /**
   * An entry for a hash whose fields have TTLs. It is scheduled for the earliest expiration time of
   * its fields and the key itself, which may have none.
   */
  static final class ExpiringFields extends Expiring {
    private long keyExpiresAtMillis = Expirable.NEVER;

    private ExpiringFields(KeyEntry entry) {
      super(entry);
    }

    @Override
    long keyExpiresAtMillis() {
      return keyExpiresAtMillis;
    }

    void keyExpiresAtMillis(long millis) {
      keyExpiresAtMillis = millis;
    }
  }
}
