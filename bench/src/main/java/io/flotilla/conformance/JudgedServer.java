package io.flotilla.conformance;

/** What the suite runs against. */
interface JudgedServer extends AutoCloseable {
  /** Where it takes writes. */
  Endpoint leader();

  /** Stops it, if it was started for this. */
  @Override
  default void close() {}
}
