package io.flotilla.node.archive.recovery;

import io.flotilla.node.heap.HeapPlan;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.ToLongFunction;

/** Replays several shards at a time, as far as the CPUs and the heap allow. */
final class ParallelReplays {
  /**
   * The assumed memory of a shard per stored byte, with garbage. If data that compresses better
   * exhausts the heap, the CLI repeats the recovery on one CPU.
   */
  private static final int HEAP_PER_STORED_BYTE = 12;

  /** The memory of a replay for the objects that it has fetched. */
  private static final long BUFFER_BYTES = 256 << 20;

  /** Replays one shard. Called concurrently. */
  interface Task<T> {
    T run(ShardLog log) throws IOException;
  }

  private ParallelReplays() {}

  private static int threads(long largestStoredBytes, long heapBytes, int cpus) {
    return Math.clamp(
        heapBytes / (BUFFER_BYTES + HEAP_PER_STORED_BYTE * largestStoredBytes), 1, cpus);
  }

  /**
   * Returns the results in the order of the logs. After a failure, too, no task is left running.
   */
  static <T> List<T> run(List<ShardLog> logs, ToLongFunction<ShardLog> storedBytes, Task<T> task)
      throws IOException {
    List<ShardLog> largestFirst =
        logs.stream().sorted(Comparator.comparingLong(storedBytes).reversed()).toList();
    int threads =
        threads(
            logs.stream().mapToLong(storedBytes).max().orElse(0),
            HeapPlan.ofProcess().heapBytes(),
            Runtime.getRuntime().availableProcessors());
    Map<String, T> results = new ConcurrentHashMap<>();
    try (ExecutorService executor =
        Executors.newFixedThreadPool(threads, Thread.ofPlatform().name("replay").factory())) {
      try {
        for (Future<?> replay :
            largestFirst.stream()
                .map(log -> executor.submit(() -> results.put(log.groupId(), task.run(log))))
                .toList()) {
          await(replay);
        }
      } finally {
        executor.shutdownNow();
      }
    }
    return logs.stream().map(log -> Objects.requireNonNull(results.get(log.groupId()))).toList();
  }

  private static void await(Future<?> replay) throws IOException {
    try {
      replay.get();
    } catch (ExecutionException e) {
      if (e.getCause() instanceof IOException known) {
        throw known;
      }
      throw e.getCause() instanceof RuntimeException unchecked
          ? unchecked
          : new IllegalStateException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("the recovery was interrupted");
    }
  }
}
