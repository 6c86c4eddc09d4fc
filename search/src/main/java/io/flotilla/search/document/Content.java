package io.flotilla.search.document;

import io.flotilla.search.common.Budget;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.FieldPath;
import io.flotilla.search.schema.Property;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.modules.json.JsonValue;
import java.util.List;
import java.util.function.BiConsumer;
import org.apache.lucene.util.BytesRef;
import org.jspecify.annotations.Nullable;

/** The copy of a key's value that its document stores. It has no TTLs. */
public sealed interface Content permits HashContent, JsonContent {
  /** Copies a hash or a JSON value. */
  static Content of(Value value) {
    return value instanceof JsonValue json
        ? JsonContent.of(json.root())
        : HashContent.of((HashValue) value);
  }

  /** The stored form. */
  BytesRef encoded();

  /** The first value at this path as a client receives it, or null if there is none. */
  byte @Nullable [] text(FieldPath path, Budget budget);

  /** The first value of this property for sorting and expressions. */
  Datum first(Property property, Budget budget);

  /**
   * The values to index for a field that is not a vector.
   *
   * @throws CommandException if one has the wrong type
   */
  List<Datum> values(FieldDefinition field, Budget budget);

  /**
   * The vectors to index.
   *
   * @throws CommandException if one is invalid
   */
  List<float[]> vectors(FieldDefinition field, Budget budget);

  /** Visits the names and values that a client receives unless it selects some. */
  void forEach(Budget budget, BiConsumer<byte[], byte[]> visitor);
}
