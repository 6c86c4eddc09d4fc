package io.flotilla.search.schema;

/** An option of a field that has no value, in the order in which {@code FT.INFO} lists them. */
public enum FieldFlag {
  CASESENSITIVE,
  /** Any field can be sorted. See {@link FieldDefinition#sortsInLowerCase}. */
  SORTABLE,
  UNF,
  NOSTEM,
  NOINDEX,
  /** A storage hint without effect. */
  WITHSUFFIXTRIE,
  INDEXEMPTY,
  INDEXMISSING;

  boolean appliesTo(FieldType type) {
    return switch (this) {
      case CASESENSITIVE -> type == FieldType.TAG;
      case NOSTEM -> type == FieldType.TEXT;
      case WITHSUFFIXTRIE, INDEXEMPTY -> type == FieldType.TAG || type == FieldType.TEXT;
      case SORTABLE, UNF, NOINDEX -> type != FieldType.VECTOR;
      case INDEXMISSING -> true;
    };
  }
}
