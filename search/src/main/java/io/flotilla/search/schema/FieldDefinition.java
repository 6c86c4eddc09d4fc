package io.flotilla.search.schema;

import static java.util.Objects.requireNonNull;

import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.search.common.Utf8;
import io.flotilla.statemachine.command.CommandException;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One field of a schema.
 *
 * @param number its position in the schema
 * @param name its name in queries
 * @param weight the factor for the scores of a TEXT field
 * @param separator the character between tags; empty if each value is one tag
 * @param vectorOptions null unless it is a VECTOR field
 */
public record FieldDefinition(
    int number,
    String name,
    FieldPath path,
    FieldType type,
    Set<FieldFlag> flags,
    double weight,
    String separator,
    @Nullable VectorOptions vectorOptions) {
  /** Whether the field has this flag. */
  public boolean has(FieldFlag flag) {
    return flags.contains(flag);
  }

  /** Whether its strings are sorted and grouped in lower case. */
  public boolean sortsInLowerCase() {
    return has(FieldFlag.SORTABLE)
        && !has(FieldFlag.UNF)
        && !has(FieldFlag.CASESENSITIVE)
        && path.json() == null;
  }

  /** The indexed form of a tag or a word. */
  public String normalize(String term) {
    return has(FieldFlag.CASESENSITIVE) ? term : Utf8.lower(term);
  }

  /** The options of a VECTOR field. */
  public VectorOptions vector() {
    return requireNonNull(vectorOptions);
  }

  static FieldDefinition parse(int number, FieldPath path, ArgumentCursor in) {
    String name = in.accept("AS") ? in.next() : path.identifier();
    FieldType type = parseType(name, in);
    VectorOptions vector = type == FieldType.VECTOR ? VectorOptions.parse(in) : null;
    Set<FieldFlag> flags = EnumSet.noneOf(FieldFlag.class);
    double weight = 1;
    String separator = path.json() == null ? "," : "";
    while (true) {
      if (type == FieldType.TEXT && acceptOption(in, "WEIGHT")) {
        weight = in.nextDouble();
      } else if (type == FieldType.TEXT && acceptOption(in, "PHONETIC")) {
        throw SearchErrors.unsupported("PHONETIC");
      } else if (type == FieldType.TAG && acceptOption(in, "SEPARATOR")) {
        separator = in.next();
        if (separator.length() > 1) {
          throw in.invalid("expected one character, got " + SearchErrors.quoted(separator));
        }
      } else if (!acceptFlag(in, type, flags)) {
        return new FieldDefinition(
            number,
            name,
            path,
            type,
            Collections.unmodifiableSet(flags),
            weight,
            separator,
            vector);
      }
    }
  }

  private static FieldType parseType(String name, ArgumentCursor in) {
    for (FieldType type : FieldType.values()) {
      if (in.accept(type.name())) {
        return type;
      }
    }
    throw in.accept("GEOSHAPE")
        ? SearchErrors.unsupported("GEOSHAPE")
        : new CommandException("Invalid field type for field " + SearchErrors.quoted(name));
  }

  /** Reads an option that has a value, unless the keyword is the name of the next field. */
  private static boolean acceptOption(ArgumentCursor in, String keyword) {
    return !in.isAhead(1, "AS")
        && Arrays.stream(FieldType.values()).noneMatch(type -> in.isAhead(1, type.name()))
        && in.accept(keyword);
  }

  private static boolean acceptFlag(ArgumentCursor in, FieldType type, Set<FieldFlag> flags) {
    for (FieldFlag flag : FieldFlag.values()) {
      if (flag.appliesTo(type) && in.accept(flag.name())) {
        flags.add(flag);
        return true;
      }
    }
    return false;
  }
}
