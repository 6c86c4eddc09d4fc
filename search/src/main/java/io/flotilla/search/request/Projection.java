package io.flotilla.search.request;

import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.Budget;
import io.flotilla.search.common.SearchLimit;
import io.flotilla.search.document.DocumentReader;
import io.flotilla.search.expression.FieldsReply;
import io.flotilla.search.match.Highlighter;
import io.flotilla.search.match.Hit;
import io.flotilla.search.match.Selection;
import io.flotilla.search.match.VectorTarget;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.FieldType;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.search.schema.Property;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import org.apache.lucene.util.BytesRef;
import org.jspecify.annotations.Nullable;

/** The fields that FT.SEARCH returns for each document. Immutable. */
final class Projection {
  private final Map<String, VectorTarget> distances = new LinkedHashMap<>();
  private final Map<String, Property> properties = new LinkedHashMap<>();
  private final boolean returnsAll;
  private final @Nullable Highlighter highlighter;

  /** With a highlighter, the TEXT fields by their hash fields or JSON paths. */
  private final Map<String, FieldDefinition> textFields = new HashMap<>();

  /**
   * Without RETURN, it selects the distances, the fields that options name, and the whole value.
   */
  Projection(
      IndexDefinition definition,
      Selection selection,
      @Nullable String sortBy,
      @Nullable ArgumentCursor returned,
      @Nullable Highlighter highlighter,
      Budget budget) {
    this.highlighter = highlighter;
    if (highlighter != null) {
      definition.fields().stream()
          .filter(field -> field.type() == FieldType.TEXT)
          .forEach(field -> textFields.putIfAbsent(field.path().identifier(), field));
    }
    returnsAll = returned == null;
    if (returned == null) {
      distances.putAll(selection.distances());
      if (sortBy != null && !distances.containsKey(sortBy)) {
        properties.put(sortBy, definition.property(sortBy, budget));
      }
      if (highlighter != null) {
        highlighter.namedFields().stream()
            .filter(name -> !distances.containsKey(name))
            .forEach(name -> properties.put(name, definition.property(name, budget)));
      }
      return;
    }
    for (int count = 1; returned.hasNext(); count++) {
      SearchLimit.PROPERTIES.check(count);
      String identifier = returned.next();
      String name = returned.accept("AS") ? returned.next() : identifier;
      VectorTarget target = selection.distances().get(identifier);
      if (target == null) {
        properties.put(name, definition.property(identifier, budget));
      } else {
        distances.put(name, target);
      }
    }
    properties.keySet().removeAll(distances.keySet());
  }

  boolean returnsAll() {
    return returnsAll;
  }

  Reply read(Hit hit, Budget budget) throws IOException {
    FieldsReply fields = new FieldsReply(budget);
    DocumentReader document = hit.document();
    for (Map.Entry<String, VectorTarget> distance : distances.entrySet()) {
      fields.add(distance.getKey(), hit.distance(distance.getValue()));
    }
    for (Map.Entry<String, Property> entry : properties.entrySet()) {
      Property property = entry.getValue();
      byte[] text =
          property.isKey()
              ? BytesRef.deepCopyOf(document.key()).bytes
              : document.content().text(property.path(), budget);
      if (text != null) {
        fields.add(Ascii.bytes(entry.getKey()), print(property.path().identifier(), text, budget));
      }
    }
    if (returnsAll) {
      document.forEachField((name, value) -> {
        String text = Ascii.text(name);
        if (!distances.containsKey(text) && !properties.containsKey(text)) {
          fields.add(name, print(text, value, budget));
        }
      });
    }
    return fields.build();
  }

  private Reply print(String identifier, byte[] value, Budget budget) {
    FieldDefinition field = textFields.get(identifier);
    return Reply.bulk(
        highlighter == null || field == null ? value : highlighter.apply(field, value, budget));
  }
}
