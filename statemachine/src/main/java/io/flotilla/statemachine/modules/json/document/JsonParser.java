package io.flotilla.statemachine.modules.json.document;

import io.flotilla.statemachine.bytes.ByteSink;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;

/**
 * Parses JSON text strictly by RFC 8259. The text must be UTF-8, and may not escape a lone
 * surrogate. Errors are worded like Redis's, which have no error code.
 */
public final class JsonParser {
  /** Any decimal with this many significant digits is the shortest text of its double. */
  private static final int EXACT_DIGITS = 15;

  /** Any integer with this many characters is a long. */
  private static final int LONG_DIGITS = 18;

  private static final int MAX_INTEGER_DIGITS = 20;

  /** Numbers below 0.00001 are written with an exponent. */
  private static final int MAX_LEADING_ZEROS = 5;

  private static final int CALL_STEPS = 8;
  private static final int VALUE_STEPS = 3;

  private final byte[] text;
  private final JsonBudget budget;
  private final JsonBuilder builder;
  private int at;

  private JsonParser(byte[] text, JsonBudget budget) {
    this.text = text;
    this.budget = budget;
    this.builder = new JsonBuilder(text.length, budget);
  }

  /**
   * Parses one value.
   *
   * @throws InvalidJsonException if the text is invalid or exceeds a limit
   */
  public static JsonNode parse(byte[] text, JsonBudget budget) {
    budget.work(CALL_STEPS + (long) text.length);
    JsonParser parser = new JsonParser(text, budget);
    parser.value(0);
    if (parser.skipSpace() >= 0) {
      throw parser.error("trailing characters");
    }
    return parser.builder.build();
  }

  private void value(int depth) {
    budget.work(VALUE_STEPS);
    int first = skipSpace();
    switch (first) {
      case '[' -> container(JsonKind.ARRAY, ']', depth);
      case '{' -> container(JsonKind.OBJECT, '}', depth);
      case '"' -> string(false);
      case 't' -> literal("true", JsonKind.TRUE);
      case 'f' -> literal("false", JsonKind.FALSE);
      case 'n' -> literal("null", JsonKind.NULL);
      case -1 -> throw error("EOF while parsing a value");
      default -> {
        if (first != '-' && !isDigit(first)) {
          throw error("expected value");
        }
        number();
      }
    }
  }

  private void container(JsonKind kind, char close, int depth) {
    if (depth == JsonLimits.MAX_DEPTH) {
      throw error("recursion limit exceeded");
    }
    at++;
    builder.begin(kind);
    for (boolean first = true; ; first = false) {
      int next = skipSpace();
      if (next == close) {
        break;
      }
      if (next < 0) {
        throw error("EOF while parsing " + (kind == JsonKind.ARRAY ? "a list" : "an object"));
      }
      if (!first) {
        if (next != ',') {
          throw error("expected `,` or `" + close + "`");
        }
        at++;
        if (skipSpace() == close) {
          throw error("trailing comma");
        }
      }
      if (kind == JsonKind.OBJECT) {
        name();
      }
      value(depth + 1);
    }
    at++;
    builder.end();
  }

  private void name() {
    if (peek() != '"') {
      throw error("key must be a string");
    }
    string(true);
    if (skipSpace() != ':') {
      throw error("expected `:`");
    }
    at++;
  }

  private void literal(String word, JsonKind kind) {
    for (int i = 0; i < word.length(); i++, at++) {
      if (peek() != word.charAt(i)) {
        throw error("expected ident");
      }
    }
    builder.scalar(kind, text, at, 0);
  }

  // ---------------------------------------------------------------- strings

  private void string(boolean isName) {
    int start = ++at;
    skipUnescaped();
    byte[] bytes = text;
    int length = at - start;
    if (text[at] == '\\') {
      ByteSink canonical = new ByteSink(length + 32).raw(text, start, length);
      while (text[at] == '\\') {
        JsonStrings.appendEscaped(escape(), canonical);
        int from = at;
        skipUnescaped();
        canonical.raw(text, from, at - from);
      }
      bytes = canonical.array();
      start = 0;
      length = canonical.size();
    }
    at++;
    if (isName) {
      builder.name(bytes, start, length);
    } else {
      builder.scalar(JsonKind.STRING, bytes, start, length);
    }
  }

