package io.flotilla.search.document;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.FieldPath;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.search.schema.IndexOptions;
import io.flotilla.search.schema.Language;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.command.CommandException;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.apache.lucene.document.BinaryDocValuesField;
import org.apache.lucene.document.Document;
import org.apache.lucene.document.DoubleDocValuesField;
import org.apache.lucene.document.Field;
import org.apache.lucene.document.StoredField;
import org.apache.lucene.document.StringField;
import org.apache.lucene.util.BytesRef;
import org.jspecify.annotations.Nullable;

/** Builds the Lucene documents of one index. Not thread-safe. */
public final class DocumentMapper {

  private final IndexDefinition definition;
  private final Map<Language, Stemmer> stemmers = new HashMap<>();

  /** Creates a mapper for this definition. */
  public DocumentMapper(IndexDefinition definition) {
    this.definition = definition;
  }

  /**
   * Returns a key's document, or null if the FILTER excludes it. An invalid value gets a document
   * that is marked as {@link Layout#FAILED}, so that failures are counted like any other matches.
   */
  public @Nullable Document map(BytesRef id, byte[] key, SourceValue value, Budget budget) {
    Content content = value.content();
    Document document;
    try {
      if (!passesFilter(key, content, budget)) {
        return null;
      }
      document = mapContent(content, budget);
    } catch (CommandException e) {
      document = new Document();
      document.add(new StringField(Layout.FAILED.field(), Layout.FAILED.bytes(), Field.Store.NO));
      document.add(new StoredField(Layout.STORED, Ascii.bytes(e.reply().text())));
    }
    document.add(new StringField(Layout.ID, id, Field.Store.NO));
    document.add(new BinaryDocValuesField(Layout.KEY, new BytesRef(key)));
    document.add(
        new BinaryDocValuesField(Layout.FINGERPRINT, new BytesRef(value.fingerprint().encode())));
    return document;
  }

  /** The number of terms and other values in a document. */
  public static long countTerms(Document document) {
    return document.getFields().stream()
        .mapToLong(field -> field instanceof WordsField words ? words.terms() : 1)
        .sum();
  }

  private boolean passesFilter(byte[] key, Content content, Budget budget) {
    IndexDefinition.Filter filter = definition.filter();
    if (filter == null) {
      return true;
    }
    Datum[] row =
        filter.properties().stream()
            .map(property ->
                property.isKey() ? Datum.of(Ascii.text(key)) : content.first(property, budget))
            .toArray(Datum[]::new);
    return filter.expression().evaluate(row, budget).isTrue();
  }

  private Document mapContent(Content content, Budget budget) {
    IndexOptions options = definition.options();
    Language language =
        read(definition.languagePath(), content, budget)
            .map(Ascii::text)
            .flatMap(Language::find)
            .orElse(options.language());
    Document document = new Document();
    FieldMapper fields =
        new FieldMapper(
            document,
            options.stopWords(),
            stemmers.computeIfAbsent(language, Stemmer::new),
            budget);
    for (FieldDefinition field : definition.fields()) {
      try {
        fields.add(field, content);
      } catch (CommandException e) {
        throw new CommandException(
            "Field " + SearchErrors.quoted(field.name()) + ": " + e.getMessage());
      }
    }
    read(definition.scorePath(), content, budget)
        .map(Doubles::parse)
        .filter(Double::isFinite)
        .ifPresent(score -> document.add(new DoubleDocValuesField(Layout.SCORE, score)));
    document.add(new StoredField(Layout.STORED, content.encoded()));
    if (content.encoded().length > Layout.LARGE_BYTES) {
      document.add(new StringField(Layout.LARGE.field(), Layout.LARGE.bytes(), Field.Store.NO));
    }
    return document;
  }

  private static Optional<byte[]> read(@Nullable FieldPath path, Content content, Budget budget) {
    return Optional.ofNullable(path == null ? null : content.text(path, budget));
  }
}
