package io.flotilla.statemachine.scripting.compiler;

import io.flotilla.statemachine.scripting.values.CNumberFormat;
import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.LuaString;
import java.io.ByteArrayOutputStream;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;

/** Lexer: splits source text into tokens and creates syntax errors that include the position. */
final class Scanner {
  private static final Map<LuaString, Token> RESERVED = new LinkedHashMap<>();

  static {
    for (Token token : Token.values()) {
      if (token.isReserved()) {
        RESERVED.put(LuaString.constant(token.spelling), token);
      }
    }
  }

  private final String source;
  private final byte[] text;
  private int position;
  private int start;

  /** The current token. */
  Token token = Token.EOF;

  /** The current token's name or string value. */
  LuaString content = LuaString.EMPTY;

  /** The current token's numeric value. */
  double number;

  /** The line of the current token. */
  int line = 1;

  /** The line of the previous token. */
  int previousLine = 1;

  Scanner(String source, byte[] text) {
    this.source = source;
    this.text = text;
  }

  /** Advances to the next token. */
  void advance() {
    previousLine = line;
    token = scan();
  }

  /** Whether the lookahead token is {@code =} (not {@code ==}). */
  boolean isBeforeAssignment() {
    int savedPosition = position;
    int savedLine = line;
    int savedStart = start;
    LuaString savedContent = content;
    double savedNumber = number;
    boolean isAssign = scan() == Token.ASSIGN;
    position = savedPosition;
    line = savedLine;
    start = savedStart;
    content = savedContent;
    number = savedNumber;
    return isAssign;
  }

  /** Creates a syntax error at the current token. */
  LuaError syntaxError(String message) {
    return error(message, token == Token.EOF ? Token.EOF.spelling : lexeme());
  }

  private String lexeme() {
    String raw = LuaString.of(Arrays.copyOfRange(text, start, position)).toString();
    boolean control = raw.length() == 1 && raw.charAt(0) < ' ';
    return control ? "char(" + (int) raw.charAt(0) + ")" : raw;
  }

  private LuaError error(String message, String near) {
    return errorAtLine(message + " near '" + near + "'", line);
  }

  /** Creates a syntax error that does not refer to a token. */
  LuaError errorAtLine(String message, int number) {
    return new LuaError(source + ":" + number + ": " + message);
  }

  private int peek(int ahead) {
    return position + ahead < text.length ? text[position + ahead] & 0xff : -1;
  }

  private boolean accept(int expected) {
    if (peek(0) == expected) {
      position++;
      return true;
    }
    return false;
  }

  private Token scan() {
    while (true) {
      start = position;
      int c = peek(0);
      switch (c) {
        case -1 -> {
          return Token.EOF;
        }
        case '\n', '\r' -> newLine();
        case ' ', '\t', 0x0b, '\f' -> position++;
        case '-' -> {
          position++;
          if (!accept('-')) {
            return Token.MINUS;
          }
          comment();
        }
        default -> {
          return scanToken(c);
        }
      }
    }
  }

  private void newLine() {
    int first = text[position++];
    int second = peek(0);
    if ((second == '\n' || second == '\r') && second != first) {
      position++;
    }
    line++;
  }

  private void comment() {
    if (peek(0) == '[') {
      int level = bracketLevel();
      if (level >= 0) {
        longString(level, "unfinished long comment");
        return;
      }
    }
    while (peek(0) >= 0 && peek(0) != '\n' && peek(0) != '\r') {
      position++;
    }
  }

