package io.flotilla.node.config;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Reads text files as editors save them: UTF-8 with or without a byte order mark (BOM), or UTF-16
 * with a BOM as written by the Windows shell.
 */
public final class TextFile {
  private static final char BOM = '\ufeff';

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
    boolean hasUtf16Bom =
        bytes.length >= 2
            && ((bytes[0] == (byte) 0xfe && bytes[1] == (byte) 0xff)
                || (bytes[0] == (byte) 0xff && bytes[1] == (byte) 0xfe));
    if (hasUtf16Bom) {
      return new String(bytes, StandardCharsets.UTF_16);
    }
    CharsetDecoder decoder = StandardCharsets.UTF_8.newDecoder();
    ByteBuffer in = ByteBuffer.wrap(bytes);
    java.nio.CharBuffer out = java.nio.CharBuffer.allocate(bytes.length);
    CoderResult result = decoder.decode(in, out, true);
    out.flip();
    if (result.isError()) {
      throw new NotUtf8Exception(1 + out.chars().filter(c -> c == '\n').count());
    }
    String text = out.toString();
    return !text.isEmpty() && text.charAt(0) == BOM ? text.substring(1) : text;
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
