package io.flotilla.node.config;

/** Which clients may run DEBUG; equivalent to Redis's enable-debug-command. */
public enum DebugAccess {
  NO,
  /** Only clients on the node's own host. */
  LOCAL,
  YES
}
