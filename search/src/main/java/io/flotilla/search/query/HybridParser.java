package io.flotilla.search.query;

import static java.util.Objects.requireNonNullElse;

import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.SearchLimit;
import io.flotilla.search.match.Clause;
import io.flotilla.search.match.FieldClauses;
import io.flotilla.search.match.Selection;
import io.flotilla.search.match.VectorTarget;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.Property;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Parses the SEARCH, VSIM and COMBINE clauses of FT.HYBRID. */
public final class HybridParser {
  private static final String YIELD = "YIELD_SCORE_AS";

  private final QueryOptions options;
  private final String text;
  private final String field;
  private final String vector;
  private @Nullable String filter;
  private @Nullable String textScoreName;
  private @Nullable String vectorScoreName;
  private @Nullable String combinedScoreName;
  private final Attributes attributes = new Attributes();
  private int neighbors = 10;
  private double radius = Double.POSITIVE_INFINITY;
  private int window = 20;
  private boolean isLinear;
  private double textWeight = 0.3;
  private double vectorWeight = 0.7;
  private double rankConstant = 60;

  /** Reads SEARCH and VSIM, which start the command. */
  public HybridParser(ArgumentCursor in, QueryOptions options) {
    this.options = options;
    options.parse("DIALECT", ArgumentCursor.of("DIALECT", List.of("2")));
    if (!in.accept("SEARCH")) {
      throw in.invalid("expected SEARCH");
    }
    text = in.next();
    while (!in.accept("VSIM")) {
      switch (in.nextOption()) {
        case "SCORER" -> options.parse("SCORER", in);
        case "BM25STD_TANH_FACTOR" -> options.parse("BM25STD_TANH_FACTOR", in);
        case YIELD -> textScoreName = in.next();
        default -> throw in.unknown();
      }
    }
    field = Property.name(in.next());
    vector = in.next();
    parseVectorOptions(in);
  }

  private void parseVectorOptions(ArgumentCursor in) {
    while (true) {
      if (in.accept("KNN")) {
        parseMethod(in.nextCounted());
      } else if (in.accept("RANGE")) {
        parseMethod(in.nextCounted());
        if (Double.isInfinite(radius)) {
          throw in.invalid("RADIUS is missing");
        }
      } else if (in.accept(YIELD)) {
        vectorScoreName = in.next();
      } else if (filter == null && in.accept("FILTER")) {
        String countOrQuery = in.next();
        filter = countOrQuery.matches("[135]") ? in.next() : countOrQuery;
      } else if (in.accept("POLICY")) {
        if (!Set.of("ADHOC", "BATCHES").contains(in.next().toUpperCase(Locale.ROOT))) {
          throw SearchErrors.badArgument("POLICY", "expected ADHOC or BATCHES");
        }
      } else if (in.accept("BATCH_SIZE")) {
        attributes.set("BATCH_SIZE", in.next());
      } else {
        return;
      }
    }
  }

  private void parseMethod(ArgumentCursor in) {
    while (in.hasNext()) {
      String option = in.nextOption();
      switch (option) {
        case "K" -> neighbors = SearchLimit.NEIGHBORS.check(in.nextLong(1));
        case "RADIUS" -> radius = in.nextDouble();
        case YIELD -> vectorScoreName = in.next();
        case "EF_RUNTIME", "EPSILON", "SHARD_K_RATIO" -> attributes.set(option, in.next());
        default -> throw in.unknown();
      }
    }
  }

  /** Reads what follows COMBINE. */
  public void parseCombination(ArgumentCursor command) {
    isLinear = command.accept("LINEAR");
    if (!isLinear && !command.accept("RRF")) {
      throw command.invalid("expected RRF or LINEAR");
    }
    Set<String> given = new TreeSet<>();
    for (ArgumentCursor in = command.nextCounted(); in.hasNext(); ) {
      String option = in.nextOption();
      if (isLinear ? option.equals("CONSTANT") : option.equals("ALPHA") || option.equals("BETA")) {
        throw in.unknown();
      }
      given.add(option);
      switch (option) {
        case "WINDOW" -> window = SearchLimit.NEIGHBORS.check(in.nextLong(1));
        case "CONSTANT" -> rankConstant = in.nextDouble();
        case "ALPHA" -> textWeight = in.nextDouble();
        case "BETA" -> vectorWeight = in.nextDouble();
        case YIELD -> combinedScoreName = in.next();
        default -> throw in.unknown();
      }
    }
    if (given.contains("ALPHA") != given.contains("BETA")) {
      throw new CommandException(
          new Reply.Error("Missing value for " + (given.contains("ALPHA") ? "BETA" : "ALPHA")));
    }
    if (command.accept(YIELD)) {
      combinedScoreName = command.next();
    }
  }

  /** Parses the queries, after all options of the command. */
  public HybridQuery build() {
    Clause matches = withoutNeighbors(text);
    Clause candidates = withoutNeighbors(requireNonNullElse(filter, "*"));
    FieldDefinition definition = options.scope(List.of(field), true).vectorField();
    if (!vector.startsWith("$")) {
      throw SearchErrors.badArgument("VSIM", "expected a parameter with the vector");
    }
    byte[] blob = Ascii.bytes(options.parameter(vector.substring(1)));
    VectorTarget target =
        new VectorTarget(definition, definition.vector().decode(blob), (float) radius);
    boolean isRange = Double.isFinite(radius);
    int limit = isRange ? window : Math.min(neighbors, window);
    return new HybridQuery(
        Selection.of(matches),
        options.scoring(matches, /* scoresOnlyText= */ !matches.equals(Clause.ALL)),
        isRange
            ? Selection.of(Clause.and(List.of(candidates, FieldClauses.near(target))))
            : new Selection(candidates, VectorParser.nearest(target, limit, attributes), Map.of()),
        target,
        window,
        limit,
        isLinear,
        textWeight,
        vectorWeight,
        rankConstant,
        textScoreName,
        vectorScoreName,
        combinedScoreName);
  }

  private Clause withoutNeighbors(String query) {
    Selection selection = QueryParser.parse(query, options);
    if (!selection.distances().isEmpty()) {
      throw SearchErrors.badArgument("FT.HYBRID", "only VSIM can search for a vector");
    }
    return selection.clause();
  }
}
