package io.flotilla.cli.cert;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.PendingFile;
import io.flotilla.proto.pem.PemCertificate;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateEncodingException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;

/** Reads and writes files of PEM certificates. */
public final class CertificateFile {

  /** A bundle of all public CAs has about 300 KiB. */
  private static final int MAX_BYTES = 4 << 20;

  private CertificateFile() {}

  /**
   * Returns the certificates in the file; there is at least one.
   *
   * @param reason the machine-readable reason of a failure
   */
  public static List<X509Certificate> read(Path file, String reason) {
    return read(file, reason, /* toVerifyServers= */ false);
  }

  /** As {@link #read}, but without the CAs whose trust settings exclude servers. */
  public static List<X509Certificate> readServerAuthorities(Path file, String reason) {
    return read(file, reason, /* toVerifyServers= */ true);
  }

  private static List<X509Certificate> read(Path file, String reason, boolean toVerifyServers) {
    String problem;
    try (InputStream in = Files.newInputStream(file)) {
      // Dropping the zero bytes turns the ASCII characters of a UTF-16 file into single bytes.
      String text =
          new String(in.readNBytes(MAX_BYTES), StandardCharsets.ISO_8859_1).replace("\0", "");
      List<X509Certificate> certificates = new ArrayList<>();
      problem = "it contains none. Check the path, or convert DER with `openssl x509 -inform DER`";
      for (PemCertificate block : PemCertificate.parseAll(text)) {
        if (toVerifyServers && !block.uses().contains(PemCertificate.Use.SERVER_AUTH)) {
          problem =
              "none is trusted for serverAuth. Use the CA that signed the nodes' certificates";
        } else {
          certificates.add(block.certificate());
        }
      }
      if (!certificates.isEmpty()) {
        return certificates;
      }
    } catch (IOException e) {
      problem = PendingFile.describe(e) + ". Check the path";
    } catch (CertificateException e) {
      problem = e.getMessage();
    }
    throw new CliException(
        ExitCode.USAGE,
        reason,
        "Cannot read a PEM certificate from " + file + ": " + problem + ".");
  }

  static X509Certificate decode(byte[] der) throws CertificateException {
    return (X509Certificate)
        CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(der));
  }

  /** Returns the certificates in PEM format. */
  public static byte[] encode(List<X509Certificate> certificates) {
    StringBuilder text = new StringBuilder();
    for (X509Certificate certificate : certificates) {
      try {
        text.append(block("CERTIFICATE", certificate.getEncoded()));
      } catch (CertificateEncodingException e) {
        throw new IllegalStateException("a parsed certificate has an encoding", e);
      }
    }
    return text.toString().getBytes(StandardCharsets.US_ASCII);
  }

  static String block(String label, byte[] der) {
    String base64 = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(der);
    return "-----BEGIN " + label + "-----\n" + base64 + "\n-----END " + label + "-----\n";
  }
}
