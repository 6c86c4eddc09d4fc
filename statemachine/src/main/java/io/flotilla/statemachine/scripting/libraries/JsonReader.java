package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.LuaBuffer;
import io.flotilla.statemachine.scripting.libraries.JsonLibrary.Settings;
import io.flotilla.statemachine.scripting.values.CNumberFormat;
import io.flotilla.statemachine.scripting.values.LightUserdata;
import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Nans;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * JSON parser with its lexer. Unless the script disables it, it also accepts numbers that C accepts
 * but JSON does not.
 */
final class JsonReader {
  /** Token types. Their names appear in error messages. */
  private enum Token {
    T_OBJ_BEGIN,
    T_OBJ_END,
    T_ARR_BEGIN,
    T_ARR_END,
    T_COLON,
    T_COMMA,
    T_STRING,
    T_NUMBER,
    T_BOOLEAN,
    T_NULL,
    T_END
  }

  private static final int LEVEL_BYTES = 48;

  /** The tokens that are scalar values. */
  private static final Set<Token> SCALAR_TOKENS =
      EnumSet.of(Token.T_STRING, Token.T_NUMBER, Token.T_BOOLEAN, Token.T_NULL);

  private final Call call;
  private final Settings settings;
  private final byte[] text;
  private int position;

  /**
   * Explicit stack of open arrays and objects; deeply nested input would overflow the Java stack.
   */
  private final List<Level> open = new ArrayList<>();

  private static final class Level {
    final LuaTable table;
    final Token end;
    int count;
    @Nullable Object key;

    Level(LuaTable table, Token end) {
      this.table = table;
      this.end = end;
    }

    boolean isArray() {
      return end == Token.T_ARR_END;
    }
  }

  /** The current token, followed by its offset, its value and any lexical error. */
  private Token token = Token.T_END;

  private int start;
  private @Nullable Object value;
  private @Nullable String lexError;

  JsonReader(Call call, Settings settings, byte[] text) {
    this.call = call;
    this.settings = settings;
    this.text = text;
  }

  /** Parses the text as a single value. */
  @Nullable Object read() {
    if (text.length >= 2 && (text[0] == 0 || text[1] == 0)) {
      throw call.error("JSON parser does not support UTF-16 or UTF-32");
    }
    next();
    Object result = value();
    next();
    expect(Token.T_END, "the end");
    return result;
  }

  // ---------------------------------------------------------------- values

  private LuaError unexpected(String expected) {
    return call.error(
        "Expected "
            + expected
            + " but found "
            + (lexError == null ? token.name() : lexError)
            + " at character "
            + (start + 1));
  }

  private void expect(Token expected, String what) {
    if (lexError != null || token != expected) {
      throw unexpected(what);
    }
  }

  private boolean is(Token which) {
    return lexError == null && token == which;
  }

  /** Parses the value that starts at the current token, including nested values. */
  private @Nullable Object value() {
    while (true) {
      call.chargeSteps(1);
      Object completed = value;
      if (is(Token.T_ARR_BEGIN) || is(Token.T_OBJ_BEGIN)) {
        Level level = descend();
        next();
        if (!is(level.end)) {
          key(level);
          continue;
        }
        open.removeLast();
        completed = level.table;
      } else if (lexError != null || !SCALAR_TOKENS.contains(token)) {
        throw unexpected("value");
      }
      while (!open.isEmpty()) {
        Level level = open.getLast();
        level.table.put(level.key, completed);
        next();
        if (!is(level.end)) {
          expect(Token.T_COMMA, level.isArray() ? "comma or array end" : "comma or object end");
          next();
          key(level);
          break;
        }
        open.removeLast();
        completed = level.table;
      }
      if (open.isEmpty()) {
        return completed;
      }
    }
  }

  private Level descend() {
    int depth = open.size() + 1;
    if (depth > settings.decodeMaxDepth) {
      throw call.error(
          "Found too many nested data structures (" + depth + ") at character " + position);
    }
    call.chargeBytes(LEVEL_BYTES);
    Token end = token == Token.T_ARR_BEGIN ? Token.T_ARR_END : Token.T_OBJ_END;
    Level level = new Level(call.newTable(0, 0), end);
    if (level.isArray() && settings.marksArrays == 1) {
      LuaTable metatable = call.newTable(0, 1);
      metatable.put(JsonLibrary.ARRAY_MARK, true);
      level.table.metatable(metatable.readOnly(true));
    }
    open.add(level);
    return level;
  }

  /** Determines the key of the next value and advances to that value. */
  private void key(Level level) {
    if (level.isArray()) {
      level.key = Values.box(++level.count);
      return;
    }
    expect(Token.T_STRING, "object key string");
    level.key = value;
    next();
    expect(Token.T_COLON, "colon");
    next();
  }

  // ---------------------------------------------------------------- tokens

  /** The byte at an offset; 0 past the end. A zero byte also counts as the end. */
  private int byteAt(int offset) {
    return offset < text.length ? text[offset] : 0;
  }

  private void setToken(Token read, int length, @Nullable Object tokenValue) {
    token = read;
    value = tokenValue;
    position += length;
  }

  private void fail(String message, int offset) {
    lexError = message;
    start = offset;
  }

