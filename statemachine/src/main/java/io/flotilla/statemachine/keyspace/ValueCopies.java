package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.datatypes.Value;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The copies of packed values that the running command has received.
 *
 * <p>A command may alter a value without reporting a change, for example by converting its
 * encoding. That takes effect on an unpacked value, so it must on a packed one too: copies that
 * were requested for modification and never stored are written back when the command ends.
 */
final class ValueCopies {
  /** A copy of this size is comparable to the argument that names its key. */
  private static final int UNCOUNTED_BYTES = 128;

  /**
   * The limit for a log entry or a read, which can name one key a million times and hold all the
   * values.
   */
  private static final int MAX_COPIED_BYTES = 8 << 20;

  private long copiedBytes;

  /** A list of at most two, since no command modifies more packed values at once. */
  private @Nullable Unstored unstored;

  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Unstored(Keyspace keyspace, byte[] key, Value value, @Nullable Unstored next) {}

  /** Counts a copy, and returns false if the command must share the value instead. */
  boolean mayCopy(long bytes) {
    if (bytes <= UNCOUNTED_BYTES) {
      return true;
    }
    copiedBytes += bytes;
    return copiedBytes <= MAX_COPIED_BYTES;
  }

  /** Records a copy that the command may modify. */
  void modifying(Keyspace keyspace, byte[] key, Value value) {
    unstored = new Unstored(keyspace, key, value, unstored);
  }

  /** Forgets the copies of a key that is being stored or deleted. */
  void superseded(Keyspace keyspace, byte[] key) {
    if (unstored != null) {
      unstored = without(unstored, keyspace, key);
    }
  }

  private static @Nullable Unstored without(
      @Nullable Unstored list, Keyspace keyspace, byte[] key) {
    if (list == null) {
      return null;
    }
    Unstored rest = without(list.next, keyspace, key);
    return list.keyspace.equals(keyspace) && Arrays.equals(list.key, key)
        ? rest
        : new Unstored(list.keyspace, list.key, list.value, rest);
  }

  /** Starts a log entry or a read. */
  void begin() {
    endCommand();
    copiedBytes = 0;
  }

  void endCommand() {
    while (unstored != null) {
      Unstored copy = unstored;
      unstored = copy.next;
      copy.keyspace.writeBack(copy.key, copy.value);
    }
  }
}
