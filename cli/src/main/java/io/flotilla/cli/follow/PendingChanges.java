package io.flotilla.cli.follow;

import com.google.protobuf.ByteString;
import io.flotilla.cli.redis.ChangeListener;
import io.flotilla.proto.follow.KeyName;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The changes that have been read from the replication streams but not yet copied. If the names
 * exceed a limit, they are dropped and a full scan is requested instead. Thread-safe.
 */
final class PendingChanges implements ChangeListener {
  /** About 800,000 short names. A round that is being copied can hold as many again. */
  static final long DEFAULT_MAX_BYTES = Math.min(128 << 20, Runtime.getRuntime().maxMemory() / 8);

  private static final int KEY_OVERHEAD_BYTES = 144;

  private final DatabaseMapping mapping;
  private final long maxBytes;
  private final Map<String, Long> multiSlotWrites;
  private final Set<Integer> writtenDatabases = new TreeSet<>();
  private final Set<Integer> otherWrittenDatabases = new TreeSet<>();
  private Set<KeyName> keys = new LinkedHashSet<>();
  private long bytes;
  private long definitionsVersion = 1;
  private @Nullable String scanCause;

  PendingChanges(DatabaseMapping mapping, long maxBytes, Map<String, Long> multiSlotWrites) {
    this.mapping = mapping;
    this.maxBytes = maxBytes;
    this.multiSlotWrites = new TreeMap<>(multiSlotWrites);
  }

  @Override
  public boolean copies(int database) {
    return mapping.copies(database);
  }

  @Override
  public synchronized void otherDatabaseWritten(int database) {
    otherWrittenDatabases.add(database);
  }

  @Override
  public synchronized void keyChanged(int database, ByteString key) {
    int target = mapping.target(database);
    if (target != DatabaseMapping.NOT_COPIED) {
      writtenDatabases.add(database);
      add(KeyName.newBuilder().setDatabase(target).setName(key).build());
    }
  }

  synchronized void add(KeyName key) {
    if (keys.add(key)) {
      bytes += KEY_OVERHEAD_BYTES + key.getName().size();
    }
    if (bytes > maxBytes) {
      unknownKeysChanged(take().size() + " keys were pending, which is more than fits in memory");
    }
  }

  @Override
  public void databaseFlushed(int database) {
    if (mapping.target(database) != DatabaseMapping.NOT_COPIED) {
      unknownKeysChanged("the source ran FLUSHDB");
    }
  }

  @Override
  public synchronized void unknownKeysChanged(String cause) {
    scanCause = cause;
    definitionsVersion++;
  }

  @Override
  public synchronized void definitionsChanged() {
    definitionsVersion++;
  }

  @Override
  public synchronized void multiSlotWrite(int database, String command) {
    if (mapping.target(database) == 0) { // The other databases are not split by slot.
      multiSlotWrites.merge(command, 1L, Long::sum);
    }
  }

  /** Removes and returns all keys, oldest first. */
  synchronized Set<KeyName> take() {
    Set<KeyName> taken = keys;
    keys = new LinkedHashSet<>();
    bytes = 0;
    return taken;
  }

  synchronized int size() {
    return keys.size();
  }

  synchronized boolean isHalfFull() {
    return bytes > maxBytes / 2;
  }

  synchronized boolean needsScan() {
    return scanCause != null;
  }

  /** Removes and returns the reason for a full scan, if one is needed. */
  synchronized @Nullable String takeScanCause() {
    String cause = scanCause;
    scanCause = null;
    return cause;
  }

  /** A number that increases whenever the libraries or indexes may have changed. */
  synchronized long definitionsVersion() {
    return definitionsVersion;
  }

  /** The source's databases in which keys have changed. */
  synchronized Set<Integer> writtenDatabases() {
    return new TreeSet<>(writtenDatabases);
  }

  synchronized Set<Integer> otherWrittenDatabases() {
    return new TreeSet<>(otherWrittenDatabases);
  }

  synchronized Map<String, Long> multiSlotWrites() {
    return new TreeMap<>(multiSlotWrites);
  }
}
