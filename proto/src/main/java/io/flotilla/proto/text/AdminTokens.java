package io.flotilla.proto.text;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.Optional;

/** The rules for admin tokens that nodes and the CLI share. */
public final class AdminTokens {
  /** The token file that installations create beside {@code node.yaml}. */
  public static final String FILE_NAME = "admin.token";

  private AdminTokens() {}

  /** Returns the token file of a node whose settings name none. */
  public static Optional<Path> defaultFile(Path settings) {
    // A file that this user may not see counts, so that it causes an error.
    return Optional.of(settings.toAbsolutePath().resolveSibling(FILE_NAME))
        .filter(file -> settings.endsWith("node.yaml") && !Files.notExists(file));
  }

  /** Derives a token that may only view. Links have this one, because browsers store them. */
  public static String forViewing(String token) {
    try {
      byte[] text = ("view " + token).getBytes(StandardCharsets.UTF_8);
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(text));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK provides SHA-256", e);
    }
  }
}
