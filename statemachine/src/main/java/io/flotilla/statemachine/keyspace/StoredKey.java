package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.datatypes.Value;

/**
 * A key as it is stored, even if it has expired.
 *
 * @param value must not be modified, or kept beyond the next write
 * @param expiresAtMillis in Unix milliseconds, or {@link
 *     io.flotilla.statemachine.expiry.Expirable#NEVER}
 */
public record StoredKey(Value value, long expiresAtMillis) {}
