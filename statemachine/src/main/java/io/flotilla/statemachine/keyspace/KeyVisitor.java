package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.datatypes.DataType;

/** Visits one live key. */
@FunctionalInterface
public interface KeyVisitor {
  /** Visits a key. Returns whether to continue. */
  boolean visit(byte[] key, DataType<?> type, long expiresAtMillis);
}
