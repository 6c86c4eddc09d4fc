package io.flotilla.node.config;

/** How far a node has come from plain TCP to TLS. Nodes whose modes are neighbours can speak. */
public enum TlsMode {
  /** Plain only. */
  OFF,
  /** Takes both; its own connections are plain. */
  ACCEPTED,
  /** Takes both; its own connections are encrypted. */
  USED,
  /** TLS only. */
  REQUIRED
}
