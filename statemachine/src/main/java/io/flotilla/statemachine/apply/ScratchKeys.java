package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.datatypes.CopyCosts;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import java.util.Collections;
import java.util.Iterator;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The keys that one request has copied to a scratch keyspace, and the memory that a copy is
 * charged. A key that does not exist counts as copied too, because the scratch keyspace is then
 * current for it.
 */
final class ScratchKeys {
  /** The memory of a copied key, beyond its name and value. */
  private static final int KEY_BYTES = 200;

  private static final int ALL_DATABASES = -1;

  private final Set<DatabaseKey> keys = new TreeSet<>();

  /** The memory of a copy before its first write. The value is null if none is copied. */
  static long bytesOf(DatabaseKey key, @Nullable Value value) {
    return KEY_BYTES + key.key().length + (value == null ? 0 : CopyCosts.initialBytes(value));
  }

  /** Returns false if the key is already copied. */
  boolean add(DatabaseKey key) {
    return keys.add(key);
  }

  boolean contains(DatabaseKey key) {
    return keys.contains(key);
  }

  Set<DatabaseKey> all() {
    return Collections.unmodifiableSet(keys);
  }

  /** Removes one copy that has not expired. */
  void remove(Databases scratch, DatabaseKey key) {
    scratch.at(key.database()).take(key.key());
    keys.remove(key);
  }

  /** Removes the copies in these databases, which have one bit each. */
  void flush(Databases scratch, int databases) {
    scratch.beginWrite(0, 0); // before all expiration times
    for (Iterator<DatabaseKey> each = keys.iterator(); each.hasNext(); ) {
      DatabaseKey key = each.next();
      if ((databases >> key.database() & 1) != 0) {
        scratch.at(key.database()).take(key.key());
        each.remove();
      }
    }
  }

  void clear(Databases scratch) {
    flush(scratch, ALL_DATABASES);
  }
}
