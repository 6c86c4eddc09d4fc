package io.flotilla.node.config;

/** The stages of migrating from plaintext to TLS. Nodes in adjacent modes can communicate. */
public enum TlsMode {
  /** Plaintext only. */
  OFF,
  /** Accepts both; outgoing connections use plaintext. */
  ACCEPTED,
  /** Accepts both; outgoing connections use TLS. */
  USED,
  /** TLS only. */
  REQUIRED
}
