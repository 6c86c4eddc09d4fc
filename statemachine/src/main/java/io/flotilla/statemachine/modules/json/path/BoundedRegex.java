package io.flotilla.statemachine.modules.json.path;

import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.modules.json.document.JsonBudget;
import io.flotilla.statemachine.modules.json.document.JsonKind;
import io.flotilla.statemachine.modules.json.document.JsonNode;
import io.flotilla.statemachine.modules.json.document.JsonStrings;
import java.nio.charset.StandardCharsets;

/**
 * The regular expression of {@code =~}, in RE2's syntax. RE2/J matches in linear time, but expands
 * counted repetitions and recurses over the result. The size of the program is therefore bounded
 * from the pattern's text, before it is compiled.
 */
final class BoundedRegex {
  private static final int MAX_PATTERN_BYTES = 1000;
  private static final int MAX_INSTRUCTIONS = 1000;
  private static final int MAX_GROUP_DEPTH = 64;

  private static final int COMPILE_STEPS_PER_INSTRUCTION = 100;
  private static final int BYTES_PER_INSTRUCTION = 160;
  private static final int MATCH_STEPS_PER_INSTRUCTION = 2;

  /** A class such as {@code \pL} has hundreds of ranges, which are copied and sorted. */
  private static final int INSTRUCTIONS_PER_UNICODE_CLASS = 200;

  /**
   * The end of the Cyrillic block. RE2/J folds case with the JDK's tables. Above this, they differ
   * between JDK versions, and have characters on which its folding never terminates.
   */
  private static final char MAX_FOLDED_CHARACTER = 0x52f;

  // The capitals that Unicode 16 gave to two characters below that limit.
  private static final char CAPITAL_RAMS_HORN = 0xa7cb;
  private static final char CAPITAL_LAMBDA_WITH_STROKE = 0xa7dc;
  private static final char REPLACEMENT = 0xfffd;

  private final Pattern pattern;
  private final long instructions;
  private final boolean ignoresCase;

  private BoundedRegex(Pattern pattern, long instructions, boolean ignoresCase) {
    this.pattern = pattern;
    this.instructions = instructions;
    this.ignoresCase = ignoresCase;
  }

  /**
   * Compiles a JSON string.
   *
   * @throws CommandException if it is invalid or exceeds a limit
   */
  static BoundedRegex compile(JsonNode string, JsonBudget budget) {
    budget.work(JsonStrings.scanSteps(string));
    if (JsonStrings.length(string) > MAX_PATTERN_BYTES) {
      throw error("longer than " + MAX_PATTERN_BYTES + " bytes");
    }
    String text = new String(JsonStrings.content(string), StandardCharsets.UTF_8);
    boolean ignoresCase = mayIgnoreCase(text);
    if (ignoresCase
        && (text.contains("\\x{") || text.chars().anyMatch(c -> c > MAX_FOLDED_CHARACTER))) {
      throw error("(?i) supports only Latin, Greek and Cyrillic characters, without \\x{...}");
    }
    long instructions = instructionBound(text);
    long size = instructions + text.length();
    for (int i = 1; i < text.length(); i++) {
      boolean isClass = text.startsWith("\\p", i - 1) || text.startsWith("\\P", i - 1);
      size +=
          isClass || (ignoresCase && text.charAt(i) == '-') ? INSTRUCTIONS_PER_UNICODE_CLASS : 0;
    }
    budget.work(size * COMPILE_STEPS_PER_INSTRUCTION);
    budget.memory(size * BYTES_PER_INSTRUCTION);
    try {
      return new BoundedRegex(Pattern.compile(text), instructions, ignoresCase);
    } catch (PatternSyntaxException e) {
      throw error(e.getDescription());
    }
  }

  /** Whether the value is a string, of which some part matches. */
  boolean isFoundIn(JsonNode value, JsonBudget budget) {
    if (value.kind() != JsonKind.STRING) {
      return false;
    }
    budget.work(MATCH_STEPS_PER_INSTRUCTION * instructions * (value.size() + 1));
    String text = new String(JsonStrings.content(value), StandardCharsets.UTF_8);
    if (ignoresCase) {
      text =
          text.replace(CAPITAL_RAMS_HORN, REPLACEMENT)
              .replace(CAPITAL_LAMBDA_WITH_STROKE, REPLACEMENT);
    }
    return pattern.matcher(text).find();
  }

