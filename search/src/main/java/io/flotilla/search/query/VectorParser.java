package io.flotilla.search.query;

import static java.util.Objects.requireNonNullElse;

import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.SearchLimit;
import io.flotilla.search.common.TextCursor;
import io.flotilla.search.match.Clause;
import io.flotilla.search.match.FieldClauses;
import io.flotilla.search.match.Selection;
import io.flotilla.search.match.VectorTarget;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.statemachine.bytes.Ascii;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Parses KNN and VECTOR_RANGE, and collects the names of their distances. */
final class VectorParser {
  /** Redis's default of 10 misses too many neighbors. */
  private static final int MIN_CANDIDATES = 50;

  private final TextCursor in;
  private final QueryOptions options;
  private final Map<String, VectorTarget> distances = new LinkedHashMap<>();

  VectorParser(TextCursor in, QueryOptions options) {
    this.in = in;
    this.options = options;
  }

  Map<String, VectorTarget> distances() {
    return Collections.unmodifiableMap(distances);
  }

  /** Parses what follows {@code =>[KNN}. */
  Selection.Nearest nearest() {
    int count =
        SearchLimit.NEIGHBORS.check(ArgumentCursor.parseLong("KNN", Ranges.value(in, options), 0));
    in.expect("@");
    FieldDefinition field = options.scope(List.of(Scope.readName(in)), true).vectorField();
    VectorTarget target = target(field, Float.POSITIVE_INFINITY);
    Attributes attributes = new Attributes();
    while (!in.accept("]")) {
      attributes.set(in.read("]", TextCursor::isWordCharacter), Ranges.value(in, options));
    }
    attributes.parse(in, options);
    addDistance(
        requireNonNullElse(attributes.distanceName, "__" + field.name() + "_score"), target);
    return nearest(target, count, attributes);
  }

  static Selection.Nearest nearest(VectorTarget target, int count, Attributes attributes) {
    int candidates = requireNonNullElse(attributes.efRuntime, target.field().vector().efRuntime());
    return new Selection.Nearest(
        target, count, Math.max(MIN_CANDIDATES, Math.max(count, candidates)));
  }

  /** Parses what follows {@code [VECTOR_RANGE}. */
  Clause range(Scope scope) {
    double radius = ArgumentCursor.parseDouble("VECTOR_RANGE", Ranges.value(in, options));
    VectorTarget target = target(scope.vectorField(), (float) radius);
    in.expect("]");
    Attributes attributes = new Attributes().parse(in, options);
    if (attributes.distanceName != null) {
      addDistance(attributes.distanceName, target);
    }
    return FieldClauses.near(target).weighted(attributes.weight);
  }

  private VectorTarget target(FieldDefinition field, float radius) {
    in.expect("$");
    String blob = options.parameter(in.read("a parameter", TextCursor::isWordCharacter));
    return new VectorTarget(field, field.vector().decode(Ascii.bytes(blob)), radius);
  }

  private void addDistance(String name, VectorTarget target) {
    if (distances.put(name, target) != null) {
      throw SearchErrors.duplicateProperty(name);
    }
    SearchLimit.PROPERTIES.check(distances.size());
  }
}
