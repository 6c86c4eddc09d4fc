package io.flotilla.cli.local;

import io.flotilla.cli.output.PendingFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.HexFormat;

/** Creates tokens and passwords, and the files that hold them. */
final class SecretFiles {
  private static final int BYTES = 32;

  private SecretFiles() {}

  static String generate() {
    byte[] secret = new byte[BYTES];
    new SecureRandom().nextBytes(secret);
    return HexFormat.of().formatHex(secret);
  }

  /** Creates a file that only its owner can read. */
  static void write(Path file, String line) {
    try (PendingFile pending = new PendingFile(file, false)) {
      pending.write(out -> out.write((line + "\n").getBytes(StandardCharsets.UTF_8)));
      pending.commit();
    }
  }
}
