package io.flotilla.statemachine.datatypes;

/** Thrown for a serialized value that is valid in Redis, but that Flotilla cannot represent. */
public final class UnsupportedValueException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /**
   * Creates the exception.
   *
   * @param description a noun phrase, such as "a Bloom filter with 32-bit hashes"
   */
  public UnsupportedValueException(String description) {
    super(description);
  }
}
