package io.flotilla.statemachine.modules.json.document;

/** The kind of a JSON value. Snapshots store the ordinal, so new kinds go at the end. */
public enum JsonKind {
  NULL,
  FALSE,
  TRUE,
  /** An integer from −2⁶³ to 2⁶⁴−1. */
  INTEGER,
  /** Any other number, unless FPHA gave it one of the next three precisions. */
  FP64,
  FP32,
  FP16,
  BF16,
  STRING,
  ARRAY,
  OBJECT;

  /** Whether this is an array or an object. */
  public boolean isContainer() {
    return this == ARRAY || this == OBJECT;
  }

  /** Whether this is a number of any precision. */
  public boolean isNumber() {
    return this == INTEGER || this == FP64 || isNarrow();
  }

  /** Whether this is a floating-point number with less precision than a double. */
  public boolean isNarrow() {
    return this == FP32 || this == FP16 || this == BF16;
  }

  /** The name that {@code JSON.TYPE} returns. */
  public String typeName() {
    return switch (this) {
      case NULL -> "null";
      case FALSE, TRUE -> "boolean";
      case INTEGER -> "integer";
      case FP64, FP32, FP16, BF16 -> "number";
      case STRING -> "string";
      case ARRAY -> "array";
      case OBJECT -> "object";
    };
  }
}
