package io.flotilla.node.tls;

import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.X509ExtendedKeyManager;
import org.jspecify.annotations.Nullable;

/**
 * The key and certificate chain that a node presents, as a server and as a client.
 *
 * <p>The JDK's key managers need a key store, which accepts only a single, ordered chain. TLS also
 * allows extra certificates, such as cross-signed intermediates (RFC 8446, 4.4.2).
 */
final class NodeIdentity extends X509ExtendedKeyManager {
  private static final String ALIAS = "node";

  private final PrivateKey key;
  private final List<X509Certificate> chain;

  private NodeIdentity(PrivateKey key, List<X509Certificate> chain) {
    this.key = key;
    this.chain = chain;
  }

  /** Finds the certificate of the key among certificates in any order. */
  static NodeIdentity of(List<X509Certificate> certificates, String keyPem)
      throws GeneralSecurityException {
    for (X509Certificate candidate : certificates) {
      PrivateKey key = Pem.key(keyPem, candidate.getPublicKey());
      if (key != null) {
        return new NodeIdentity(key, ordered(candidate, certificates));
      }
    }
    throw new GeneralSecurityException(
        "the private key does not match the certificate; use the key that the certificate in"
            + " tls.certificate-file was issued for");
  }

  /** Returns the leaf, then each certificate's issuer, then the remaining certificates. */
  private static List<X509Certificate> ordered(X509Certificate leaf, List<X509Certificate> all) {
    List<X509Certificate> remaining = new ArrayList<>(all);
    List<X509Certificate> chain = new ArrayList<>();
    for (X509Certificate next = leaf; next != null; next = issuerOf(next, remaining)) {
      remaining.remove(next);
      chain.add(next);
    }
    chain.addAll(remaining);
    return List.copyOf(chain);
  }

  private static @Nullable X509Certificate issuerOf(
      X509Certificate certificate, List<X509Certificate> candidates) {
    return candidates.stream()
        .filter(c -> c.getSubjectX500Principal().equals(certificate.getIssuerX500Principal()))
        .findFirst()
        .orElse(null);
  }

  X509Certificate leaf() {
    return chain.getFirst();
  }

  List<X509Certificate> chain() {
    return chain;
  }

  private @Nullable String aliasFor(String... keyTypes) {
    return Arrays.asList(keyTypes).contains(leaf().getPublicKey().getAlgorithm()) ? ALIAS : null;
  }

  @Override
  public @Nullable String chooseEngineClientAlias(
      String[] keyTypes, Principal[] issuers, SSLEngine engine) {
    return aliasFor(keyTypes);
  }

  @Override
  public @Nullable String chooseEngineServerAlias(
      String keyType, Principal[] issuers, SSLEngine engine) {
    return aliasFor(keyType);
  }

  @Override
  public @Nullable String chooseClientAlias(String[] keyTypes, Principal[] issuers, Socket socket) {
    return aliasFor(keyTypes);
  }

  @Override
  public @Nullable String chooseServerAlias(String keyType, Principal[] issuers, Socket socket) {
    return aliasFor(keyType);
  }

  @Override
  public String @Nullable [] getClientAliases(String keyType, Principal[] issuers) {
    return getServerAliases(keyType, issuers);
  }

  @Override
  public String @Nullable [] getServerAliases(String keyType, Principal[] issuers) {
    return aliasFor(keyType) == null ? null : new String[] {ALIAS};
  }

  @Override
  public X509Certificate[] getCertificateChain(String alias) {
    return chain.toArray(X509Certificate[]::new);
  }

  @Override
  public PrivateKey getPrivateKey(String alias) {
    return key;
  }
}
