package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.datatypes.StringValue;

/** Destination for the bytes of an RDB file as they are produced. */
@FunctionalInterface
public interface RdbSink {
  /** Consumes the bytes immediately, because the array is reused. An exception aborts the write. */
  void write(byte[] bytes, int from, int length);

  /** Consumes the bytes of a long string. */
  default void write(StringValue string) {
    string.forEachRun(0, string.length(), this::write);
  }
}
