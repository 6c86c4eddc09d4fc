package io.flotilla.cli.cert;

import java.io.IOException;
import java.security.cert.CertificateException;
import java.util.Set;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.openssl.CertificateTrustBlock;
import org.bouncycastle.openssl.X509TrustedCertificateBlock;

/** Reads the trust settings of a TRUSTED CERTIFICATE block. */
final class TrustedBlock {
  private TrustedBlock() {}

  /** As in OpenSSL, a list of trusted uses excludes all others. */
  static boolean allowsServers(byte[] der) throws CertificateException {
    try {
      CertificateTrustBlock trust = new X509TrustedCertificateBlock(der).getTrustBlock();
      return trust == null
          || (!includesServers(trust.getProhibitions())
              && (trust.getUses().isEmpty() || includesServers(trust.getUses())));
    } catch (IOException e) {
      throw new CertificateException(e);
    }
  }

  private static boolean includesServers(Set<?> uses) {
    return uses.contains(KeyPurposeId.id_kp_serverAuth.toOID())
        || uses.contains(KeyPurposeId.anyExtendedKeyUsage.toOID());
  }
}
