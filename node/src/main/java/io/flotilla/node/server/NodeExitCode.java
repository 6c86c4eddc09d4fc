package io.flotilla.node.server;

/**
 * Exit codes of the node process, documented in docs/troubleshooting.md; the values come from
 * sysexits.h. A JVM that runs out of memory exits on its own with code 3.
 */
public enum NodeExitCode {
  /** Stopped on request. */
  STOPPED(0),
  /** The command line is invalid. */
  USAGE(64),
  /** The data cannot be trusted. Nothing was changed; the node must be replaced. */
  CORRUPT_STORAGE(65),
  /** A port cannot be bound. */
  PORT_UNAVAILABLE(69),
  /** The node halted itself and logged the reason; restart it. */
  HALTED(70),
  /** The data directory is locked, belongs to another node, or cannot be written. */
  DIRECTORY_UNUSABLE(73),
  /** The node has been replaced or removed; its id is permanently retired. */
  RETIRED(77),
  /** The configuration is invalid. */
  CONFIG(78);

  public final int code;

  NodeExitCode(int code) {
    this.code = code;
  }
}
