package io.flotilla.statemachine.datatypes;

/**
 * The earlier content of a value that keeps changing. It is confined to the value's thread, and
 * ends with one call of {@link #rollBack} or {@link #release}.
 */
public interface Checkpoint {
  /**
   * Returns the earlier content for encoding, without changing the value. The result is valid until
   * the value's next change.
   */
  Value earlier();

  /** Returns a value with the earlier content, which must be used in place of the changed one. */
  Value rollBack();

  /** Keeps the changes. */
  void release();

  /** A checkpoint that is a {@link Value#copy}. */
  record OfCopy(Value changing, Value earlier) implements Checkpoint {
    @Override
    public Value rollBack() {
      release();
      return earlier;
    }

    @Override
    public void release() {
      changing.reportCopies(null);
    }
  }
}
