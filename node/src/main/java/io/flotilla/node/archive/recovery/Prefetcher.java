package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.format.ArchiveObjects;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
import io.flotilla.proto.recovery.RecoveryFailure.Kind;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.ToLongFunction;

/** Loads objects in the background, a few ahead of the one thread that takes them in order. */
final class Prefetcher<K, V> implements AutoCloseable {
  /** An object exists about three times while it is loaded: stored, inflated and parsed. */
  private static final long BYTES_PER_LOAD = 3L * ArchiveObjects.SPLIT_BYTES;

  /** Enough concurrent requests to hide an object store's latency. */
  private static final int DEPTH =
      Math.clamp(HeapPlan.ofProcess().bytes(HeapShare.RECOVERY_PREFETCH) / BYTES_PER_LOAD, 1, 16);

  /** Large objects need no more than two requests at a time. */
  private static final long MAX_STORED_BYTES = 4 << 20;

  /** Loads one object. Called concurrently. */
  interface Loader<K, V> {
    V load(K key) throws RecoveryException;
  }

  private record Load<V>(Future<V> result, long storedBytes) {}

  private final Iterator<K> keys;
  private final Loader<K, V> loader;
  private final ToLongFunction<K> storedBytes;
  private final Queue<Load<V>> loading = new ArrayDeque<>();
  private final ExecutorService threads =
      Executors.newFixedThreadPool(DEPTH, Thread.ofPlatform().daemon().name("prefetch").factory());

  /** Starts loading objects that are small. */
  Prefetcher(List<K> keys, Loader<K, V> loader) {
    this(keys, key -> 0, loader);
  }

  Prefetcher(List<K> keys, ToLongFunction<K> storedBytes, Loader<K, V> loader) {
    this.storedBytes = storedBytes;
    this.keys = keys.iterator();
    this.loader = loader;
    fill();
  }

  private void fill() {
    while (hasRoom() && keys.hasNext()) {
      K key = keys.next();
      loading.add(new Load<>(threads.submit(() -> loader.load(key)), storedBytes.applyAsLong(key)));
    }
  }

  private boolean hasRoom() {
    return loading.size() < DEPTH
        && (loading.size() < 2
            || loading.stream().mapToLong(Load::storedBytes).sum() < MAX_STORED_BYTES);
  }

  boolean hasNext() {
    return !loading.isEmpty();
  }

  /** Waits for the next key's object. A failure concerns only that key. */
  V next() throws RecoveryException {
    try {
      return loading.remove().result().get();
    } catch (ExecutionException e) {
      if (e.getCause() instanceof RecoveryException known) {
        throw known;
      }
      throw new IllegalStateException("cannot load an object: " + e.getCause(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new RecoveryException(Kind.KIND_LOCAL, "interrupted", "the recovery was interrupted");
    } finally {
      fill();
    }
  }

  @Override
  public void close() {
    threads.shutdownNow();
  }
}
