package io.flotilla.search.aggregate;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.SearchLimit;
import io.flotilla.search.document.Layout;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.expression.FieldsReply;
import io.flotilla.search.match.Hit;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.FieldPath;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.search.schema.Property;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.lucene.util.IOFunction;

/** Assigns columns to properties while a pipeline is parsed, and then loads and prints its rows. */
final class Columns {
  private record Load(int column, IOFunction<Hit, Datum> source) {}

  private static final int NONE = -1;

  private final IndexDefinition definition;
  private final Budget parsing;
  private final List<Load> loads = new ArrayList<>();
  private final Map<String, Integer> visible = new LinkedHashMap<>();

  /** Properties that become visible when they are first used. */
  private final Map<String, Integer> offered = new HashMap<>();

  /** The columns that a step reads. The others are only printed. */
  private final BitSet used = new BitSet();

  private int width;
  private boolean isGrouped;

  /** For {@code LOAD *}, the column with a list of alternating names and values. */
  private int allFields = NONE;

  Columns(IndexDefinition definition, Budget parsing) {
    this.parsing = parsing;
    this.definition = definition;
    use(load(hit -> Datum.of(Layout.text(hit.document().key()))));
  }

  int width() {
    return width;
  }

  /** Adds a column without a name. */
  int add() {
    SearchLimit.PROPERTIES.check(width);
    return width++;
  }

  /** Names a column, which replaces any other of that name. */
  int define(String name, int column) {
    visible.put(name, column);
    return column;
  }

  /** Names a column that is printed only if a step or LOAD refers to it. */
  void offer(String name, int column) {
    offered.put(name, column);
  }

  /** Adds a column that is read from each document. */
  int load(IOFunction<Hit, Datum> source) {
    if (isGrouped) {
      throw SearchErrors.badArgument("LOAD", "it cannot follow GROUPBY");
    }
    loads.add(new Load(add(), source));
    return loads.getLast().column;
  }

  int loadProperty(String identifier) {
    Property property = definition.property(identifier, parsing);
    return load(hit -> hit.document().value(property));
  }

  void loadAll() {
    allFields =
        load(hit -> {
          List<Datum> items = new ArrayList<>();
          hit.document()
              .forEachField((name, value) -> {
                items.add(Datum.of(Ascii.text(name)));
                items.add(Datum.of(Ascii.text(value)));
              });
          return new Datum.Items(items);
        });
  }

  /** Returns the column of a property. A field of the schema is loaded on its first use. */
  int resolve(String property) {
    String name = Property.name(property);
    Integer column = visible.getOrDefault(name, offered.get(name));
    if (column != null) {
      return use(define(name, column));
    }
    FieldDefinition field = definition.field(name);
    if (isGrouped || (field == null && allFields == NONE && !name.equals(FieldPath.KEY))) {
      throw SearchErrors.notLoaded(name);
    }
    return define(
        name,
        use(
            field == null || allFields != NONE
                ? loadProperty(name)
                : load(hit -> hit.document().sortValue(field))));
  }

  /** Records that a step reads this column. */
  int use(int column) {
    used.set(column);
    return column;
  }

  /** Replaces all properties with those of the groups. */
  void group(Map<String, Integer> properties) {
    isGrouped = true;
    allFields = NONE;
    offered.clear();
    visible.clear();
    visible.putAll(properties);
  }

  /** Loads either the columns that steps read, or the others. */
  void read(Hit hit, Datum[] row, boolean isUsed) throws IOException {
    for (Load load : loads) {
      if (used.get(load.column) == isUsed) {
        row[load.column] = load.source.apply(hit);
      }
    }
  }

  /** Whether the result has columns that are loaded only to be printed. */
  boolean hasContent() {
    return !isGrouped && loads.stream().anyMatch(load -> !used.get(load.column));
  }

  /** Creates a document's row. One that defers its content has a further column for its address. */
  Datum[] newRow(int number, boolean defers) {
    Datum[] row = Rows.empty(defers ? width + 1 : width);
    if (defers) {
      row[width] = Datum.of(number);
    }
    return row;
  }

  boolean hasAddress(Datum[] row) {
    return row.length > width;
  }

  /** Decodes a row of one of the merged parts. */
  Datum[] decode(Reply encoded, int part) {
    Datum[] row = Rows.decode(encoded).toArray(Datum[]::new);
    if (hasAddress(row)) {
      Rows.addPart(row, part);
    }
    return row;
  }

  /** Loads and encodes the columns that no step reads. */
  Reply content(Hit hit, Budget budget) throws IOException {
    Datum[] row = Rows.empty(width);
    read(hit, row, false);
    return Rows.encode(Arrays.asList(row), budget);
  }

  /** Returns a copy of a row that has its {@link #content}. */
  Datum[] with(Datum[] row, Reply content) {
    Datum[] whole = row.clone();
    List<Datum> values = Rows.decode(content);
    for (Load load : loads) {
      if (!used.get(load.column)) {
        whole[load.column] = values.get(load.column);
      }
    }
    return whole;
  }

  /** Returns the names and values that the client receives. */
  Reply print(Datum[] row, Budget budget) {
    FieldsReply fields = new FieldsReply(budget);
    visible.forEach((name, column) -> fields.add(name, row[column]));
    List<Datum> all = allFields == NONE ? List.of() : row[allFields].items();
    for (int i = 0; i < all.size(); i += 2) {
      if (!visible.containsKey(all.get(i).text())) {
        fields.add(all.get(i).text(), all.get(i + 1));
      }
    }
    return fields.build();
  }
}
