package io.flotilla.node.search;

import java.util.regex.Pattern;

/**
 * The error of FT.INFO, FT.ALTER and FT.DROPINDEX for a missing index. No text suits all libraries:
 * redis-om for Node.js compares the whole text, Redis OM .NET searches it for a capital I, and
 * programs for Valkey search it for "not found".
 */
final class MissingIndex {
  static final String ERROR = "Unknown index name";

  /** The values of {@code CLIENT SETINFO lib-name} of the .NET and Valkey clients. */
  private static final Pattern NEEDS_OTHER_WORDS =
      Pattern.compile("(?i)se\\.redis|redis\\.om|nredisstack|valkey|glide");

  private MissingIndex() {}

  static String error(String libraryName) {
    return NEEDS_OTHER_WORDS.matcher(libraryName).lookingAt()
        ? ERROR + " (Unknown Index name: index not found)"
        : ERROR;
  }
}
