package io.flotilla.node.blocking;

import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.statemachine.command.Command;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/** Counts the keys and timeouts of this node's blocked clients, for INFO. Thread-safe. */
final class BlockingStats {
  private record Key(int database, ByteBuffer name) {}

  /** The number of clients that are blocked on each key. */
  private final Map<Key, Integer> keys = new ConcurrentHashMap<>();

  /** The same for the clients that also wake when their key is deleted. */
  private final Map<Key, Integer> keysWakingOnDelete = new ConcurrentHashMap<>();

  private final AtomicInteger timeouts = new AtomicInteger();

  void bind(Bindings bindings) {
    bindings
        .gauge("total_blocking_keys", keys::size)
        .gauge("total_blocking_keys_on_nokey", keysWakingOnDelete::size)
        .gauge("clients_in_timeout_table", timeouts::get);
  }

  /** Counts a client that starts ({@code change} is 1) or stops (−1) waiting in this command. */
  void count(Command command, byte[][] argv, int database, boolean hasTimeout, int change) {
    if (hasTimeout) {
      timeouts.addAndGet(change);
    }
    String name = command.fullName();
    boolean waitsForSourceOnly = name.equals("blmove") || name.equals("brpoplpush");
    int[] keyIndexes = waitsForSourceOnly ? new int[] {1} : command.keyIndexes(argv);
    if (keyIndexes == null) {
      return;
    }
    for (int index : keyIndexes) {
      Key key = new Key(database, ByteBuffer.wrap(argv[index]));
      add(keys, key, change);
      if (name.equals("xreadgroup")) {
        add(keysWakingOnDelete, key, change);
      }
    }
  }

  private static void add(Map<Key, Integer> clients, Key key, int change) {
    clients.merge(key, change, (before, more) -> before + more == 0 ? null : before + more);
  }
}
