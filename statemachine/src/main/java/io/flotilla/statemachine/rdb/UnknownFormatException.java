package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.ByteSource.CorruptException;

/** An unknown type or encoding of a value, which a newer server may have written. */
public final class UnknownFormatException extends CorruptException {
  private static final long serialVersionUID = 1;

  UnknownFormatException(String message) {
    super(message);
  }
}
