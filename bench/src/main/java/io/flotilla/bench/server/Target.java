package io.flotilla.bench.server;

import java.util.List;

/** A server or cluster under load. */
public interface Target extends AutoCloseable {
  /** Returns a short name for tables and files. */
  String name();

  /** Describes the target and how it was started, for the report. */
  String description();

  /**
   * Returns the port that clients connect to first. Unless {@link #clustered}, it serves all keys.
   */
  int port();

  /** Returns the number of servers that clients connect to, each with its own keys. */
  int leaders();

  /** Returns whether clients must route by slot. */
  default boolean clustered() {
    return leaders() > 1;
  }

  /** Returns the connection options for redis-benchmark. */
  default List<String> connectionOptions() {
    return List.of("-p", Integer.toString(port()));
  }

  /** Returns the server processes. */
  List<ProcessHandle> processes();

  @Override
  void close();
}
