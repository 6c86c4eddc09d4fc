package io.flotilla.statemachine.rdb;

/**
 * Receives the memory that decoding a value is about to allocate, and may abort decoding by
 * throwing. A payload can expand to far more than its own size.
 */
public interface RestoreMeter {
  /** Allows anything. */
  RestoreMeter UNLIMITED =
      new RestoreMeter() {
        @Override
        public void stored(long bytes) {}

        @Override
        public void unpacked(long bytes) {}

        @Override
        public void repeated(long bytes, boolean storedAgain) {}
      };

  /** A string of this length is about to become part of the value. */
  void stored(long bytes);

  /** An element of this length is held in its own array while the value is built. */
  void unpacked(long bytes);

  /** A stream entry reused its node's field names, which have this total length. */
  void repeated(long bytes, boolean storedAgain);

  /** Decoding is about to take steps that the calls above do not account for. */
  default void work(long steps) {}

  /** The meter for the elements of a listpack. With {@link #UNLIMITED}, they are read faster. */
  default RestoreMeter forListpack(int bytes) {
    return this;
  }
}
