package io.flotilla.statemachine.rdb;

/** Destination for the bytes of an RDB file as they are produced. */
@FunctionalInterface
public interface RdbSink {
  /** Consumes the bytes immediately, because the array is reused. An exception aborts the write. */
  void write(byte[] bytes, int from, int length);
}
