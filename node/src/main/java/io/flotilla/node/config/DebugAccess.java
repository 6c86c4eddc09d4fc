package io.flotilla.node.config;

/** Who may send DEBUG: Redis's enable-debug-command. */
public enum DebugAccess {
  NO,
  /** Clients of the node's own machine. */
  LOCAL,
  YES
}
