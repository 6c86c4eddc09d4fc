package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.PackedValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import org.jspecify.annotations.Nullable;

/**
 * A temporary handle on one key of a range, which hides whether the key is a {@link PackedRecord}
 * or an {@link UnpackedKey}. It is valid until another key of the range is stored or deleted.
 *
 * <p>Which of the two holds a key is not replicated state, and must not affect any result.
 */
final class KeyEntry {
  private static final byte[] NO_PAGE = {};

  final KeyRange range;
  final int position;
  private @Nullable UnpackedKey unpacked;
  private byte[] page = NO_PAGE;
  private int at;

  KeyEntry(KeyRange range, int position) {
    this.range = range;
    this.position = position;
    locate();
  }

  private void locate() {
    int address = range.address(position);
    if (address == RecordPages.NO_ADDRESS) {
      unpacked = range.unpacked(position);
    } else {
      unpacked = null;
      page = range.pages.page(address);
      at = RecordPages.offset(address);
    }
  }

  boolean isPacked() {
    return unpacked == null;
  }

  /** The key, which may be retained but not modified. */
  byte[] key() {
    return unpacked == null ? PackedRecord.key(page, at) : unpacked.key;
  }

  /** Returns a copy of a packed value, and otherwise the stored value. */
  Value value(SipHash hash) {
    return unpacked == null ? PackedRecord.value(page, at, hash) : unpacked.value();
  }

  DataType<?> type() {
    return unpacked == null ? PackedRecord.format(page, at).type() : unpacked.value().type();
  }

  /** Approximates {@link Value#bytesUpTo} without a copy. */
  long valueBytesUpTo(long limit) {
    return unpacked == null
        ? PackedRecord.valueLength(page, at)
        : unpacked.value().bytesUpTo(limit);
  }

  /** Null for a packed key. */
  @Nullable UnpackedKey unpacked() {
    return unpacked;
  }

  /** Whether storing this value would keep the stored object. */
  boolean holds(Value value) {
    return unpacked != null && unpacked.holds(value);
  }

  /** The version of the last modification, for WATCH. */
  long version() {
    return unpacked == null ? PackedRecord.version(page, at) : unpacked.version;
  }

  void version(long version) {
    if (unpacked == null) {
      PackedRecord.version(page, at, version);
    } else {
      unpacked.version = version;
    }
  }

  /** Access time and frequency, encoded by {@link AccessStats}. Not replicated state. */
  int accessBits() {
    return unpacked == null ? PackedRecord.accessBits(page, at) : unpacked.accessBits;
  }

  void accessBits(int bits) {
    if (unpacked == null) {
      PackedRecord.accessBits(page, at, bits);
    } else {
      unpacked.accessBits = bits;
    }
  }

  /** The size that was counted when the value was stored; see {@link KeyspaceBytes#words}. */
  int words() {
    return unpacked == null ? PackedRecord.words(page, at) : unpacked.words;
  }

  /** The same in bytes. */
  long bytes() {
    return (long) words() * KeyspaceBytes.WORD_BYTES;
  }

  /** See {@link KeyspaceBytes#savedBytes}. */
  int savedBytes() {
    return unpacked == null
        ? KeyspaceBytes.savedBytes(PackedRecord.format(page, at), words())
        : unpacked.savedBytes;
  }

  /** The {@link SizeClass} of the value when it was stored. */
  int sizeClass() {
    return unpacked == null ? PackedRecord.sizeClass(page, at) : unpacked.sizeClass;
  }

  /** The earliest expiration time of the key and its hash fields. */
  long dueMillis() {
    return range.dueMillis(position);
  }

  /** The expiration time of the key itself. A hash with field TTLs is never packed. */
  long keyExpiresAtMillis() {
    return unpacked == null ? dueMillis() : unpacked.expiresAtMillis;
  }

  /** Sets the key's expiration time. The caller must then update {@link #dueMillis}. */
  void keyExpiresAtMillis(long millis) {
    if (unpacked != null) {
      unpacked.expiresAtMillis = millis;
    }
  }

  /** The earliest expiration time of a hash field in its value. */
  long fieldExpiresAtMillis() {
    return unpacked != null && unpacked.value() instanceof HashValue hash
        ? hash.firstExpiresAtMillis()
        : Expirable.NEVER;
  }

  /**
   * Stores a value and its counted size, packed if it fits. The version and the access bits are
   * undefined until the caller sets them.
   *
   * @param upcomingBytes the length of the range's records that are known to follow
   */
  void store(byte[] key, Value value, int words, int upcomingBytes, PagePool pool) {
    PackedValue packed = PackedValue.of(value);
    if (packed != null && PackedRecord.fits(key, packed, words)) {
      int length = PackedRecord.lengthOf(key, packed);
      if (unpacked != null || page.length == 0 || length != PackedRecord.length(page, at)) {
        range.resizeRecord(position, length, upcomingBytes, pool);
        locate();
      }
      PackedRecord.write(page, at, key, packed, words);
    } else {
      int savedBytes = packed == null ? 0 : KeyspaceBytes.savedBytes(packed.format(), words);
      storeUnpacked(key, value, words, savedBytes, pool);
    }
  }

  /** Moves a packed key out of its page until its next change, so that readers share one value. */
  void unpack(SipHash hash, PagePool pool) {
    long version = version();
    int accessBits = accessBits();
    storeUnpacked(key(), value(hash), words(), savedBytes(), pool);
    version(version);
    accessBits(accessBits);
  }

  private void storeUnpacked(byte[] key, Value value, int words, int savedBytes, PagePool pool) {
    UnpackedKey stored = unpacked;
    if (stored == null) {
      stored = new UnpackedKey(key, value, dueMillis());
      range.setUnpacked(position, stored, pool);
      unpacked = stored;
    } else {
      stored.value(value, range.heap);
    }
    stored.words = words;
    stored.savedBytes = (short) savedBytes;
    stored.sizeClass = (short) SizeClass.of(value);
  }
}
