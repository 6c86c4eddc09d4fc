package io.flotilla.statemachine.modules.json.path;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.modules.json.document.InvalidJsonException;
import io.flotilla.statemachine.modules.json.document.JsonBudget;
import io.flotilla.statemachine.modules.json.document.JsonKind;
import io.flotilla.statemachine.modules.json.document.JsonNode;
import io.flotilla.statemachine.modules.json.document.JsonParser;
import io.flotilla.statemachine.modules.json.document.JsonStrings;
import io.flotilla.statemachine.modules.json.document.PackedNode;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Parses RFC 9535's grammar without its functions, and with Redis's additions: {@code =~}, a dot
 * before a bracket, and names such as {@code a-b} or {@code 1} without quotes.
 */
final class PathParser {
  private static final int MAX_PATH_BYTES = 64 << 10;

  /** Nested filters and parentheses. It bounds the recursion of parsing and evaluation. */
  private static final int MAX_NESTING = 64;

  private static final int STEPS_PER_BYTE = 4;

  /** The syntax tree of {@code .a} takes about 128 bytes. */
  private static final int MEMORY_PER_BYTE = 64;

  private static final String NOT_IN_NAMES = ".[]()*,'\"?<>=!&|";
  private static final List<Selector> WILDCARD = List.of(new Selector.Wildcard());

  private final byte[] text;
  private final JsonBudget budget;
  private int at;
  private int nesting;

  private PathParser(byte[] text, JsonBudget budget) {
    this.text = text;
    this.budget = budget;
  }

  static List<Segment> parse(byte[] text, boolean legacy, JsonBudget budget) {
    if (text.length > MAX_PATH_BYTES) {
      throw CommandException.ofLimit(
          Reply.error("ERR path is longer than " + MAX_PATH_BYTES + " bytes"));
    }
    budget.work((long) STEPS_PER_BYTE * text.length);
    budget.memory((long) MEMORY_PER_BYTE * text.length);
    PathParser parser = new PathParser(text, budget);
    List<Segment> segments = new ArrayList<>(4);
    if (!legacy) {
      parser.at++;
    } else if (parser.peek() != '.') {
      segments.add(new Segment(false, parser.afterDot()));
    }
    parser.segments(segments);
    if (parser.at < text.length) {
      throw parser.error("expected '.' or '['");
    }
    return segments;
  }

  private List<Segment> segments(List<Segment> segments) {
    while (true) {
      int beforeSpace = at;
      if (skipSpace() == '[') {
        segments.add(new Segment(false, brackets()));
      } else if (accept(".")) {
        segments.add(new Segment(accept("."), afterDot()));
      } else {
        at = beforeSpace;
        return segments;
      }
    }
  }

  private List<Selector> afterDot() {
    if (peek() == '[') {
      return brackets();
    }
    if (accept("*")) {
      return WILDCARD;
    }
    int start = at;
    while (peek() > ' ' && NOT_IN_NAMES.indexOf(peek()) < 0) {
      at++;
    }
    if (at == start) {
      throw error("expected a name or '*'");
    }
    try {
      return List.of(new Selector.Name(JsonStrings.of(text, start, at)));
    } catch (InvalidJsonException e) {
      throw error("name is not valid UTF-8");
    }
  }

  private List<Selector> brackets() {
    at++;
    List<Selector> selectors = new ArrayList<>(1);
    do {
      selectors.add(selector());
    } while (acceptToken(","));
    expect("]");
    return selectors;
  }

  private Selector selector() {
    int first = skipSpace();
    if (first == '"' || first == '\'') {
      return new Selector.Name(string());
    }
    if (accept("*")) {
      return WILDCARD.getFirst();
    }
    if (accept("?")) {
      return new Selector.Filter(condition());
    }
    Long start = integer();
    if (!acceptToken(":")) {
      if (start == null) {
        throw error("expected a quoted name, an index, a slice, a filter or '*'");
      }
      return new Selector.Index(start);
    }
    Long end = integer();
    Long step = acceptToken(":") ? integer() : null;
    return new Selector.Slice(start, end, step == null ? 1 : step);
  }

  /** Reads an integer if there is one. Magnitudes beyond any array's length are all alike. */
  private @Nullable Long integer() {
    boolean negative = acceptToken("-");
    int start = at;
    long value = 0;
    for (; peek() >= '0' && peek() <= '9'; at++) {
      value = Math.min(value * 10 + (peek() - '0'), Integer.MAX_VALUE);
    }
    if (at > start) {
      return negative ? -value : value;
    }
    if (negative) {
      throw error("expected a digit");
    }
    return null;
  }

