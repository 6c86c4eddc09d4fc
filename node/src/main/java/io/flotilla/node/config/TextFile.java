package io.flotilla.node.config;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.Reader;
import java.io.StringWriter;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.snakeyaml.engine.v2.api.YamlUnicodeReader;

/**
 * Reads text files as editors save them: UTF-8 with or without a byte order mark (BOM), or UTF-16
 * with a BOM as written by the Windows shell.
 */
public final class TextFile {
  private TextFile() {}

  /**
   * Returns the file's text without the BOM.
   *
   * @throws CharacterCodingException if the file is in neither encoding; the message names the line
   */
  static String read(Path file) throws IOException {
    return text(Files.readAllBytes(file));
  }

  /** Decodes a file's bytes in the same way. */
  public static String text(byte[] bytes) throws CharacterCodingException {
    StringWriter text = new StringWriter();
    try (Reader reader = new YamlUnicodeReader(new ByteArrayInputStream(bytes))) {
      reader.transferTo(text);
      return text.toString();
    } catch (IOException e) {
      // The reader reports no position, but a lenient decoder marks it with U+FFFD.
      String marked = new String(bytes, StandardCharsets.UTF_8);
      throw new NotUtf8Exception(marked.substring(0, marked.indexOf(0xfffd) + 1).lines().count());
    }
  }

  /** Signals that the file has another encoding. */
  private static final class NotUtf8Exception extends CharacterCodingException {
    private static final long serialVersionUID = 1L;

    private final long line;

    NotUtf8Exception(long line) {
      this.line = line;
    }

    @Override
    public String getMessage() {
      return "line " + line + " is not valid UTF-8: save the file as UTF-8";
    }
  }
}
