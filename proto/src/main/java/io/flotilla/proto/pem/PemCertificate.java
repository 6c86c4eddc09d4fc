package io.flotilla.proto.pem;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Base64;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.openssl.CertificateTrustBlock;
import org.bouncycastle.openssl.X509TrustedCertificateBlock;

/**
 * A certificate in a PEM file (RFC 7468).
 *
 * @param uses the uses that its block's trust settings allow; all if it has none
 */
public record PemCertificate(X509Certificate certificate, Set<Use> uses) {
  /** The second group is absent if the block is incomplete. */
  private static final Pattern BLOCK =
      Pattern.compile("-----BEGIN ((?:TRUSTED |X509 )?CERTIFICATE|PKCS7)-----(?:([^-]*)-----END)?");

  /** A purpose for which a CA can be trusted. */
  public enum Use {
    SERVER_AUTH,
    CLIENT_AUTH
  }

  /** Returns the certificates in the text, in order. Ignores other blocks and text. */
  public static List<PemCertificate> parseAll(String text) throws CertificateException {
    CertificateFactory factory = CertificateFactory.getInstance("X.509");
    List<PemCertificate> all = new ArrayList<>();
    for (Matcher block = BLOCK.matcher(text); block.find(); ) {
      String name = "certificate " + (all.size() + 1) + " of the file";
      if (block.group(2) == null) {
        throw new CertificateException(name + " has no END line; copy the file again");
      }
      try {
        String label = block.group(1);
        byte[] der = Base64.getMimeDecoder().decode(block.group(2));
        var in = new ByteArrayInputStream(der);
        var certificates =
            label.equals("PKCS7")
                ? factory.generateCertificates(in)
                : List.of(factory.generateCertificate(in));
        Set<Use> uses = label.startsWith("TRUSTED") ? Trust.uses(der) : EnumSet.allOf(Use.class);
        certificates.forEach(each -> all.add(new PemCertificate((X509Certificate) each, uses)));
      } catch (CertificateException
          | IOException
          | IllegalArgumentException
          | IllegalStateException e) {
        throw new CertificateException(
            name + " is damaged or of an unsupported kind; check it with `openssl x509 -text`", e);
      }
    }
    return all;
  }

  /** A separate class, so that ordinary blocks do not incur Bouncy Castle's startup time. */
  private static final class Trust {
    static Set<Use> uses(byte[] der) throws IOException {
      CertificateTrustBlock trust = new X509TrustedCertificateBlock(der).getTrustBlock();
      Set<Use> uses = EnumSet.allOf(Use.class);
      if (trust != null) {
        uses.removeIf(use -> includes(trust.getProhibitions(), use));
        // As in OpenSSL, a list of trusted uses excludes all others.
        uses.removeIf(use -> !trust.getUses().isEmpty() && !includes(trust.getUses(), use));
      }
      return uses;
    }

    private static boolean includes(Set<?> identifiers, Use use) {
      KeyPurposeId purpose =
          use == Use.SERVER_AUTH ? KeyPurposeId.id_kp_serverAuth : KeyPurposeId.id_kp_clientAuth;
      return identifiers.contains(purpose.toOID())
          || identifiers.contains(KeyPurposeId.anyExtendedKeyUsage.toOID());
    }
  }
}
