package io.flotilla.search.document;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.GeoPoint;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.FieldFlag;
import io.flotilla.search.schema.FieldType;
import io.flotilla.search.schema.VectorOptions;
import io.flotilla.statemachine.command.CommandException;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.apache.lucene.document.Document;
import org.apache.lucene.document.DoubleField;
import org.apache.lucene.document.Field;
import org.apache.lucene.document.KnnFloatVectorField;
import org.apache.lucene.document.LatLonPoint;
import org.apache.lucene.document.SortedDocValuesField;
import org.apache.lucene.document.StringField;
import org.apache.lucene.index.Term;
import org.apache.lucene.index.VectorSimilarityFunction;
import org.apache.lucene.util.BytesRef;

/** Adds the fields of a schema to one Lucene document. */
final class FieldMapper {
  /** A tag, a number or a point, in the document and in Lucene's buffers. */
  private static final int VALUE_BYTES = 256;

  private final Document document;
  private final Set<String> stopWords;
  private final Stemmer stemmer;
  private final Budget budget;

  FieldMapper(Document document, Set<String> stopWords, Stemmer stemmer, Budget budget) {
    this.budget = budget;
    this.document = document;
    this.stopWords = stopWords;
    this.stemmer = stemmer;
  }

  /** Adds a field, or throws a {@code CommandException} if its value is invalid. */
  void add(FieldDefinition field, Content content) {
    boolean exists =
        field.type() == FieldType.VECTOR
            ? addVectors(field, content.vectors(field, budget))
            : addValues(field, content.values(field, budget));
    if (!exists && field.has(FieldFlag.INDEXMISSING)) {
      Term missing = Layout.missing(field);
      document.add(new StringField(missing.field(), missing.bytes(), Field.Store.NO));
    }
    if (Layout.hasStringValue(field)) {
      byte[] text = content.text(field.path(), budget);
      if (text != null) {
        document.add(
            new SortedDocValuesField(
                Layout.valueName(field),
                new BytesRef(text, 0, Math.min(text.length, Layout.TRUNCATED_LENGTH))));
      }
    }
  }

  private boolean addVectors(FieldDefinition field, List<float[]> vectors) {
    if (vectors.size() == 1 && VectorOptions.isBounded(vectors.getFirst())) {
      addVector(field, vectors.getFirst());
    } else if (!vectors.isEmpty()) {
      document.add(ScannedVectors.of(field, vectors));
    }
    return !vectors.isEmpty();
  }

  private void addVector(FieldDefinition field, float[] vector) {
    VectorSimilarityFunction similarity =
        switch (field.vector().metric()) {
          case L2 -> VectorSimilarityFunction.EUCLIDEAN;
          case IP -> VectorSimilarityFunction.MAXIMUM_INNER_PRODUCT;
          case COSINE -> VectorSimilarityFunction.DOT_PRODUCT;
        };
    document.add(new KnnFloatVectorField(Layout.name(field), vector, similarity));
  }

  private boolean addValues(FieldDefinition field, List<Datum> values) {
    if (values.isEmpty()) {
      return false;
    }
    // Sorting reads the numbers of a NOINDEX field.
    if (field.type() == FieldType.NUMERIC || !field.has(FieldFlag.NOINDEX)) {
      switch (field.type()) {
        case NUMERIC -> values.forEach(value -> addNumber(field, value.number()));
        case TAG -> values.forEach(value -> addTags(field, value.text()));
        case GEO -> values.forEach(value -> addPoint(field, GeoPoint.parse(value.text())));
        default -> addWords(field, values);
      }
    }
    return true;
  }

  private void addNumber(FieldDefinition field, double number) {
    if (Double.isNaN(number)) {
      throw new CommandException("Invalid numeric value");
    }
    budget.memory(VALUE_BYTES);
    document.add(new DoubleField(Layout.name(field), number, Field.Store.NO));
  }

  private void addPoint(FieldDefinition field, GeoPoint point) {
    budget.memory(VALUE_BYTES);
    document.add(new LatLonPoint(Layout.name(field), point.latitude(), point.longitude()));
  }

  private void addTags(FieldDefinition field, String text) {
    if (field.separator().isEmpty()) {
      addTag(field, text);
      return;
    }
    for (int start = 0; start <= text.length(); ) {
      int separator = text.indexOf(field.separator(), start);
      int end = separator < 0 ? text.length() : separator;
      addTag(field, text.substring(start, end).strip());
      start = end + 1;
    }
  }

  private void addTag(FieldDefinition field, String tag) {
    if (!tag.isEmpty() || field.has(FieldFlag.INDEXEMPTY)) {
      budget.memory(VALUE_BYTES + 3L * tag.length());
      document.add(
          new StringField(Layout.name(field), Layout.term(field.normalize(tag)), Field.Store.NO));
    }
  }

  private void addWords(FieldDefinition field, List<Datum> values) {
    long textBytes = 0;
    for (Datum value : values) {
      textBytes += value.text().length();
    }
    WordsField words = new WordsField(Layout.name(field), textBytes, budget);
    boolean stems = !field.has(FieldFlag.NOSTEM);
    Consumer<String> add = word -> words.add(word, stems ? stemmer.stem(word) : word);
    for (Datum value : values) {
      if (value.text().isEmpty() && field.has(FieldFlag.INDEXEMPTY)) {
        add.accept("");
      }
      Words.forEach(value.text(), stopWords, add);
      words.endValue();
    }
    document.add(words);
  }
}
