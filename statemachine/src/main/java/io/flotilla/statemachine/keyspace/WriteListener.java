package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.datatypes.Value;
import java.util.List;
import java.util.function.Supplier;

/**
 * Listener for every change that a Redis replica must repeat. It must not modify the keyspace.
 * Called on the shard loop.
 */
public interface WriteListener {

  /** Called before a command may modify this value in place. */
  void modifying(Keyspace keyspace, byte[] key, Value value);

  /** Called when a command stores or deletes a key, or changes its TTL. */
  void changed(Keyspace keyspace, byte[] key);

  /** Called when fields of the hash that was last changed got another value or TTL, or are gone. */
  void fieldsChanged(List<byte[]> fields);

  /** Called when a key is removed by expiration, eviction or a flush that needs its name. */
  void removed(Keyspace keyspace, byte[] key);

  /** Called when fields of a hash have expired. The key is gone if they were its last. */
  void fieldsExpired(Keyspace keyspace, byte[] key, List<byte[]> fields);

  /** Called before a flush. Returns whether each key must be reported as {@link #removed}. */
  boolean flushing(Keyspace keyspace);

  /** Called when two databases have been exchanged. */
  void swapped(int one, int other);

  /** Called by a command whose effect only this other command repeats. */
  void replaceCommand(Supplier<List<byte[]>> argv);
}
