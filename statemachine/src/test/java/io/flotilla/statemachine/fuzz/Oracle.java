package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.ServerVersion;
import java.util.List;

/** The reference implementation. Commands are pipelined and replies arrive in order. */
interface Oracle extends AutoCloseable {
  /** The product and version whose replies the oracle gives. */
  ServerVersion version();

  /** Clears all state and applies this configuration. */
  void reset(CaseConfig config);

  /** Buffers a command without waiting for its reply. */
  void send(byte[][] argv);

  /** Sends the buffered commands. */
  void flush();

  /** Reads the next reply. */
  Reply receive();

  /** Returns the keyspace notifications since the last call. */
  List<String> events();

  /** Whether single-key PFCOUNT caches the cardinality in the value. */
  boolean cachesCardinality();

  /** The oracle's time in Unix milliseconds. */
  long nowMillis();

  /** Advances time. */
  void advanceTime(long millis);

  /** Whether the oracle still responds. */
  boolean isAlive();

  @Override
  void close();
}
