package io.flotilla.conformance;

/** The server that the suite runs against. */
interface ServerUnderTest extends AutoCloseable {
  /** Returns the endpoint that accepts writes. */
  Endpoint endpoint();

  /** Counts the transactions and reads across shards so far; 0 if the server has no such count. */
  default long coordinatedRequests() {
    return 0;
  }

  /** Stops the server if it was started for this run. */
  @Override
  default void close() {}
}