  private static boolean mayIgnoreCase(String text) {
    for (int at = text.indexOf("(?"); at >= 0; at = text.indexOf("(?", at + 1)) {
      for (int i = at + 2; i < text.length() && "imsU".indexOf(text.charAt(i)) >= 0; i++) {
        if (text.charAt(i) == 'i') {
          return true;
        }
      }
    }
    return false;
  }

  /** Returns an upper bound on the size of the program, or throws if it exceeds the limit. */
  static long instructionBound(String text) {
    long[] groupStarts = new long[MAX_GROUP_DEPTH];
    int depth = 0;
    long total = 3;
    long last = 0; // the size of the item that a repetition would apply to
    for (int at = 0; at < text.length(); ) {
      char next = text.charAt(at);
      int end = itemEnd(text, at);
      if (next == '(' && end == at + 1) {
        if (depth == MAX_GROUP_DEPTH) {
          throw error("more than " + MAX_GROUP_DEPTH + " nested groups");
        }
        groupStarts[depth++] = total;
        total += 3;
      } else if (next == ')' && depth > 0) {
        last = total - groupStarts[--depth];
      } else if (next == '{' && end > at + 1) {
        long repeated = (last + 1) * (largestNumber(text, at, end) + 1);
        total += repeated - last + (end - at); // a malformed count is literal text
        last = repeated;
      } else if (next == '*' || next == '+' || next == '?' || next == '|') {
        total += 2;
        last += 2;
      } else if (text.startsWith("\\Q", at) || next == '(') {
        // These may produce no item, and a repetition then applies to the one before them.
        total += end - at;
        last = Math.max(last, 1);
      } else {
        total++;
        last = 1;
      }
      if (total > MAX_INSTRUCTIONS) {
        throw error("too large after expanding its repetitions");
      }
      at = end;
    }
    return total;
  }

  /** The end of the escape, class, flags, repetition count or character at this index. */
  private static int itemEnd(String text, int at) {
    if (text.startsWith("\\Q", at)) {
      return after("\\E", text, at + 2);
    }
    return switch (text.charAt(at)) {
      case '\\' -> escapeEnd(text, at);
      case '[' -> classEnd(text, at);
      case '{' -> endOfRun(text, at, at + 1, "0123456789,", '}');
      case '(' -> text.startsWith("(?", at) ? endOfRun(text, at, at + 2, "imsU-", ')') : at + 1;
      default -> at + 1;
    };
  }

  /** The index after a run of these characters and its terminator, or else after the item start. */
  private static int endOfRun(String text, int start, int from, String allowed, char terminator) {
    int at = from;
    while (at < text.length() && allowed.indexOf(text.charAt(at)) >= 0) {
      at++;
    }
    return at < text.length() && text.charAt(at) == terminator ? at + 1 : start + 1;
  }

  private static int escapeEnd(String text, int at) {
    boolean hasBraces = text.startsWith("{", at + 2) && "xpP".indexOf(text.charAt(at + 1)) >= 0;
    return hasBraces ? after("}", text, at) : at + 2;
  }

  /** The index after a class. */
  private static int classEnd(String text, int start) {
    int first = start + (text.startsWith("[^", start) ? 2 : 1);
    int at = first;
    while (at < text.length() && (at == first || text.charAt(at) != ']')) {
      if (text.startsWith("-[:", at)) { // the end of a range, or the start of a named class
        throw error("escape the '[' or the '-' in \"-[:\"");
      }
      if (text.startsWith("[:", at) && text.indexOf(":]", at) >= 0) {
        at = after(":]", text, at);
      } else {
        at = text.charAt(at) == '\\' ? escapeEnd(text, at) : at + 1;
      }
    }
    return at + 1;
  }

  private static int after(String terminator, String text, int from) {
    int at = text.indexOf(terminator, from);
    return at < 0 ? text.length() : at + terminator.length();
  }

  private static long largestNumber(String text, int from, int to) {
    long largest = 0;
    long number = 0;
    for (int i = from; i < to; i++) {
      int digit = Character.digit(text.charAt(i), 10);
      number = digit < 0 ? 0 : Math.min(number * 10 + digit, MAX_INSTRUCTIONS);
      largest = Math.max(largest, number);
    }
    return largest;
  }

  private static CommandException error(String problem) {
    return new CommandException("ERR invalid regular expression: " + problem);
  }
}
