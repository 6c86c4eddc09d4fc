package io.flotilla.search.document;

import io.flotilla.search.common.Budget;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.FieldPath;
import io.flotilla.search.schema.FieldType;
import io.flotilla.search.schema.Property;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.modules.json.document.JsonKind;
import io.flotilla.statemachine.modules.json.document.JsonNode;
import io.flotilla.statemachine.modules.json.document.JsonNumbers;
import io.flotilla.statemachine.modules.json.document.JsonStrings;
import io.flotilla.statemachine.modules.json.document.JsonWriter;
import io.flotilla.statemachine.modules.json.document.MemberCursor;
import io.flotilla.statemachine.modules.json.document.PackedStream;
import io.flotilla.statemachine.modules.json.path.Match;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import org.apache.lucene.util.BytesRef;
import org.jspecify.annotations.Nullable;

/** A JSON document, stored in its snapshot encoding. */
record JsonContent(JsonNode root, BytesRef encoded) implements Content {
  private static final byte[] ROOT_NAME = {'$'};

  /** A vector is an array, part of a doc value, and in Lucene's buffer. */
  private static final int VECTOR_COPIES = 3;

  static JsonContent of(JsonNode root) {
    ByteSink sink = new ByteSink((int) root.size());
    PackedStream.emit(root, 0, root.size(), sink::raw);
    return new JsonContent(root, new BytesRef(sink.array(), 0, sink.size()));
  }

  static JsonContent decode(BytesRef encoded, Budget budget) {
    budget.memory(2L * encoded.length);
    ByteBuffer bytes = ByteBuffer.wrap(encoded.bytes, encoded.offset, encoded.length);
    return new JsonContent(PackedStream.decode(new ByteSource(bytes)), encoded);
  }

  @Override
  public byte @Nullable [] text(FieldPath path, Budget budget) {
    List<Match> matches = select(path, budget);
    return matches.isEmpty() ? null : text(matches.getFirst().node(), budget);
  }

  private static byte @Nullable [] text(JsonNode node, Budget budget) {
    budget.memory(node.textLength());
    return switch (node.kind()) {
      case STRING -> JsonStrings.content(node);
      case TRUE -> new byte[] {'1'};
      case FALSE -> new byte[] {'0'};
      case NULL -> null;
      default -> JsonWriter.text(node);
    };
  }

  @Override
  public Datum first(Property property, Budget budget) {
    if (property.isNumeric()) {
      List<JsonNode> numbers = elements(property.path(), budget);
      return numbers.isEmpty() ? Datum.None.MISSING : datum(numbers.getFirst(), budget);
    }
    List<Match> matches = select(property.path(), budget);
    return matches.isEmpty() ? Datum.None.MISSING : datum(matches.getFirst().node(), budget);
  }

  private static Datum datum(JsonNode node, Budget budget) {
    if (node.kind().isNumber()) {
      return Datum.of(JsonNumbers.doubleValue(node));
    }
    byte[] text = text(node, budget);
    return text == null ? Datum.None.MISSING : Datum.of(Ascii.text(text));
  }

  @Override
  public List<Datum> values(FieldDefinition field, Budget budget) {
    List<Datum> values = new ArrayList<>();
    for (JsonNode node : elements(field.path(), budget)) {
      JsonKind kind = node.kind();
      if (field.type() == FieldType.TAG && (kind == JsonKind.TRUE || kind == JsonKind.FALSE)) {
        values.add(Datum.of(Boolean.toString(kind == JsonKind.TRUE)));
      } else if (field.type() == FieldType.NUMERIC ? kind.isNumber() : kind == JsonKind.STRING) {
        values.add(datum(node, budget));
      } else {
        throw new CommandException("Invalid JSON type " + kind.typeName() + " for " + field.type());
      }
    }
    return values;
  }

  @Override
  public List<float[]> vectors(FieldDefinition field, Budget budget) {
    List<JsonNode> selected =
        select(field.path(), budget).stream()
            .map(Match::node)
            .filter(node -> node.kind() != JsonKind.NULL)
            .toList();
    // A single array is one vector, or contains several.
    List<JsonNode> values = selected.size() == 1 ? flatten(selected, budget) : selected;
    if (values.stream().anyMatch(node -> node.kind() != JsonKind.ARRAY)) {
      return List.of(vector(field, values, budget));
    }
    List<float[]> vectors = new ArrayList<>();
    for (JsonNode array : values) {
      if (array.count() > 0) {
        vectors.add(vector(field, flatten(List.of(array), budget), budget));
      }
    }
    return vectors;
  }

  private static float[] vector(FieldDefinition field, List<JsonNode> elements, Budget budget) {
    budget.memory((long) VECTOR_COPIES * Float.BYTES * field.vector().dimensions());
    float[] vector = new float[field.vector().dimensions()];
    for (int i = 0; i < vector.length; i++) {
      if (elements.size() != vector.length || !elements.get(i).kind().isNumber()) {
        throw new CommandException(
            "Invalid vector: expected one array of " + vector.length + " numbers");
      }
      vector[i] = (float) JsonNumbers.doubleValue(elements.get(i));
    }
    return field.vector().prepare(vector);
  }

  @Override
  public void forEach(Budget budget, BiConsumer<byte[], byte[]> visitor) {
    budget.memory(2 * root.textLength());
    visitor.accept(ROOT_NAME, JsonWriter.text(root));
  }

  /** The selected values without nulls, where each array is replaced by its elements. */
  private List<JsonNode> elements(FieldPath path, Budget budget) {
    return flatten(select(path, budget).stream().map(Match::node).toList(), budget);
  }

  private static List<JsonNode> flatten(List<JsonNode> nodes, Budget budget) {
    List<JsonNode> elements = new ArrayList<>();
    for (JsonNode node : nodes) {
      if (node.kind() == JsonKind.ARRAY) {
        budget.memory((long) Datum.OVERHEAD_BYTES * node.count());
        for (MemberCursor cursor = node.members(0); cursor.next(); ) {
          elements.add(cursor.value());
        }
      } else {
        elements.add(node);
      }
    }
    elements.removeIf(node -> node.kind() == JsonKind.NULL);
    return elements;
  }

  private List<Match> select(FieldPath path, Budget budget) {
    return path.json() == null ? List.of() : path.json().select(root, budget);
  }
}
