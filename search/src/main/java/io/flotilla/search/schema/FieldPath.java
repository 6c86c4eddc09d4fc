package io.flotilla.search.schema;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.modules.json.path.JsonPath;
import org.jspecify.annotations.Nullable;

/**
 * The location of a value in a document.
 *
 * @param identifier the name of a hash field, or the text of a JSON path
 * @param json the parsed path; null if the identifier selects nothing in a JSON document
 */
public record FieldPath(String identifier, @Nullable JsonPath json) {
  /** The property that contains a document's key. */
  public static final String KEY = "__key";

  static FieldPath parse(String identifier, boolean isJson, Budget budget) {
    try {
      return new FieldPath(
          identifier, isJson ? JsonPath.parse(Ascii.bytes(identifier), budget) : null);
    } catch (CommandException e) {
      throw new CommandException(
          "Invalid JSONPath " + SearchErrors.quoted(identifier) + ": " + e.getMessage());
    }
  }
}
