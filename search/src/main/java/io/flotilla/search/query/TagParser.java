package io.flotilla.search.query;

import io.flotilla.search.common.TextCursor;
import io.flotilla.search.common.Utf8;
import io.flotilla.search.match.Clause;
import io.flotilla.search.match.FieldClauses;
import io.flotilla.search.match.TermPattern;
import io.flotilla.search.match.WildcardPattern;
import io.flotilla.search.schema.FieldFlag;
import io.flotilla.search.schema.FieldType;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/** Parses a list of tags. Only {@code |} and the closing brace must be escaped inside a tag. */
final class TagParser {
  private final TextCursor in;
  private final QueryOptions options;
  private final Scope scope;
  private final List<String> exact = new ArrayList<>();
  private final List<Clause> clauses = new ArrayList<>();

  TagParser(TextCursor in, QueryOptions options, Scope scope) {
    this.in = in;
    this.options = options;
    this.scope = scope;
  }

  /** Parses what follows the opening brace. */
  Clause parse() {
    do {
      in.countTerm();
      parseTag();
    } while (in.accept("|"));
    in.expect("}");
    List<String> tags = List.copyOf(exact);
    if (!tags.isEmpty()) {
      clauses.add(scope.any(FieldType.TAG, field -> FieldClauses.tags(field, tags)));
    }
    return Clause.or(clauses);
  }

  private void parseTag() {
    if (in.isAt("w'")) {
      addPattern(
          new TextParser(in, options).wildcard(),
          text -> WildcardPattern.parse(text, options.isLevel5));
      return;
    }
    boolean anyStart = in.accept("*");
    String tag =
        switch (in.peek()) {
          case '"', '\'' -> TextCursor.unescape(in.readQuotedRaw());
          case '$' -> options.value(in, "a tag", TextCursor::isWordCharacter);
          default -> unquoted();
        };
    boolean anyEnd = in.accept("*");
    if (anyStart || anyEnd) {
      addPattern(tag, text -> WildcardPattern.around(anyStart, text, anyEnd));
    } else {
      if (tag.isEmpty()) {
        scope.require(FieldFlag.INDEXEMPTY);
      }
      exact.add(tag);
    }
  }

  /** Reads words and the spaces between them. */
  private String unquoted() {
    StringBuilder tag = new StringBuilder(in.read("a tag", TagParser::isTagCharacter));
    while (true) {
      StringBuilder spaces = new StringBuilder();
      while (in.ahead(0) != TextCursor.END && in.ahead(0) <= ' ') {
        spaces.append(in.next());
      }
      if (!isTagCharacter(in.ahead(0))) {
        return tag.toString();
      }
      tag.append(spaces).append(in.read("a tag", TagParser::isTagCharacter));
    }
  }

  private static boolean isTagCharacter(int c) {
    return c > ' ' && c != '|' && c != '}' && c != '*';
  }

  private void addPattern(String text, Function<String, TermPattern> parser) {
    TermPattern exactCase = parser.apply(text);
    TermPattern lowerCase = parser.apply(Utf8.lower(text));
    clauses.add(
        scope.any(
            FieldType.TAG,
            field -> (field.has(FieldFlag.CASESENSITIVE) ? exactCase : lowerCase).in(field)));
  }
}
