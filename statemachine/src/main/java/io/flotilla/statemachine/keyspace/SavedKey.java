package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.datatypes.Value;

/**
 * A key as it was before an item changed it.
 *
 * @param accessBits see {@link AccessStats}
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record SavedKey(
    byte[] key, Value value, long expiresAtMillis, long version, int accessBits) {
  SavedKey withValue(Value other) {
    return new SavedKey(key, other, expiresAtMillis, version, accessBits);
  }
}
