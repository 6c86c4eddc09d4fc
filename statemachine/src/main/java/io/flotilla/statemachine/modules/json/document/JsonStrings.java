package io.flotilla.statemachine.modules.json.document;

import io.flotilla.statemachine.bytes.ByteSink;
import java.nio.charset.StandardCharsets;

/**
 * Operations on strings. A string is stored as canonical JSON text, which escapes only quotes,
 * backslashes and control characters, each in its shortest form. Equal strings have equal bytes.
 */
public final class JsonStrings {
  private static final String LETTERS = "\"\\bfnrt/";
  private static final String CHARACTERS = "\"\\\b\f\n\r\t/";
  private static final int HEX_ESCAPE_BYTES = 6;

  private JsonStrings() {}

  /**
   * Returns the string with this content.
   *
   * @throws InvalidJsonException if it is not UTF-8
   */
  public static PackedNode of(byte[] utf8, int from, int to) {
    ByteSink text = new ByteSink(to - from);
    for (int at = from; at < to; ) {
      if (utf8[at] >= 0) {
        appendEscaped(utf8[at++], text);
      } else {
        int length = sequenceLength(utf8, at, to);
        if (length == 0) {
          throw new InvalidJsonException("ERR invalid UTF-8 string");
        }
        text.raw(utf8, at, length);
        at += length;
      }
    }
    return PackedNode.scalar(JsonKind.STRING, text.array(), 0, text.size());
  }

  /** The steps of one pass over a string. */
  public static long scanSteps(JsonNode string) {
    return 1 + string.size() / 8;
  }

  /** The content of a string, in UTF-8. */
  public static byte[] content(JsonNode string) {
    PackedNode node = (PackedNode) string;
    byte[] text = node.bytes;
    byte[] out = new byte[length(string)];
    for (int i = 0, at = node.payloadStart(); i < out.length; i++) {
      if (text[at] != '\\') {
        out[i] = text[at++];
      } else if (text[at + 1] == 'u') {
        out[i] =
            (byte) (Character.digit(text[at + 4], 16) << 4 | Character.digit(text[at + 5], 16));
        at += HEX_ESCAPE_BYTES;
      } else {
        out[i] = (byte) unescaped(text[at + 1]);
        at += 2;
      }
    }
    return out;
  }

  /** The length of {@link #content}. */
  public static int length(JsonNode string) {
    PackedNode node = (PackedNode) string;
    byte[] text = node.bytes;
    int length = 0;
    for (int at = node.payloadStart(), end = node.end(); at < end; length++) {
      at += text[at] != '\\' ? 1 : text[at + 1] == 'u' ? HEX_ESCAPE_BYTES : 2;
    }
    return length;
  }

  /** Concatenates two strings. */
  public static PackedNode concat(JsonNode first, JsonNode second) {
    PackedNode a = (PackedNode) first;
    PackedNode b = (PackedNode) second;
    int length = a.payloadLength() + b.payloadLength();
    byte[] out = new byte[(int) Packing.size(length)];
    int at = Packing.putHeader(out, 0, JsonKind.STRING, length);
    System.arraycopy(a.bytes, a.payloadStart(), out, at, a.payloadLength());
    System.arraycopy(b.bytes, b.payloadStart(), out, at + a.payloadLength(), b.payloadLength());
    return new PackedNode(out, 0);
  }

  /** The character that this letter means after a backslash, or −1. */
  static int unescaped(int letter) {
    int index = LETTERS.indexOf(letter);
    return index < 0 ? -1 : CHARACTERS.charAt(index);
  }

  /** Appends the canonical text of a code point. */
  static void appendEscaped(int codePoint, ByteSink out) {
    if (codePoint > 0x7f) {
      byte[] utf8 = Character.toString(codePoint).getBytes(StandardCharsets.UTF_8);
      out.raw(utf8, 0, utf8.length);
    } else if (codePoint >= ' ' && codePoint != '"' && codePoint != '\\') {
      out.u8(codePoint);
    } else if (CHARACTERS.indexOf(codePoint) >= 0) {
      out.u8('\\').u8(LETTERS.charAt(CHARACTERS.indexOf(codePoint)));
    } else {
      out.u8('\\').u8('u').u8('0').u8('0');
      out.u8('0' + (codePoint >> 4)).u8(Character.forDigit(codePoint & 15, 16));
    }
  }

  /** The length of the multibyte UTF-8 sequence at this offset, or 0 if it is invalid. */
  static int sequenceLength(byte[] bytes, int at, int end) {
    int lead = bytes[at] & 0xff;
    int length = lead < 0xc2 || lead > 0xf4 ? 0 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
    if (length == 0 || length > end - at) {
      return 0;
    }
    // The second byte's range excludes overlong forms, surrogates, and anything above U+10FFFF.
    int second = bytes[at + 1] & 0xff;
    int min = lead == 0xe0 ? 0xa0 : lead == 0xf0 ? 0x90 : 0x80;
    int max = lead == 0xed ? 0x9f : lead == 0xf4 ? 0x8f : 0xbf;
    for (int i = 2; i < length; i++) {
      if ((bytes[at + i] & 0xc0) != 0x80) {
        return 0;
      }
    }
    return second >= min && second <= max ? length : 0;
  }
}
