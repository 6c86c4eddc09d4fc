package io.flotilla.search.match;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.GeoPoint;
import io.flotilla.search.document.Layout;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.commands.geo.GeoDistance;
import java.util.List;
import org.apache.lucene.document.DoubleField;
import org.apache.lucene.document.LatLonPoint;
import org.apache.lucene.geo.GeoUtils;
import org.apache.lucene.index.Term;
import org.apache.lucene.search.ConstantScoreQuery;
import org.apache.lucene.search.Query;
import org.apache.lucene.search.TermInSetQuery;
import org.apache.lucene.search.TermQuery;
import org.apache.lucene.util.BytesRef;

/** Creates the clauses that search one field. */
public final class FieldClauses {
  private FieldClauses() {}

  /** Matches any of these tags. */
  public static Clause tags(FieldDefinition field, List<String> tags) {
    return Clause.leaf(budget ->
        anyTerm(
            Layout.name(field),
            tags.stream().map(tag -> term(field, field.normalize(tag), budget).bytes()).toList()));
  }

  /** Matches any of these keys. */
  public static Clause keys(List<String> keys) {
    return Clause.leaf(budget ->
        anyTerm(Layout.ID, keys.stream().map(key -> Layout.id(Ascii.bytes(key))).toList()));
  }

  /** Matches the numbers in an inclusive range. */
  public static Clause range(FieldDefinition field, double min, double max) {
    return min <= max
        ? Clause.leaf(budget -> DoubleField.newRangeQuery(Layout.name(field), min, max))
        : Clause.NONE;
  }

  /** Matches the positions in a circle. */
  public static Clause circle(FieldDefinition field, GeoPoint center, double meters) {
    // Lucene's Earth is slightly smaller than Redis's.
    double radius =
        Math.min(meters / GeoDistance.RADIUS_METERS, 2 * Math.PI)
            * GeoUtils.EARTH_MEAN_RADIUS_METERS;
    return Clause.leaf(budget ->
        LatLonPoint.newDistanceQuery(
            Layout.name(field), center.latitude(), center.longitude(), radius));
  }

  /** Matches the vectors within a target's radius, by an exact scan. */
  public static Clause near(VectorTarget target) {
    return Clause.leaf(budget -> new VectorRangeQuery(target));
  }

  private static Query anyTerm(String field, List<BytesRef> terms) {
    return terms.size() == 1
        ? new ConstantScoreQuery(new TermQuery(new Term(field, terms.getFirst())))
        : new TermInSetQuery(field, terms);
  }

  static Term term(FieldDefinition field, String text, Budget budget) {
    budget.hold(Datum.OVERHEAD_BYTES + 2L * text.length());
    return new Term(Layout.name(field), Layout.term(text));
  }
}
