package io.flotilla.search.query;

import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.TextCursor;
import io.flotilla.search.match.Clause;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.FieldFlag;
import io.flotilla.search.schema.FieldType;
import io.flotilla.statemachine.command.CommandException;
import java.util.Collection;
import java.util.function.Function;

/**
 * The fields that a part of a query searches.
 *
 * @param isNamed whether the query names them
 * @param isStrict whether a field of another type is an error, instead of matching nothing
 */
record Scope(Collection<FieldDefinition> fields, boolean isNamed, boolean isStrict) {
  /** Reads the name of a field after its {@code @}. */
  static String readName(TextCursor in) {
    return in.read("a field", c -> c == '.' || TextCursor.isWordCharacter(c));
  }

  /** The union over the fields of this type. It is expanded only within a search's budget. */
  Clause any(FieldType type, Function<FieldDefinition, Clause> clause) {
    check(type);
    return shard ->
        Clause.or(fields.stream().filter(field -> isSearchable(field, type)).map(clause).toList())
            .toQuery(shard);
  }

  /** The fields for a text term, which skips those that it cannot search. */
  Collection<FieldDefinition> text() {
    check(FieldType.TEXT);
    return fields;
  }

  /** The only field, which must be a vector. */
  FieldDefinition vectorField() {
    if (fields.size() != 1) {
      throw new CommandException("Syntax error: expected one VECTOR field");
    }
    new Scope(fields, isNamed, true).check(FieldType.VECTOR);
    return fields.iterator().next();
  }

  /** Throws unless a field has the flag that a kind of clause needs. */
  void require(FieldFlag flag) {
    if (fields.stream().noneMatch(field -> field.has(flag))) {
      throw new CommandException("Use `" + flag + "` in field creation in order to run this query");
    }
  }

  private void check(FieldType type) {
    for (FieldDefinition field : fields) {
      if (isStrict && field.type() != type) {
        throw new CommandException(
            "Syntax error: "
                + SearchErrors.quoted(field.name())
                + " is not an indexed "
                + type
                + " field");
      }
    }
  }

  private static boolean isSearchable(FieldDefinition field, FieldType type) {
    return field.type() == type && !field.has(FieldFlag.NOINDEX);
  }
}
