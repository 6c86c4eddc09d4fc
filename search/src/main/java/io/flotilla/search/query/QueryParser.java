package io.flotilla.search.query;

import io.flotilla.search.common.SearchLimit;
import io.flotilla.search.common.TextCursor;
import io.flotilla.search.document.Layout;
import io.flotilla.search.match.Clause;
import io.flotilla.search.match.Selection;
import io.flotilla.search.schema.FieldFlag;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * Parses a query by recursive descent.
 *
 * <pre>
 *   query   := group [=&gt;[KNN …]]
 *   group   := a union of intersections of operands; in dialect 1, an intersection of unions
 *   operand := -operand | ~operand | &#64;field:operand | atom [=&gt;{attributes}]
 *   atom    := (group) | * | {tags} | [range] | ismissing(&#64;field) | text
 * </pre>
 *
 * <p>In dialect 1, consecutive words are one atom, and a field also applies to a union after it.
 */
public final class QueryParser {
  /** Punctuation that only separates words. */
  private static final String SEPARATORS = "!#&+,./<=>?^`\177";

  private final TextCursor in;
  private final QueryOptions options;
  private final TextParser text;
  private final VectorParser vectors;

  private QueryParser(String query, QueryOptions options) {
    this.in = new TextCursor(query, options.budget());
    this.options = options;
    this.text = new TextParser(in, options);
    this.vectors = new VectorParser(in, options);
  }

  /** Parses a query, after all options of its command. */
  public static Selection parse(String query, QueryOptions options) {
    return new QueryParser(query, options).query();
  }

  private Selection query() {
    Clause clause = peek() == TextCursor.END ? Clause.NONE : group(options.defaultScope());
    Selection.Nearest nearest = in.accept("=>", "[", "KNN") ? vectors.nearest() : null;
    in.expectEnd();
    return new Selection(options.restricted(clause), nearest, vectors.distances());
  }

  private Clause group(Scope scope) {
    return options.isDialect1()
        ? intersection(() -> union(() -> operand(scope)))
        : union(() -> intersection(() -> operand(scope)));
  }

  private Clause union(Supplier<Clause> element) {
    List<Clause> clauses = new ArrayList<>();
    do {
      clauses.add(element.get());
    } while (peek() == '|' && in.accept("|"));
    return Clause.or(clauses);
  }

  private Clause intersection(Supplier<Clause> element) {
    List<Clause> clauses = new ArrayList<>();
    do {
      clauses.add(element.get());
    } while (peek() != TextCursor.END && "|)=".indexOf(peek()) < 0);
    return Clause.and(clauses, options.proximity());
  }

  private Clause operand(Scope scope) {
    int next = peek();
    if ((next != '-' && next != '~' && next != '@') || text.isAtNegativeNumber()) {
      return withAttributes(atom(scope));
    }
    in.next();
    if (next == '@') {
      return in.nested(SearchLimit.QUERY_DEPTH, this::fieldOperand);
    }
    in.countTerm();
    Clause inner = in.nested(SearchLimit.QUERY_DEPTH, () -> operand(scope));
    return next == '-' ? inner.negated() : inner.optional();
  }

  private Clause fieldOperand() {
    List<String> names = new ArrayList<>();
    do {
      names.add(Scope.readName(in));
    } while (in.accept("|"));
    Scope scope = options.scope(names, !options.isDialect1());
    if (!in.accept(":")) {
      in.countTerm();
      return withAttributes(Ranges.comparison(scope, in, options));
    }
    List<Clause> alternatives = new ArrayList<>();
    boolean coversUnion = options.isDialect1() && TextParser.startsWord(peek());
    do {
      alternatives.add(operand(scope));
    } while (coversUnion && in.acceptBefore("|", TextParser::startsWord));
    return Clause.or(alternatives);
  }

  private Clause withAttributes(Clause clause) {
    Attributes attributes = new Attributes().parse(in, options);
    if (attributes.distanceName != null) {
      throw in.error("YIELD_DISTANCE_AS must follow a vector clause");
    }
    return attributes.applyTo(clause, options.proximity());
  }

  private Clause atom(Scope scope) {
    if (in.accept("(")) {
      Clause group = in.nested(SearchLimit.QUERY_DEPTH, () -> group(scope));
      in.expect(")");
      return group;
    }
    if (scope.isNamed() && in.accept("{")) {
      return new TagParser(in, options, scope).parse();
    }
    if (scope.isNamed() && in.accept("[")) {
      in.countTerm();
      return in.accept("VECTOR_RANGE")
          ? vectors.range(scope)
          : Ranges.bracketed(scope, in, options);
    }
    if (in.accept("ismissing", "(", "@")) {
      return missing();
    }
    if (peek() == '*' && !TextParser.startsWord(in.ahead(1))) {
      in.countTerm();
      in.next();
      return Clause.ALL;
    }
    boolean joinsWords = options.isDialect1() && TextParser.startsWord(peek());
    List<Clause> words = new ArrayList<>();
    do {
      words.add(text.parse(scope));
    } while (joinsWords && (TextParser.startsWord(peek()) || text.isAtNegativeNumber()));
    return Clause.and(words, options.proximity());
  }

  private Clause missing() {
    in.countTerm();
    Scope scope = options.scope(List.of(Scope.readName(in)), true);
    in.expect(")");
    scope.require(FieldFlag.INDEXMISSING);
    return Clause.term(Layout.missing(scope.fields().iterator().next()));
  }

  /** Skips spaces and separators. Single quotes enclose a phrase only in dialect 2. */
  private int peek() {
    while ((SEPARATORS.indexOf(in.peek()) >= 0 && !in.isAt("=>"))
        || (options.isDialect1() && in.peek() == '\'')) {
      in.next();
    }
    return in.peek();
  }
}
