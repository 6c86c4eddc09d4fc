package io.flotilla.search.schema;

import org.jspecify.annotations.Nullable;

/**
 * A value that a request or a filter reads from a document.
 *
 * @param field the field of the schema that it names, if any
 */
public record Property(FieldPath path, @Nullable FieldDefinition field) {
  /** Removes the optional {@code @} before a property's name. */
  public static String name(String argument) {
    return argument.startsWith("@") ? argument.substring(1) : argument;
  }

  /** Whether it is the document's key. */
  public boolean isKey() {
    return field == null && path.identifier().equals(FieldPath.KEY);
  }

  /** Whether it is a NUMERIC field of the schema. */
  public boolean isNumeric() {
    return field != null && field.type() == FieldType.NUMERIC;
  }
}
