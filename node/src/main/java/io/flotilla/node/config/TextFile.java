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
 * A text file as people save it: UTF-8 with or without a mark at its beginning, or the UTF-16 with
 * a mark that Windows' shell writes.
 */
public final class TextFile {
  private static final char MARK = '\ufeff';

  private TextFile() {}

  /**
   * The whole text, without a mark.
   *
   * @throws CharacterCodingException if it is in neither; the message names the line
   */
  static String read(Path file) throws IOException {
    return text(Files.readAllBytes(file));
  }

  /** The same of a file's bytes. */
  public static String text(byte[] bytes) throws CharacterCodingException {
    boolean marked =
        bytes.length >= 2
            && ((bytes[0] == (byte) 0xfe && bytes[1] == (byte) 0xff)
                || (bytes[0] == (byte) 0xff && bytes[1] == (byte) 0xfe));
    if (marked) {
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
    return !text.isEmpty() && text.charAt(0) == MARK ? text.substring(1) : text;
  }

  /** What was read is another encoding's. */
  private static final class NotUtf8Exception extends CharacterCodingException {
    private static final long serialVersionUID = 1L;

    private final long line;

    NotUtf8Exception(long line) {
      this.line = line;
    }

    @Override
    public String getMessage() {
      return "line " + line + " is not in UTF-8: save the file as UTF-8";
    }
  }
}
