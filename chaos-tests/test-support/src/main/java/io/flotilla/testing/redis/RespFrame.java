package io.flotilla.testing.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.List;

/**
 * A RESP2 or RESP3 reply, exactly as it was received.
 *
 * @param type the first byte
 * @param header the rest of the first line: a simple value, or a length
 * @param body the content of a bulk or verbatim string, with one character per byte
 * @param elements the elements of an aggregate; a map's keys and values alternate
 */
public record RespFrame(char type, String header, String body, List<RespFrame> elements) {
  /** Whether this is RESP3's null, or RESP2's null string or null array. */
  public boolean isNull() {
    return type == '_' || ((type == '$' || type == '*') && header.equals("-1"));
  }

  /** Returns the body as bytes. */
  public byte[] bytes() {
    return body.getBytes(ISO_8859_1);
  }

  /** Returns the body of a bulk string, or else the first line, such as {@code +OK}. */
  public String text() {
    return type == '$' && !isNull() ? body : type + header;
  }
}
