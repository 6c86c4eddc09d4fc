package io.flotilla.node.config;

/** The part of a client's certificate that names its user, as in Redis's tls-auth-clients-user. */
public enum CertificateUser {
  OFF,
  /** The subject's common name. */
  CN
}
