package io.flotilla.search.common;

import io.flotilla.statemachine.command.CommandException;
import java.util.function.IntPredicate;
import java.util.function.Supplier;

/** Reads a query or an expression, and enforces the limits on its length, depth and terms. */
public final class TextCursor {
  /** The character after the last one. */
  public static final int END = -1;

  /** The heap for each byte of parsed text. A pattern is copied several times. */
  public static final long BYTES_PER_CHARACTER = 12;

  private static final int BYTES_PER_TERM = 320;
  private static final int CONTEXT_LENGTH = 20;

  private final String text;
  private final Budget budget;
  private int position;
  private int depth;
  private int terms;

  /** Starts at the beginning of Latin-1 text. The budget receives the memory of its parsed form. */
  public TextCursor(String text, Budget budget) {
    SearchLimit.QUERY_BYTES.check(text.length());
    budget.hold(BYTES_PER_CHARACTER * text.length());
    this.text = text;
    this.budget = budget;
  }

  /** The character at this distance, which may be a space. */
  public int ahead(int distance) {
    return position + distance < text.length() ? text.charAt(position + distance) : END;
  }

  /** Skips spaces, and returns the next character without reading it. */
  public int peek() {
    while (ahead(0) != END && ahead(0) <= ' ') {
      position++;
    }
    return ahead(0);
  }

  /** Reads one character. */
  public char next() {
    if (ahead(0) == END) {
      throw error("unexpected end");
    }
    return text.charAt(position++);
  }

  /** Skips spaces, and returns whether this token follows, in any case. */
  public boolean isAt(String token) {
    return peek() != END && text.regionMatches(true, position, token, 0, token.length());
  }

  /** Reads these tokens if all of them follow. */
  public boolean accept(String... tokens) {
    int start = position;
    for (String token : tokens) {
      if (!isAt(token)) {
        position = start;
        return false;
      }
      position += token.length();
    }
    return true;
  }

  /** Reads this token if it follows, and if the next character after any spaces matches. */
  public boolean acceptBefore(String token, IntPredicate matches) {
    int start = position;
    boolean follows = accept(token) && matches.test(peek());
    position = follows ? position : start;
    return follows;
  }

  /** Reads a required token. */
  public void expect(String token) {
    if (!accept(token)) {
      throw error("expected " + token);
    }
  }

  /** Requires that only spaces are left. */
  public void expectEnd() {
    if (peek() != END) {
      throw error("unexpected text");
    }
  }

  /** Reads the characters that match or follow a backslash, and keeps the backslashes. */
  public String readRaw(IntPredicate matches) {
    int start = position;
    while (ahead(0) != END && (ahead(0) == '\\' || matches.test(ahead(0)))) {
      position += ahead(0) == '\\' && ahead(1) != END ? 2 : 1;
    }
    return text.substring(start, position);
  }

  /** Skips spaces, and reads at least one character that matches or follows a backslash. */
  public String read(String expected, IntPredicate matches) {
    String raw = peek() == END ? "" : readRaw(matches);
    if (raw.isEmpty()) {
      throw error("expected " + expected);
    }
    return unescape(raw);
  }

  /** Reads a quote and the text up to the same quote, and keeps the backslashes. */
  public String readQuotedRaw() {
    char quote = next();
    String raw = readRaw(c -> c != quote);
    expect(String.valueOf(quote));
    return raw;
  }

  /** Replaces each backslash and the character after it with that character. */
  public static String unescape(String raw) {
    if (raw.indexOf('\\') < 0) {
      return raw;
    }
    StringBuilder plain = new StringBuilder(raw.length());
    for (int i = 0; i < raw.length(); i++) {
      plain.append(raw.charAt(raw.charAt(i) == '\\' && i + 1 < raw.length() ? ++i : i));
    }
    return plain.toString();
  }

  /** Whether a byte is a letter, a digit, an underscore or part of a multibyte character. */
  public static boolean isWordCharacter(int c) {
    return c >= 0x80 || c == '_' || (c > 0 && Character.isLetterOrDigit(c));
  }

  /** Parses one more level of nesting. */
  public <T> T nested(Supplier<T> parser) {
    return nested(SearchLimit.DEPTH, parser);
  }

  /** The same within another limit. */
  public <T> T nested(SearchLimit limit, Supplier<T> parser) {
    limit.check(++depth);
    T result = parser.get();
    depth--;
    return result;
  }

  /** Counts a term towards the limit. */
  public void countTerm() {
    SearchLimit.TERMS.check(++terms);
    budget.hold(BYTES_PER_TERM);
  }

  /** The syntax error at the current position. */
  public CommandException error(String reason) {
    String near =
        peek() == END
            ? "the end"
            : text.substring(position, Math.min(text.length(), position + CONTEXT_LENGTH));
    return new CommandException(
        "Syntax error at offset " + position + " near " + near + ": " + reason);
  }
}
