package io.flotilla.search.schema;

import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.Budget;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.SearchLimit;
import io.flotilla.search.common.TextCursor;
import io.flotilla.search.expression.Expression;
import io.flotilla.search.expression.ExpressionParser;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.keyspace.ImportKeys;
import io.flotilla.statemachine.modules.json.JsonType;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The definition of an index, as {@code FT.CREATE} gave it. Immutable. */
public final class IndexDefinition {
  /** The FILTER expression, and the properties that make up its row. */
  public record Filter(Expression expression, List<Property> properties) {}

  private static final int MAX_DIMENSIONS_AT_LEVEL_5 = 4096;

  /** The objects of a definition, or of one of its fields. */
  private static final int OBJECT_BYTES = 384;

  /** The objects of an argument, which is also a string, and a prefix or a stop word. */
  private static final int ARGUMENT_BYTES = 128;

  private final String name;
  private final List<byte[]> arguments;
  private final IndexOptions options;
  private final List<byte[]> prefixes;
  private final Map<String, FieldDefinition> fields = new LinkedHashMap<>();
  private final @Nullable FieldPath languagePath;
  private final @Nullable FieldPath scorePath;
  private final @Nullable FieldPath payloadPath;
  private final @Nullable Filter filter;
  private final long heapBytes;

  private IndexDefinition(String name, List<byte[]> arguments) {
    this.name = name;
    this.arguments = arguments;
    ArgumentCursor in = new ArgumentCursor("FT.CREATE", arguments);
    Budget budget = Budget.forDefinition();
    options = IndexOptions.parse(in);
    prefixes = options.prefixes().stream().map(Ascii::bytes).toList();
    parseFields(in, budget);
    languagePath = optionalPath(options.languageField(), budget);
    scorePath = optionalPath(options.scoreField(), budget);
    payloadPath = optionalPath(options.payloadField(), budget);
    filter = options.filter() == null ? null : parseFilter(options.filter(), budget);
    heapBytes =
        OBJECT_BYTES * (1L + fields.size())
            + name.length()
            + arguments.stream().mapToLong(each -> ARGUMENT_BYTES + 4L * each.length).sum()
            + budget.heldBytes();
  }

  /**
   * Parses the arguments of {@code FT.CREATE} that follow the name.
   *
   * @throws CommandException if they are invalid, unsupported or exceed a limit
   */
  public static IndexDefinition parse(String name, List<byte[]> arguments) {
    SearchLimit.DEFINITION_BYTES.check(
        name.length() + arguments.stream().mapToLong(argument -> argument.length + 1L).sum());
    return new IndexDefinition(name, List.copyOf(arguments));
  }

  private void parseFields(ArgumentCursor in, Budget budget) {
    if (!in.hasNext()) {
      throw new CommandException("Fields arguments are missing");
    }
    while (in.hasNext()) {
      FieldPath path = FieldPath.parse(in.next(), options.isJson(), budget);
      FieldDefinition field = FieldDefinition.parse(fields.size(), path, in);
      if (fields.put(field.name(), field) != null) {
        throw new CommandException("Duplicate field in schema - " + field.name());
      }
      SearchLimit.FIELDS.check(fields.size());
    }
  }

  private @Nullable FieldPath optionalPath(@Nullable String identifier, Budget budget) {
    return identifier == null ? null : FieldPath.parse(identifier, options.isJson(), budget);
  }

  private Filter parseFilter(String text, Budget budget) {
    List<Property> properties = new ArrayList<>();
    Expression expression =
        ExpressionParser.parse(
            new TextCursor(text, budget),
            property -> {
              properties.add(property(property, budget));
              return properties.size() - 1;
            },
            parameter -> {
              throw SearchErrors.unknown("parameter", parameter);
            });
    return new Filter(expression, List.copyOf(properties));
  }

  /**
   * The arguments of this definition with further fields.
   *
   * @throws CommandException if those are invalid
   */
  public List<byte[]> argumentsWith(List<byte[]> newFields) {
    List<byte[]> all = Stream.concat(arguments.stream(), newFields.stream()).toList();
    Optional<String> firstAdded =
        parse(name, all).fields().stream()
            .skip(fields.size())
            .findFirst()
            .map(field -> field.path().identifier());
    // A leading option would change the last field instead.
    if (!firstAdded.equals(Optional.of(Ascii.text(newFields.getFirst())))) {
      throw new CommandException("Expected a field after ADD");
    }
    return all;
  }

  /** The lowest feature level at which all nodes accept this definition. */
  public int featureLevel() {
    boolean hasLongVectors =
        fields.values().stream()
            .filter(field -> field.type() == FieldType.VECTOR)
            .anyMatch(field -> field.vector().dimensions() > MAX_DIMENSIONS_AT_LEVEL_5);
    return hasLongVectors || payloadPath != null ? FeatureLevel.MANY_INDEXES : FeatureLevel.SEARCH;
  }

  /** An upper bound on its heap, including compiled paths and expressions. */
  public long heapBytes() {
    return heapBytes;
  }

  /** The name, with one character per byte. */
  public String name() {
    return name;
  }

  /** The arguments that were parsed. */
  public List<byte[]> arguments() {
    return arguments;
  }

  /** The options that precede the schema. */
  public IndexOptions options() {
    return options;
  }

  /** The prefixes of the indexed keys. Never empty; an empty prefix matches all keys. */
  public List<byte[]> prefixes() {
    return prefixes;
  }

  /**
   * Whether the key has one of the prefixes, and is not a value that an import is still loading.
   */
  public boolean covers(byte[] key) {
    for (byte[] prefix : prefixes) {
      if (key.length >= prefix.length
          && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length)) {
        return !ImportKeys.isTemporary(key);
      }
    }
    return false;
  }

  /** Whether any definition can have this {@link #dataType}. */
  public static boolean isIndexable(DataType<?> type) {
    return type.equals(DataType.HASH) || type.equals(JsonType.INSTANCE.dataType());
  }

  /** The type of the indexed keys. */
  public DataType<?> dataType() {
    return options.isJson() ? JsonType.INSTANCE.dataType() : DataType.HASH;
  }

  /** The fields in the order of the schema. */
  public Collection<FieldDefinition> fields() {
    return Collections.unmodifiableCollection(fields.values());
  }

  /** The field that has this name in queries, if any. */
  public @Nullable FieldDefinition field(String fieldName) {
    return fields.get(fieldName);
  }

  /** Resolves the name of a field of the schema, the name of a hash field, or a JSON path. */
  public Property property(String identifier, Budget budget) {
    FieldDefinition field = fields.get(identifier);
    boolean isPath = options.isJson() && identifier.startsWith("$");
    return new Property(
        field == null ? FieldPath.parse(identifier, isPath, budget) : field.path(), field);
  }

  /** The location of a document's own language, if any. */
  public @Nullable FieldPath languagePath() {
    return languagePath;
  }

  /** The location of a document's own score, if any. */
  public @Nullable FieldPath scorePath() {
    return scorePath;
  }

  /** The location of the value that WITHPAYLOADS returns, if any. */
  public @Nullable FieldPath payloadPath() {
    return payloadPath;
  }

  /** The condition for indexing a document, if any. */
  public @Nullable Filter filter() {
    return filter;
  }
}