  private Token scanToken(int c) {
    position++;
    return switch (c) {
      case '=' -> accept('=') ? Token.EQUAL : Token.ASSIGN;
      case '<' -> accept('=') ? Token.LESS_EQUAL : Token.LESS;
      case '>' -> accept('=') ? Token.GREATER_EQUAL : Token.GREATER;
      case '~' -> accept('=') ? Token.NOT_EQUAL : Token.OTHER;
      case '+' -> Token.PLUS;
      case '*' -> Token.TIMES;
      case '/' -> Token.DIVIDE;
      case '%' -> Token.MODULO;
      case '^' -> Token.POWER;
      case '#' -> Token.LENGTH;
      case '(' -> Token.LEFT_PAREN;
      case ')' -> Token.RIGHT_PAREN;
      case '{' -> Token.LEFT_BRACE;
      case '}' -> Token.RIGHT_BRACE;
      case ']' -> Token.RIGHT_BRACKET;
      case ';' -> Token.SEMICOLON;
      case ':' -> Token.COLON;
      case ',' -> Token.COMMA;
      case '"', '\'' -> string(c);
      case '[' -> {
        position--;
        int level = bracketLevel();
        if (level >= 0) {
          content = longString(level, "unfinished long string");
          yield Token.STRING;
        }
        position++;
        if (level == NO_LEVEL) {
          yield Token.LEFT_BRACKET;
        }
        while (accept('=')) {
          // skip the rest of the incomplete delimiter
        }
        throw error("invalid long string delimiter", lexeme());
      }
      case '.' -> {
        if (accept('.')) {
          yield accept('.') ? Token.ELLIPSIS : Token.CONCAT;
        }
        yield isDigit(peek(0)) ? number() : Token.DOT;
      }
      default -> {
        if (isDigit(c)) {
          yield number();
        }
        if (!isLetter(c)) {
          yield Token.OTHER;
        }
        while (isLetter(peek(0)) || isDigit(peek(0))) {
          position++;
        }
        content = LuaString.constant(Arrays.copyOfRange(text, start, position));
        Token reserved = RESERVED.get(content);
        yield reserved == null ? Token.NAME : reserved;
      }
    };
  }

  private static boolean isDigit(int c) {
    return c >= '0' && c <= '9';
  }

  private static boolean isLetter(int c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
  }

  private Token number() {
    while (isDigit(peek(0)) || peek(0) == '.') {
      position++;
    }
    if ((peek(0) | 0x20) == 'e') {
      position++;
      if (peek(0) == '+' || peek(0) == '-') {
        position++;
      }
    }
    while (isLetter(peek(0)) || isDigit(peek(0))) {
      position++;
    }
    Double value = CNumberFormat.parse(Arrays.copyOfRange(text, start, position));
    if (value == null) {
      throw error("malformed number", lexeme());
    }
    number = value;
    return Token.NUMBER;
  }

  // ---- strings

  /** Not an opening long bracket. */
  private static final int NO_LEVEL = -1;

  /** An opening long bracket without its second {@code [}. */
  private static final int MALFORMED_BRACKET = -2;

  /** The level of a long bracket: the number of equals signs between its two opening brackets. */
  private int bracketLevel() {
    int level = 0;
    while (peek(1 + level) == '=') {
      level++;
    }
    return peek(1 + level) == '[' ? level : level == 0 ? NO_LEVEL : MALFORMED_BRACKET;
  }

  private LuaString longString(int level, String unfinishedMessage) {
    position += level + 2;
    if (peek(0) == '\n' || peek(0) == '\r') {
      newLine();
    }
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    while (true) {
      int c = peek(0);
      if (c == -1) {
        throw error(unfinishedMessage, Token.EOF.spelling);
      }
      if (c == ']' && closes(level)) {
        position += level + 2;
        return LuaString.constant(bytes.toByteArray());
      }
      if (c == '\n' || c == '\r') {
        newLine();
        bytes.write('\n');
      } else {
        position++;
        bytes.write(c);
      }
    }
  }

  private boolean closes(int level) {
    for (int i = 1; i <= level; i++) {
      if (peek(i) != '=') {
        return false;
      }
    }
    return peek(level + 1) == ']';
  }

  private Token string(int quote) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    while (!accept(quote)) {
      int c = peek(0);
      if (c == -1) {
        throw error("unfinished string", Token.EOF.spelling);
      }
      if (c == '\n' || c == '\r') {
        throw error("unfinished string", lexeme());
      }
      position++;
      if (c == '\\') {
        escape(bytes);
      } else {
        bytes.write(c);
      }
    }
    content = LuaString.constant(bytes.toByteArray());
    return Token.STRING;
  }

  private void escape(ByteArrayOutputStream bytes) {
    int c = peek(0);
    if (isDigit(c)) {
      int value = 0;
      for (int i = 0; i < 3 && isDigit(peek(0)); i++) {
        value = value * 10 + text[position++] - '0';
      }
      if (value > 255) {
        throw error("escape sequence too large", lexeme());
      }
      bytes.write(value);
      return;
    }
    if (c == '\n' || c == '\r') {
      newLine();
      bytes.write('\n');
      return;
    }
    if (c == -1) {
      return; // the caller reports the unfinished string
    }
    position++;
    bytes.write(
        switch (c) {
          case 'a' -> 7;
          case 'b' -> '\b';
          case 'f' -> '\f';
          case 'n' -> '\n';
          case 'r' -> '\r';
          case 't' -> '\t';
          case 'v' -> 0x0b;
          default -> c;
        });
  }
}
