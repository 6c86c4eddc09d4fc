package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.keyspace.Keyspace;

/**
 * Collects the keys that upcoming commands will access, so that they can be prefetched together.
 */
final class PrefetchHints {
  private final byte[][] keys = new byte[ShardStateMachine.PREFETCH_WINDOW][];
  private int count;

  /** Records the command's key if it has exactly one. */
  void add(Command command, byte[][] argv) {
    int keyIndex = command.singleKeyIndex();
    if (keyIndex > 0 && keyIndex < argv.length) {
      keys[count++] = argv[keyIndex];
    }
  }

  /** Prefetches the keys recorded since the last call. */
  void prefetch(Keyspace keyspace) {
    if (count > 1) {
      keyspace.prefetch(keys, count);
    }
    count = 0;
  }
}
