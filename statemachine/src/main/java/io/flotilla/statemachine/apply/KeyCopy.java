package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.snapshot.TransferCodec;
import io.flotilla.statemachine.transactions.Operation;
import org.jspecify.annotations.Nullable;

/**
 * A private copy of a key, from which a coordinator predicts replies. It may be stale.
 *
 * @param value null if the key is absent
 */
public record KeyCopy(@Nullable Value value, long expiresAtMillis) {
  /** A larger value is copied only if it can share its content with the original. */
  public static final int MAX_UNSHARED_BYTES = 16 << 10;

  private static final KeyCopy ABSENT = new KeyCopy(null, Expirable.NEVER);

  /** Copies a key for use on another thread; returns null if that would be expensive. */
  static @Nullable KeyCopy of(Databases databases, DatabaseKey key) {
    Keyspace keyspace = databases.at(key.database());
    Value value = keyspace.inspect(key.key());
    if (value == null) {
      return ABSENT;
    }
    boolean isExpensive =
        value instanceof ModuleValue
            || (value instanceof StringValue string
                && string.isChangedInPlace()
                && string.length() > MAX_UNSHARED_BYTES);
    return isExpensive ? null : new KeyCopy(value.copy(), keyspace.expiresAtMillis(key.key()));
  }

  static Reply peek(Databases databases, Operation.Peek peek) {
    Keyspace keyspace = databases.at(peek.key().database());
    Value value = keyspace.inspect(peek.key().key());
    if (value == null) {
      return Reply.NIL;
    }
    return value.footprint() > peek.maxBytes()
        ? Reply.ONE
        : Reply.bulk(TransferCodec.encode(value, keyspace.expiresAtMillis(peek.key().key())));
  }

  /** Decodes the reply to an {@link Operation.Peek}; returns null if the value was too large. */
  static @Nullable KeyCopy decode(Reply peeked, SipHash hash) {
    if (peeked instanceof Reply.Bulk payload) {
      TransferCodec.Decoded decoded = TransferCodec.decode(payload.bytes(), hash);
      return new KeyCopy(decoded.value(), decoded.expiresAtMillis());
    }
    return peeked instanceof Reply.Nil ? ABSENT : null;
  }
}
