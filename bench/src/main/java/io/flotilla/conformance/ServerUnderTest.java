package io.flotilla.conformance;

/** The server that the suite runs against. */
interface ServerUnderTest extends AutoCloseable {
  /** Returns the endpoint that accepts writes. */
  Endpoint endpoint();

  /** Stops the server if it was started for this run. */
  @Override
  default void close() {}
}
