package io.flotilla.node.config;

/**
 * Whether other nodes must prove that they know the cluster's secret. A node that has it always
 * offers its own proof.
 */
public enum PeerAuthentication {
  /** They must, where there is a secret, once no node can run a program that knows of none. */
  AUTO,
  /** They need not. */
  ACCEPTED,
  /** They must. */
  REQUIRED
}
