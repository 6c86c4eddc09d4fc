package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.datatypes.Value;

/** Visits one live key. */
@FunctionalInterface
public interface KeyVisitor {
  /** Visits a key. The value must not be modified or retained. Returns whether to continue. */
  boolean visit(byte[] key, Value value, long expiresAtMillis);
}
