package io.flotilla.search.query;

import io.flotilla.search.common.SearchLimit;
import io.flotilla.search.common.TextCursor;
import io.flotilla.search.common.Utf8;
import io.flotilla.search.document.Words;
import io.flotilla.search.match.Clause;
import io.flotilla.search.match.FuzzyPattern;
import io.flotilla.search.match.TermPattern;
import io.flotilla.search.match.TextTerm;
import io.flotilla.search.match.WildcardPattern;
import io.flotilla.search.schema.FieldFlag;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Parses the terms that search TEXT fields: words, phrases, patterns and fuzzy words. */
record TextParser(TextCursor in, QueryOptions options) {
  private static final int MAX_EDITS = 3;

  /** Whether a word or a parameter can start with this character. */
  static boolean startsWord(int c) {
    return c == '\\' || c == '$' || TextCursor.isWordCharacter(c);
  }

  /** Whether a minus sign and a whole word of digits follow, which is no negation. */
  boolean isAtNegativeNumber() {
    if (in.peek() != '-' || options.isLevel5) {
      return false;
    }
    int end = 1;
    while (in.ahead(end) >= '0' && in.ahead(end) <= '9') {
      end++;
    }
    return end > 1 && !startsWord(in.ahead(end)) && in.ahead(end) != '*';
  }

  Clause parse(Scope scope) {
    in.countTerm();
    if (in.isAt("w'") && !options.isDialect1()) {
      return pattern(scope, WildcardPattern.parse(Utf8.lower(wildcard()), options.isLevel5));
    }
    return switch (in.peek()) {
      case '"', '\'' -> phrase(scope);
      case '%' -> fuzzy(scope);
      case '-' -> negativeNumber(scope);
      default -> wordOrAffix(scope);
    };
  }

  /** Reads {@code w'pattern'}. */
  String wildcard() {
    in.next();
    String pattern = in.readQuotedRaw();
    return pattern.startsWith("$") ? options.parameter(pattern.substring(1)) : pattern;
  }

  private Clause wordOrAffix(Scope scope) {
    // Omitting a parameter would let its value remove a condition.
    boolean isLiteral = in.peek() != '$';
    boolean anyStart = in.accept("*");
    String word = word();
    boolean anyEnd = in.ahead(0) == '*';
    // An apostrophe after a word starts no phrase.
    if (anyEnd || in.ahead(0) == '\'') {
      in.next();
    }
    if (anyStart || anyEnd) {
      return pattern(scope, WildcardPattern.around(anyStart, word, anyEnd));
    }
    String stem = options.stem(word);
    Clause clause = TextTerm.word(scope.text(), word, stem);
    return isLiteral && options.stopWords().contains(word) ? Clause.OMITTED : clause;
  }

  /** A document's word keeps the sign only if that is escaped. */
  private Clause negativeNumber(Scope scope) {
    in.next();
    String digits = word();
    return Clause.or(
        Stream.of(digits, "-" + digits)
            .<Clause>map(word -> TextTerm.word(scope.text(), word, null))
            .toList());
  }

  private Clause phrase(Scope scope) {
    String text = in.readQuotedRaw();
    List<String> words = new ArrayList<>();
    if (text.isEmpty()) {
      scope.require(FieldFlag.INDEXEMPTY);
      words.add("");
    }
    Words.forEach(
        text,
        options.stopWords(),
        word -> {
          in.countTerm();
          words.add(word);
          SearchLimit.PHRASE_WORDS.check(words.size());
        });
    Clause clause = TextTerm.phrase(scope.text(), words);
    return words.isEmpty() ? Clause.OMITTED : clause;
  }

  private Clause fuzzy(Scope scope) {
    int edits = 0;
    while (edits < MAX_EDITS && in.accept("%")) {
      edits++;
    }
    String word = word();
    in.expect("%".repeat(edits));
    return pattern(scope, new FuzzyPattern(word, edits));
  }

  private String word() {
    return Utf8.lower(options.value(in, "a word", TextCursor::isWordCharacter));
  }

  private static Clause pattern(Scope scope, TermPattern pattern) {
    return TextTerm.pattern(scope.text(), pattern);
  }
}
