package io.flotilla.search.aggregate;

import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.Budget;
import io.flotilla.search.common.Page;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.SearchLimit;
import io.flotilla.search.common.TextCursor;
import io.flotilla.search.common.Utf8;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.expression.Expression;
import io.flotilla.search.expression.ExpressionParser;
import io.flotilla.search.match.Selection;
import io.flotilla.search.query.HybridQuery;
import io.flotilla.search.schema.FieldPath;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.search.schema.Property;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Parses the steps of an aggregation. Names are resolved at the end, when the query is known. */
public final class PipelineParser {
  private record Reduce(String name, List<String> arguments, String alias) {}

  private final Columns columns;
  private final Budget budget;
  private final UnaryOperator<String> parameters;
  private final List<Runnable> unresolved = new ArrayList<>();
  private final List<Step> steps = new ArrayList<>();
  private Set<String> computed = Set.of();
  private boolean addsScores;
  private boolean hasLoad;
  private long expressionBytes;

  /** Starts an empty pipeline. The function returns the value of a parameter. */
  public PipelineParser(
      IndexDefinition definition, UnaryOperator<String> parameters, Budget budget) {
    this.budget = budget;
    this.columns = new Columns(definition, budget);
    this.parameters = parameters;
  }

  /** Reads the arguments of an option, or returns false if it does not belong to the pipeline. */
  public boolean parse(String option, ArgumentCursor in) {
    switch (option) {
      case "ADDSCORES" -> addsScores = true;
      case "LOAD" -> {
        hasLoad = true;
        unresolved.add(in.accept("*") ? columns::loadAll : load(in.nextCounted()));
      }
      case "APPLY" -> {
        String text = in.next();
        String name = in.accept("AS") ? in.next() : text;
        unresolved.add(
            () -> steps.add(new Step.Apply(expression(text), columns.define(name, columns.add()))));
      }
      case "FILTER" -> {
        String text = in.next();
        unresolved.add(() -> steps.add(new Step.Filter(expression(text))));
      }
      case "LIMIT" -> {
        Page page = Page.parse(in);
        unresolved.add(() -> steps.add(new Step.Limit(page)));
      }
      case "SORTBY" ->
          unresolved.add(
              sort(
                  in.nextCounted(),
                  in.accept("MAX") ? SearchLimit.RESULTS.check(in.nextLong(0)) : 0));
      case "GROUPBY" -> unresolved.add(group(in.nextCounted().rest(), reducers(in)));
      default -> {
        return false;
      }
    }
    SearchLimit.STEPS.check(unresolved.size());
    return true;
  }

  /** Whether the pipeline has ADDSCORES. */
  public boolean addsScores() {
    return addsScores;
  }

  /** Completes the pipeline for this query. */
  public Pipeline build(Selection selection) {
    computed = new HashSet<>(selection.distances().keySet());
    selection
        .distances()
        .forEach((name, target) -> columns.define(name, columns.load(hit -> hit.distance(target))));
    if (addsScores) {
      computed.add("__score");
      columns.define("__score", columns.use(columns.load(hit -> Datum.of(hit.score()))));
    }
    SortStep nearest = selection.nearest() == null ? null : byDistance(selection.nearest());
    unresolved.forEach(Runnable::run);
    return new Pipeline(selection, addsScores, columns, steps, nearest);
  }

  /** Completes the pipeline of FT.HYBRID. Without LOAD, its rows have their keys and scores. */
  public Fusion build(HybridQuery query) {
    computed = new HashSet<>(Set.of("__score"));
    if (!hasLoad) {
      columns.resolve(FieldPath.KEY);
    }
    int firstScore = addScore(query.textScoreName());
    addScore(query.vectorScoreName());
    int combined = addScore(query.combinedScoreName());
    columns.offer("__score", combined);
    if (!hasLoad && query.combinedScoreName() == null) {
      columns.resolve("__score");
    }
    unresolved.forEach(Runnable::run);
    if (steps.stream().noneMatch(Step.Limit.class::isInstance)) {
      steps.add(new Step.Limit(Page.DEFAULT));
    }
    return new Fusion(query, columns, firstScore, Pipeline.withSortLimits(steps));
  }

  private int addScore(@Nullable String name) {
    if (name != null && !computed.add(name) && !name.equals("__score")) {
      throw SearchErrors.duplicateProperty(name);
    }
    return name == null ? columns.add() : columns.define(name, columns.add());
  }

  private SortStep byDistance(Selection.Nearest nearest) {
    int column = columns.use(columns.load(hit -> hit.distance(nearest.target())));
    return new SortStep(List.of(new SortStep.Key(column, false)), nearest.count());
  }

  private Expression expression(String text) {
    expressionBytes += text.length();
    SearchLimit.QUERY_BYTES.check(expressionBytes);
    return ExpressionParser.parse(new TextCursor(text, budget), columns::resolve, parameters);
  }

  private Runnable load(ArgumentCursor in) {
    return () -> {
      while (in.hasNext()) {
        String name = Property.name(in.next());
        int column = computed.contains(name) ? columns.resolve(name) : columns.loadProperty(name);
        columns.define(in.accept("AS") ? in.next() : name, column);
      }
    };
  }

  private Runnable sort(ArgumentCursor in, int max) {
    return () -> {
      List<SortStep.Key> keys = new ArrayList<>();
      while (in.hasNext()) {
        keys.add(new SortStep.Key(columns.resolve(in.next()), in.nextIsDescending()));
        SearchLimit.PROPERTIES.check(keys.size());
      }
      // Query builders send these two in either order.
      boolean followsLimit = !steps.isEmpty() && steps.getLast() instanceof Step.Limit;
      steps.add(
          steps.size() - (followsLimit ? 1 : 0),
          new SortStep(keys, max == 0 ? SortStep.UNLIMITED : max));
    };
  }

  private static List<Reduce> reducers(ArgumentCursor in) {
    List<Reduce> reducers = new ArrayList<>();
    while (in.accept("REDUCE")) {
      String name = in.nextOption();
      List<String> arguments = in.nextCounted().rest();
      String generated =
          "__generated_alias"
              + name
              + arguments.stream().map(Property::name).collect(Collectors.joining(","));
      reducers.add(
          new Reduce(name, arguments, in.accept("AS") ? in.next() : Utf8.lower(generated)));
      SearchLimit.PROPERTIES.check(reducers.size());
    }
    return reducers;
  }

  private Runnable group(List<String> properties, List<Reduce> clauses) {
    return () -> {
      Map<String, Integer> output = new LinkedHashMap<>();
      properties.forEach(
          property -> output.put(Property.name(property), columns.resolve(property)));
      List<Integer> keys = List.copyOf(output.values());
      Map<Integer, Reducer> reducers = new LinkedHashMap<>();
      for (Reduce clause : clauses) {
        int column = columns.add();
        reducers.put(
            column,
            Reducer.parse(
                clause.name, ArgumentCursor.of(clause.name, clause.arguments), columns::resolve));
        if (output.put(clause.alias, column) != null) {
          throw SearchErrors.duplicateProperty(clause.alias);
        }
      }
      columns.group(output);
      steps.add(new GroupStep(keys, reducers));
    };
  }
}
