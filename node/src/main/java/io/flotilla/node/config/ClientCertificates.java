package io.flotilla.node.config;

/** Whether clients must present a certificate; equivalent to Redis's tls-auth-clients. */
public enum ClientCertificates {
  NO,
  /** A certificate is not required, but must be valid if presented. */
  OPTIONAL,
  YES
}
