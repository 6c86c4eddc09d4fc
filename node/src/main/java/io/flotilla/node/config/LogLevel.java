package io.flotilla.node.config;

/** How much the node logs; the values of Redis's loglevel. */
public enum LogLevel {
  /** As {@link #VERBOSE}, plus the Raft library's election and log events. */
  DEBUG,
  /** Adds retries and connection errors. */
  VERBOSE,
  NOTICE,
  WARNING,
  NOTHING
}
