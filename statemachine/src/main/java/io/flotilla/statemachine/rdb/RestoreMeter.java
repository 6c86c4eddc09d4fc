package io.flotilla.statemachine.rdb;

/**
 * Hears of the memory that decoding a value is about to take, and may end the decoding by throwing.
 * A payload can stand for far more than its own size.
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

  /** An element of this length is held as an array of its own while the value is built. */
  void unpacked(long bytes);

  /** A stream entry has used the field names of its node, which are this long. */
  void repeated(long bytes, boolean storedAgain);
}
