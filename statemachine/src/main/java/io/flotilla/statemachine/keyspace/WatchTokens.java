package io.flotilla.statemachine.keyspace;

/**
 * Issues the number that WATCH records for a key, and checks it at EXEC. WATCH is a read, so the
 * shard does not know which keys are watched.
 *
 * <p>The token of an existing key is its {@linkplain Keyspace#versionOf version}. From feature
 * level 4, that of an absent key is negative and holds the shard's version at the WATCH, for
 * comparison with the {@link Tombstones}. A token stays valid when the level is raised.
 */
public final class WatchTokens {
  /** A token for which the key always counts as changed. */
  public static final long CHANGED = -1;

  /** The token of a key that is absent at version 0. Those of later versions are lower. */
  private static final long ABSENT = -2;

  private final Databases databases;
  private final SharedKeyspaceState shared;

  WatchTokens(Databases databases, SharedKeyspaceState shared) {
    this.databases = databases;
    this.shared = shared;
  }

  /** Returns the token for the key's current state. */
  public long issue(int database, byte[] key) {
    Keyspace keyspace = databases.at(database);
    return shared.exactWatch && keyspace.live(key) == null
        ? ABSENT - shared.version
        : keyspace.versionOf(key);
  }

  /** Whether the key is certainly unchanged since the token was issued. */
  public boolean isUnchanged(int database, byte[] key, long token) {
    Keyspace keyspace = databases.at(database);
    if (token > ABSENT || !shared.exactWatch) {
      return keyspace.versionOf(key) == token;
    }
    long watchedAt = ABSENT - token;
    if (keyspace.lastReplacement() <= watchedAt) {
      return !isStoredAfter(keyspace, key, watchedAt)
          && (keyspace.lastDeletion(keyspace.slotOf(key)) <= watchedAt
              || !hasTombstone(keyspace, key, watchedAt));
    }
    // Any keyspace that has been swapped since may have had the watched database's number.
    return databases.all().stream()
        .filter(each -> each.lastReplacement() > watchedAt)
        .noneMatch(
            each -> isStoredAfter(each, key, watchedAt) || hasTombstone(each, key, watchedAt));
  }

  /** An expired key that has not been removed yet is its own tombstone. */
  private static boolean isStoredAfter(Keyspace keyspace, byte[] key, long version) {
    KeyEntry entry = keyspace.find(key);
    return entry != null && keyspace.versionOf(entry) > version;
  }

  private boolean hasTombstone(Keyspace keyspace, byte[] key, long version) {
    return shared.tombstones.mayHaveExisted(keyspace.database(), keyspace.hashOf(key), version);
  }
}
