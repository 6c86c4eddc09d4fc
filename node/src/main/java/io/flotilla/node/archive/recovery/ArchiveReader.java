package io.flotilla.node.archive.recovery;

import com.google.protobuf.Parser;
import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.node.archive.format.ArchiveKeys.BaseKey;
import io.flotilla.node.archive.format.ArchiveKeys.SegmentKey;
import io.flotilla.node.archive.format.ArchiveObjects;
import io.flotilla.node.archive.format.CorruptObjectException;
import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.node.archive.store.ArchiveStore.StoredObject;
import io.flotilla.node.archive.store.MissingObjectException;
import io.flotilla.proto.archive.LogSegment;
import io.flotilla.proto.recovery.RecoveryFailure.Kind;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Reads one history's objects, and classifies the failures. Thread-safe. */
final class ArchiveReader {
  /** A listed log segment with its stored size and the time of its upload. */
  record Segment(SegmentKey key, long bytes, long modifiedMillis) {}

  private interface StoreCall<T> {
    T call() throws IOException;
  }

  private final ArchiveStore store;
  private final ArchiveKeys keys;
  private final Set<String> objectsRead = ConcurrentHashMap.newKeySet();

  ArchiveReader(ArchiveStore store, String directory) {
    this.store = store;
    this.keys = new ArchiveKeys(directory);
  }

  static List<String> directories(ArchiveStore store) throws RecoveryException {
    return call(() -> store.children(""));
  }

  ArchiveKeys keys() {
    return keys;
  }

  /** Selects the manifests from a listing, oldest first. */
  List<BaseKey> manifests(List<StoredObject> objects) {
    return objects.stream()
        .flatMap(object -> keys.parseBase(object.key()).stream())
        .filter(BaseKey::manifest)
        .toList();
  }

  List<StoredObject> list(String prefix) throws RecoveryException {
    return call(() -> store.list(prefix));
  }

  byte[] read(String key) throws RecoveryException {
    objectsRead.add(key);
    return call(() -> ArchiveObjects.read(store, key));
  }

  <T> T read(String key, Parser<T> parser) throws RecoveryException {
    objectsRead.add(key);
    return call(() -> ArchiveObjects.read(store, key, parser));
  }

  LogSegment read(Segment segment) throws RecoveryException {
    return read(segment.key().key(), LogSegment.parser());
  }

  /** The number of distinct objects that have been read. */
  long objectsRead() {
    return objectsRead.size();
  }

  private static <T> T call(StoreCall<T> call) throws RecoveryException {
    try {
      return call.call();
    } catch (MissingObjectException | CorruptObjectException e) {
      throw RecoveryException.damaged(String.valueOf(e.getMessage()));
    } catch (IOException e) {
      throw new RecoveryException(Kind.KIND_STORE, "store", String.valueOf(e.getMessage()));
    }
  }
}
