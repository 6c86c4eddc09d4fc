package io.flotilla.node.config;

/**
 * Whether other nodes must prove knowledge of the cluster secret. A node that has the secret always
 * sends its own proof.
 */
public enum PeerAuthentication {
  /**
   * Required if a secret is configured, once no node can run a version without peer authentication.
   */
  AUTO,
  /** Proof is optional. */
  ACCEPTED,
  /** Proof is always required. */
  REQUIRED
}
