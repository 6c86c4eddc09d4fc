package io.flotilla.search.query;

import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.Budget;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.SearchLimit;
import io.flotilla.search.common.TextCursor;
import io.flotilla.search.document.Stemmer;
import io.flotilla.search.match.Clause;
import io.flotilla.search.match.FieldClauses;
import io.flotilla.search.match.Highlighter;
import io.flotilla.search.match.Proximity;
import io.flotilla.search.match.Scoring;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.search.schema.Language;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/** The options that SEARCH and AGGREGATE share. It is used only while one command is parsed. */
public final class QueryOptions {
  /** The timeout of a request that has none. */
  public static final long DEFAULT_TIMEOUT_MILLIS = 5000;

  private static final long MAX_TIMEOUT_MILLIS = TimeUnit.HOURS.toMillis(1);

  private final IndexDefinition definition;
  private final Map<String, String> parameters = new HashMap<>();
  private final List<Clause> restrictions = new ArrayList<>();
  private final Budget budget;
  private Scope defaultScope;
  private Language language;
  private Set<String> stopWords;
  private @Nullable Stemmer stemmer;
  private boolean isVerbatim;
  private long dialect = 1;

  /** Whether {@code -19} is a negation and {@code ?} is one byte, as at that feature level. */
  final boolean isLevel5;

  private long timeoutMillis = DEFAULT_TIMEOUT_MILLIS;
  private long substitutedBytes;
  private String scorer = "BM25STD";
  private double tanhFactor = 4;
  private Proximity proximity = Proximity.ANY;

  /** Starts with the defaults of an index. */
  public QueryOptions(IndexDefinition definition, boolean isLevel5, Budget budget) {
    this.isLevel5 = isLevel5;
    this.budget = budget;
    this.definition = definition;
    this.defaultScope = new Scope(definition.fields(), false, false);
    this.language = definition.options().language();
    this.stopWords = definition.options().stopWords();
  }

  /** Reads the values of an option, or throws if it is unknown. */
  public void parse(String option, ArgumentCursor in) {
    switch (option) {
      case "PARAMS" -> parseParameters(in.nextCounted());
      case "DIALECT" -> {
        dialect = in.nextLong(1);
        // Dialects 3 and 4 differ from 2 only in returning all values of a JSON path.
        if (dialect > 4 || (dialect > 2 && definition.options().isJson())) {
          throw SearchErrors.unsupported("DIALECT " + dialect + (dialect > 4 ? "" : " on JSON"));
        }
      }
      case "TIMEOUT" -> timeoutMillis = in.nextLong(0);
      case "VERBATIM" -> isVerbatim = true;
      case "NOSTOPWORDS" -> stopWords = Set.of();
      case "LANGUAGE" -> language = Language.parse(in.next());
      case "INFIELDS" ->
          defaultScope = new Scope(scope(in.nextCounted().rest(), true).fields(), false, false);
      case "INKEYS" -> {
        List<String> keys = in.nextCounted().rest();
        SearchLimit.TERMS.check(keys.size());
        restrict(FieldClauses.keys(keys));
      }
      case "FILTER" ->
          restrict(Ranges.numeric(scope(List.of(in.next()), true), in.next(), in.next()));
      case "GEOFILTER" -> restrict(Ranges.circle(scope(List.of(in.next()), true), in));
      case "SCORER" -> scorer = in.next();
      case "BM25STD_TANH_FACTOR" -> tanhFactor = (double) in.nextLong(1);
      case "SLOP" -> proximity = proximity.withSlop(in.nextLong(-1));
      case "INORDER" -> proximity = new Proximity(proximity.slop(), true);
      case "WITHCOUNT", "WITHOUTCOUNT" -> {}
      case "EXPANDER", "EXPLAINSCORE", "PAYLOAD", "FORMAT" ->
          throw SearchErrors.unsupported(option);
      default -> throw in.unknown();
    }
  }

  /** The scorer for the matches of a clause. */
  public Scoring scoring(Clause clause, boolean scoresOnlyText) {
    return Scoring.of(
        Scoring.Formula.parse(scorer), tanhFactor, definition, clause, scoresOnlyText);
  }

  /** The highlighter for the terms of a clause. */
  public Highlighter highlighter(
      Clause clause, Highlighter.@Nullable Tags tags, Highlighter.@Nullable Summary summary) {
    if (!Collections.disjoint(definition.options().hints(), List.of("NOHL", "NOOFFSETS"))) {
      throw new CommandException(
          new Reply.Error("Cannot use HIGHLIGHT or SUMMARIZE: the index has NOHL or NOOFFSETS"));
    }
    return new Highlighter(clause.terms(), language, stopWords, tags, summary);
  }

  Proximity proximity() {
    return proximity;
  }

  private void parseParameters(ArgumentCursor in) {
    while (in.hasNext()) {
      String name = in.next();
      if (parameters.put(name, in.next()) != null) {
        throw in.invalid("duplicate parameter " + SearchErrors.quoted(name));
      }
      SearchLimit.TERMS.check(parameters.size());
    }
  }

  private void restrict(Clause clause) {
    restrictions.add(clause.weighted(0));
    SearchLimit.TERMS.check(restrictions.size());
  }

  /** The request's timeout. TIMEOUT 0 selects the maximum. */
  public long timeoutMillis() {
    return timeoutMillis == 0 ? MAX_TIMEOUT_MILLIS : Math.min(timeoutMillis, MAX_TIMEOUT_MILLIS);
  }

  /** The value of a parameter. Every use counts, so that repeating one cannot multiply its size. */
  public String parameter(String name) {
    String value = parameters.get(name);
    if (value == null) {
      throw new CommandException("No such parameter " + SearchErrors.quoted(name));
    }
    substitutedBytes += value.length();
    SearchLimit.PARAMETER_BYTES.check(substitutedBytes);
    budget.hold(TextCursor.BYTES_PER_CHARACTER * value.length());
    return value;
  }

  /** Reads a parameter's name and returns its value, or else reads a literal. */
  String value(TextCursor in, String expected, IntPredicate literal) {
    return in.accept("$")
        ? parameter(in.read("a parameter", TextCursor::isWordCharacter))
        : in.read(expected, literal);
  }

  /** Resolves the names of fields. Unless it is strict, an unknown field matches nothing. */
  Scope scope(List<String> names, boolean isStrict) {
    List<FieldDefinition> fields = new ArrayList<>();
    for (String name : new LinkedHashSet<>(names)) {
      FieldDefinition field = definition.field(name);
      if (field != null) {
        fields.add(field);
      } else if (isStrict) {
        throw SearchErrors.unknown("field", name);
      }
    }
    return new Scope(fields, true, isStrict);
  }

  Budget budget() {
    return budget;
  }

  Scope defaultScope() {
    return defaultScope;
  }

  /** Adds INKEYS, FILTER and GEOFILTER to a query. */
  Clause restricted(Clause query) {
    return query.equals(Clause.OMITTED)
        ? query
        : Clause.and(List.of(query, Clause.and(restrictions)));
  }

  boolean isDialect1() {
    return dialect == 1;
  }

  Set<String> stopWords() {
    return stopWords;
  }

  /** The stem of a word, or null for VERBATIM. */
  @Nullable String stem(String word) {
    if (stemmer == null) {
      stemmer = new Stemmer(language);
    }
    return isVerbatim ? null : stemmer.stem(word);
  }
}