  private void next() {
    int from = position;
    while (byteAt(position) == ' '
        || byteAt(position) == '\t'
        || byteAt(position) == '\n'
        || byteAt(position) == '\r') {
      position++;
    }
    call.chargeSteps((position - from) / 8);
    start = position;
    lexError = null;
    switch (byteAt(position)) {
      case 0 -> setToken(Token.T_END, 0, null);
      case '{' -> setToken(Token.T_OBJ_BEGIN, 1, null);
      case '}' -> setToken(Token.T_OBJ_END, 1, null);
      case '[' -> setToken(Token.T_ARR_BEGIN, 1, null);
      case ']' -> setToken(Token.T_ARR_END, 1, null);
      case ':' -> setToken(Token.T_COLON, 1, null);
      case ',' -> setToken(Token.T_COMMA, 1, null);
      case '"' -> string();
      case '-', '0', '1', '2', '3', '4', '5', '6', '7', '8', '9' -> number();
      default -> literal();
    }
  }

  private boolean matchesLiteral(String literal) {
    for (int i = 0; i < literal.length(); i++) {
      if (byteAt(position + i) != literal.charAt(i)) {
        return false;
      }
    }
    return true;
  }

  private void literal() {
    if (matchesLiteral("true")) {
      setToken(Token.T_BOOLEAN, 4, true);
    } else if (matchesLiteral("false")) {
      setToken(Token.T_BOOLEAN, 5, false);
    } else if (matchesLiteral("null")) {
      setToken(Token.T_NULL, 4, LightUserdata.NULL);
    } else if (settings.decodesInvalid == 1
        && (byteAt(position) == '+' || StrtodScanner.isInfOrNan(text, position))) {
      number();
    } else {
      fail("invalid token", position);
    }
  }

  private void number() {
    int end = StrtodScanner.endOfNumber(text, position);
    boolean allowed =
        settings.decodesInvalid == 1 || !StrtodScanner.isInvalidInJson(text, position);
    call.chargeStepsForBytes(end - position);
    Double number =
        end == position || !allowed
            ? null
            : CNumberFormat.parse(Arrays.copyOfRange(text, position, end));
    if (number == null) {
      fail("invalid number", position);
    } else {
      Double signed =
          number.isNaN()
              ? Double.valueOf(
                  Nans.signed(number, text[position] != '-', call.host().featureLevel()))
              : number;
      setToken(Token.T_NUMBER, end - position, signed);
    }
  }

  // ---------------------------------------------------------------- strings

  private void string() {
    int from = position + 1;
    int end = from;
    while (byteAt(end) != '"' && byteAt(end) != '\\' && byteAt(end) != 0) {
      end++;
    }
    call.chargeSteps((end - from) / 8);
    if (byteAt(end) == '"') {
      call.chargeBytes(LuaString.OVERHEAD_BYTES + end - from);
      setToken(
          Token.T_STRING, end + 1 - position, LuaString.of(Arrays.copyOfRange(text, from, end)));
      return;
    }
    LuaBuffer result = call.newBuffer(end - from + 32L).add(text, from, end - from);
    while (byteAt(end) != '"') {
      if (byteAt(end) == 0) {
        fail("unexpected end of string", end);
        return;
      }
      if (byteAt(end) == '\\') {
        int length = escaped(result, end);
        if (length == 0) {
          return;
        }
        end += length;
      } else {
        result.add(text[end++]);
      }
    }
    call.chargeSteps((end - from) / 8);
    setToken(Token.T_STRING, end + 1 - position, result.toLuaString());
  }

  /** Appends a decoded escape sequence and returns its length, or 0 if it is invalid. */
  private int escaped(LuaBuffer result, int offset) {
    int letter = byteAt(offset + 1);
    if (letter == 'u') {
      return unicode(result, offset);
    }
    int escapeIndex = "\"\\/bfnrt".indexOf(letter);
    if (escapeIndex < 0 || letter == 0) {
      fail("invalid escape code", offset);
      return 0;
    }
    result.add("\"\\/\b\f\n\r\t".charAt(escapeIndex));
    return 2;
  }

  private int unicode(LuaBuffer result, int offset) {
    int code = fourHexDigits(offset + 2);
    int length = 6;
    if (code >= 0xd800 && code < 0xdc00) {
      boolean paired = byteAt(offset + 6) == '\\' && byteAt(offset + 7) == 'u';
      int low = paired ? fourHexDigits(offset + 8) : -1;
      code = low >= 0xdc00 && low < 0xe000 ? Character.toCodePoint((char) code, (char) low) : -1;
      length = 12;
    } else if (code >= 0xdc00 && code < 0xe000) {
      code = -1;
    }
    if (code < 0) {
      fail("invalid unicode escape code", offset);
      return 0;
    }
    if (code < 0x80) {
      result.add(code);
    } else if (code < 0x800) {
      result.add(0xc0 | code >> 6).add(0x80 | (code & 63));
    } else if (code < 0x10000) {
      result.add(0xe0 | code >> 12).add(0x80 | (code >> 6 & 63)).add(0x80 | (code & 63));
    } else {
      result
          .add(0xf0 | code >> 18)
          .add(0x80 | (code >> 12 & 63))
          .add(0x80 | (code >> 6 & 63))
          .add(0x80 | (code & 63));
    }
    return length;
  }

  private int fourHexDigits(int offset) {
    int number = 0;
    for (int i = 0; i < 4; i++) {
      int digit = Character.digit(byteAt(offset + i), 16);
      if (digit < 0) {
        return -1;
      }
      number = number << 4 | digit;
    }
    return number;
  }
}
