package io.flotilla.node.config;

/** Whether a client must show a certificate: Redis's tls-auth-clients. */
public enum ClientCertificates {
  NO,
  /** One that is shown must be valid. */
  OPTIONAL,
  YES
}