  // ---------------------------------------------------------------- filters

  private Condition condition() {
    if (++nesting > MAX_NESTING) {
      throw error("more than " + MAX_NESTING + " nested expressions");
    }
    List<Condition> alternatives = new ArrayList<>(1);
    do {
      List<Condition> requirements = new ArrayList<>(1);
      do {
        requirements.add(acceptToken("!") ? new Condition.Not(test(false)) : test(true));
      } while (acceptToken("&&"));
      alternatives.add(
          requirements.size() == 1 ? requirements.getFirst() : new Condition.All(requirements));
    } while (acceptToken("||"));
    nesting--;
    return alternatives.size() == 1 ? alternatives.getFirst() : new Condition.Any(alternatives);
  }

  private Condition test(boolean mayCompare) {
    if (acceptToken("(")) {
      Condition inner = condition();
      expect(")");
      return inner;
    }
    Condition.Operand left = operand();
    for (Condition.Operator operator : Condition.Operator.values()) {
      if (mayCompare && acceptToken(operator.symbol)) {
        Condition.Operand right = operand();
        return operator == Condition.Operator.MATCHES
                && right instanceof Condition.Literal pattern
                && pattern.value().kind() == JsonKind.STRING
            ? new Condition.Contains(left, BoundedRegex.compile(pattern.value(), budget))
            : new Condition.Comparison(left, operator, right);
      }
    }
    if (left instanceof Condition.Query query) {
      return new Condition.Exists(query);
    }
    throw error("expected a comparison operator");
  }

  private Condition.Operand operand() {
    int first = skipSpace();
    if (first == '$' || first == '@') {
      at++;
      return new Condition.Query(first == '$', segments(new ArrayList<>(1)));
    }
    if (first == '"' || first == '\'') {
      return new Condition.Literal(string());
    }
    int start = at;
    while (Character.isLetterOrDigit(peek() & 0x7f) || "+-._".indexOf(peek()) >= 0) {
      at++;
    }
    if (peek() == '(') {
      throw error("functions are not supported");
    }
    return new Condition.Literal(json(Arrays.copyOfRange(text, start, at), "expected a value"));
  }

  /** Translates a string in either kind of quotes to JSON, whose escapes it shares. */
  private PackedNode string() {
    int quote = text[at++];
    ByteSink json = new ByteSink(32).u8('"');
    for (int next = peek(); next != quote; next = peek()) {
      if (next < 0) {
        throw error("unterminated string");
      }
      at++;
      if (next == '\\' && peek() == '\'') {
        json.u8(text[at++]);
      } else if (next == '\\' && peek() >= 0) {
        json.u8(next).u8(text[at++]);
      } else if (next == '"') {
        json.u8('\\').u8(next);
      } else if (next < ' ') {
        json.u8('\\').u8('u').u8('0').u8('0').u8('0' + (next >> 4));
        json.u8(Character.forDigit(next & 15, 16));
      } else {
        json.u8(next);
      }
    }
    at++;
    return (PackedNode) json(json.u8('"').toByteArray(), "invalid string");
  }

  private JsonNode json(byte[] json, String problem) {
    try {
      return JsonParser.parse(json, budget);
    } catch (InvalidJsonException e) {
      throw error(problem);
    }
  }

  // ---------------------------------------------------------------- input

  /** The next byte, or −1 at the end. */
  private int peek() {
    return at < text.length ? text[at] & 0xff : -1;
  }

  private int skipSpace() {
    while (peek() == ' ' || peek() == '\t' || peek() == '\n' || peek() == '\r') {
      at++;
    }
    return peek();
  }

  private boolean accept(String symbol) {
    for (int i = 0; i < symbol.length(); i++) {
      if (at + i >= text.length || text[at + i] != symbol.charAt(i)) {
        return false;
      }
    }
    at += symbol.length();
    return true;
  }

  private boolean acceptToken(String symbol) {
    skipSpace();
    return accept(symbol);
  }

  private void expect(String symbol) {
    if (!acceptToken(symbol)) {
      throw error("expected '" + symbol + "'");
    }
  }

  private CommandException error(String problem) {
    return new CommandException("ERR invalid path at position " + (at + 1) + ": " + problem);
  }
}
