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
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

/** Reads one cluster's objects, and classifies the failures. Thread-safe. */
final class ArchiveReader {
  /** A listed log segment and its stored size. */
  record Segment(SegmentKey key, long bytes) {}

  private interface StoreCall<T> {
    T call() throws IOException;
  }

  private static final Pattern CLUSTER_ID = Pattern.compile("[0-9a-f-]{32,40}");

  private final ArchiveStore store;
  private final ArchiveKeys keys;
  private final Set<String> objectsRead = ConcurrentHashMap.newKeySet();

  private ArchiveReader(ArchiveStore store, String clusterId) {
    this.store = store;
    this.keys = new ArchiveKeys(clusterId);
  }

  /** Returns a reader for the only cluster with a base whose ID has this prefix. */
  static ArchiveReader select(ArchiveStore store, String url, String prefix, Reporter reporter)
      throws RecoveryException {
    List<ArchiveReader> matches = new ArrayList<>();
    List<String> all = new ArrayList<>();
    for (String name : call(() -> store.children(""))) {
      ArchiveReader reader = new ArchiveReader(store, name);
      List<BaseKey> manifests = reader.findManifests();
      if (!manifests.isEmpty()) {
        all.add(name + " (last base " + reporter.time(manifests.getLast().timeMillis()) + ")");
        if (name.startsWith(prefix)) {
          matches.add(reader);
        }
      }
    }
    if (matches.size() == 1) {
      return matches.getFirst();
    }
    if (all.isEmpty()) {
      throw new RecoveryException(
          Kind.KIND_UNRECOVERABLE,
          "no-archive",
          "found no archive with a complete base at "
              + url
              + ". Use the URL that was given to `flotilla archive start`");
    }
    throw new RecoveryException(
        Kind.KIND_USAGE,
        "choose-cluster",
        (matches.isEmpty()
                ? "the archive holds no cluster " + prefix
                : "the archive holds several clusters")
            + ". Choose one with --cluster ID: "
            + String.join(", ", all));
  }

  /** A foreign name, such as a file or lost+found, need not be listable. */
  private List<BaseKey> findManifests() throws RecoveryException {
    try {
      return keys.clusterId().matches("[\\w-]+") ? manifests(list(keys.bases())) : List.of();
    } catch (RecoveryException e) {
      if (CLUSTER_ID.matcher(keys.clusterId()).matches()) {
        throw e;
      }
      return List.of();
    }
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