  /** Advances to the next quote or backslash. */
  private void skipUnescaped() {
    while (at < text.length) {
      byte next = text[at];
      if (next == '"' || next == '\\') {
        return;
      }
      if (next >= ' ') {
        at++;
      } else if (next >= 0) {
        throw error("control character (\\u0000-\\u001F) found while parsing a string");
      } else {
        int length = JsonStrings.sequenceLength(text, at, text.length);
        if (length == 0) {
          throw error("invalid unicode code point");
        }
        at += length;
      }
    }
    throw error("EOF while parsing a string");
  }

  /** Reads an escape sequence, and returns its code point. */
  private int escape() {
    at++;
    int letter = peek();
    if (letter != 'u') {
      int character = JsonStrings.unescaped(letter);
      if (character < 0) {
        throw error("invalid escape");
      }
      at++;
      return character;
    }
    char high = hexDigits();
    if (!Character.isSurrogate(high)) {
      return high;
    }
    if (Character.isHighSurrogate(high)) {
      if (!accept('\\') || peek() != 'u') {
        throw error("unexpected end of hex escape");
      }
      char low = hexDigits();
      if (Character.isLowSurrogate(low)) {
        return Character.toCodePoint(high, low);
      }
    }
    throw error("lone surrogate in hex escape");
  }

  private char hexDigits() {
    at++;
    int value = 0;
    for (int i = 0; i < 4; i++, at++) {
      int digit = Character.digit(peek(), 16);
      if (digit < 0) {
        throw error("invalid escape");
      }
      value = value << 4 | digit;
    }
    return (char) value;
  }

  // ---------------------------------------------------------------- numbers

  private void number() {
    int start = at;
    boolean negative = accept('-');
    int firstDigit = at;
    if (accept('0')) {
      if (isDigit(peek())) {
        throw error("invalid number");
      }
    } else {
      digits();
    }
    int point = at;
    if (accept('.')) {
      digits();
    }
    int fractionEnd = at;
    if (accept('e') || accept('E')) {
      if (peek() == '+' || peek() == '-') {
        at++;
      }
      digits();
    }
    int length = at - start;
    boolean negativeZero = negative && text[firstDigit] == '0';
    if (at == point && !negativeZero && (length <= LONG_DIGITS || isInteger(start))) {
      builder.scalar(JsonKind.INTEGER, text, start, length);
    } else if (at > point && at == fractionEnd && isCanonical(firstDigit, point)) {
      builder.scalar(JsonKind.FP64, text, start, length);
    } else {
      convertDouble(start);
    }
  }

  private boolean isInteger(int start) {
    return at - start <= MAX_INTEGER_DIGITS && JsonNumbers.isInRange(new BigInteger(since(start)));
  }

  /** Whether the decimal that was just read is certainly what its double would print. */
  private boolean isCanonical(int firstDigit, int point) {
    if (at - firstDigit - 1 > EXACT_DIGITS || (text[at - 1] == '0' && at > point + 2)) {
      return false;
    }
    int zeros = 0;
    for (int i = firstDigit; i < at && (text[i] == '0' || i == point); i++) {
      zeros += i == point ? 0 : 1;
    }
    return zeros <= MAX_LEADING_ZEROS;
  }

  private void convertDouble(int start) {
    budget.work(2L * (at - start));
    double value = Double.parseDouble(since(start));
    if (Double.isInfinite(value)) {
      at--;
      throw error("number out of range");
    }
    PackedNode number = JsonNumbers.of(value);
    budget.work(JsonNumbers.conversionSteps(number));
    budget.memory(Math.max(0, number.payloadLength() - (at - start)));
    builder.scalar(number);
  }

  private void digits() {
    if (!isDigit(peek())) {
      throw error("invalid number");
    }
    while (isDigit(peek())) {
      at++;
    }
  }

  private static boolean isDigit(int character) {
    return character >= '0' && character <= '9';
  }

  // ---------------------------------------------------------------- input

  private String since(int start) {
    return new String(text, start, at - start, StandardCharsets.ISO_8859_1);
  }

  /** The next byte, or −1 at the end. */
  private int peek() {
    return at < text.length ? text[at] & 0xff : -1;
  }

  private boolean accept(char expected) {
    boolean found = peek() == expected;
    at += found ? 1 : 0;
    return found;
  }

  private int skipSpace() {
    int next = peek();
    while (next == ' ' || next == '\n' || next == '\r' || next == '\t') {
      at++;
      next = peek();
    }
    return next;
  }

  private InvalidJsonException error(String problem) {
    int line = 1;
    int column = 0;
    for (int i = 0; i <= at && i < text.length; i++) {
      line += text[i] == '\n' ? 1 : 0;
      column = text[i] == '\n' ? 0 : column + 1;
    }
    return new InvalidJsonException(problem + " at line " + line + " column " + column);
  }
}
