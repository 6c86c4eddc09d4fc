package io.flotilla.cli.cert;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.output.PendingFile;
import java.io.IOException;
import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.util.function.Function;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.openssl.PEMKeyPair;
import org.bouncycastle.openssl.PEMParser;
import org.bouncycastle.openssl.jcajce.JcaPEMKeyConverter;
import org.bouncycastle.util.encoders.DecoderException;

/** Reads a private key from a PEM file. */
public final class PrivateKeyFile {
  private PrivateKeyFile() {}

  /** Returns the first key in the file, or throws what {@code failure} makes of the problem. */
  public static PrivateKey read(Path file, Function<String, CliException> failure) {
    String problem = "it has no PEM key without a passphrase";
    try (PEMParser parser =
        new PEMParser(new StringReader(Files.readString(file, StandardCharsets.ISO_8859_1)))) {
      for (Object block = parser.readObject(); block != null; block = parser.readObject()) {
        if ((block instanceof PEMKeyPair pair ? pair.getPrivateKeyInfo() : block)
            instanceof PrivateKeyInfo info) {
          return new JcaPEMKeyConverter().getPrivateKey(info);
        }
      }
    } catch (IOException e) {
      problem = PendingFile.describe(e);
    } catch (DecoderException e) {
      problem = "it is damaged";
    }
    throw failure.apply(problem);
  }
}
