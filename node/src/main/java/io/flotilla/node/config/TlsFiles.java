package io.flotilla.node.config;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.util.List;

/**
 * Reads the files that the TLS settings name. PEM blocks are ASCII, so the text around them may
 * have any encoding.
 */
public final class TlsFiles {
  /** A bundle of all public CAs has about 300 KiB. */
  private static final int MAX_BYTES = 4 << 20;

  private TlsFiles() {}

  /** Returns the content of the file that a setting names, or an empty string if it names none. */
  public static String read(NodeConfig config, ConfigKey<String> key) throws ConfigException {
    String file = config.of(key);
    if (file.isEmpty()) {
      return "";
    }
    String problem;
    try (InputStream in = Files.newInputStream(ConfigPaths.parse(file))) {
      byte[] bytes = in.readNBytes(MAX_BYTES + 1);
      if (bytes.length <= MAX_BYTES) {
        return text(bytes);
      }
      problem = "it is larger than 4 MiB; check the path";
    } catch (NoSuchFileException e) {
      problem = "it does not exist; check the path, or create it with `flotilla cert`";
    } catch (AccessDeniedException e) {
      problem = "permission denied; make it readable by the user that runs the node";
    } catch (IllegalArgumentException | IOException e) {
      problem = e.getMessage() + "; check the path";
    }
    throw new ConfigException(file, List.of(key + " names a file that cannot be read: " + problem));
  }

  private static String text(byte[] bytes) {
    try {
      return TextFile.text(bytes);
    } catch (CharacterCodingException e) {
      return new String(bytes, StandardCharsets.ISO_8859_1);
    }
  }
}
