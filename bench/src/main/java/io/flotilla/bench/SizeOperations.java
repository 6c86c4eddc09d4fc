package io.flotilla.bench;

import io.flotilla.bench.load.KeyLoad;
import io.flotilla.bench.load.KeyShape;
import io.flotilla.bench.load.LoadStats;
import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaReplicaSet;
import io.flotilla.bench.server.Workspace;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.EnumSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Runs an operator's tasks on the loaded cluster of {@link SizeBenchmark}, under open-loop load.
 */
final class SizeOperations {
  /** How long the load runs before and after an operation. */
  private static final Duration MARGIN = Duration.ofSeconds(1);

  /** While the dataset is absent, the load uses this many other keys, which are deleted later. */
  private static final int SCRATCH_KEYS = 20;

  /** The operations, in the order in which they run. */
  enum Operation {
    FAILOVER,
    ROLLING_RESTART,
    NODE_REPLACE,
    SHARD_ADD,
    VERIFY,
    BACKUP,
    FLUSHALL,
    RESTORE;

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  private final FlotillaReplicaSet cluster;
  private final KeyShape shape;
  private final long keys;
  private final Path backup;
  private final SizeResults results;

  SizeOperations(
      FlotillaReplicaSet cluster, KeyShape shape, long keys, Path backup, SizeResults results) {
    this.cluster = cluster;
    this.shape = shape;
    this.keys = keys;
    this.backup = backup;
    this.results = results;
  }

  /**
   * Returns the named operations and their prerequisites, or all possible ones if none is named.
   */
  static Set<Operation> select(Collection<Operation> named, int nodes) {
    Set<Operation> selected =
        EnumSet.range(nodes < 3 ? Operation.SHARD_ADD : Operation.FAILOVER, Operation.RESTORE);
    if (!selected.containsAll(named)) {
      throw new BenchException("--operations: one node supports only " + selected);
    }
    if (!named.isEmpty()) {
      selected.retainAll(named);
    }
    if (selected.contains(Operation.RESTORE)) {
      selected.addAll(EnumSet.of(Operation.BACKUP, Operation.FLUSHALL));
    }
    return selected;
  }

  /** Runs the operations. After a failure, it continues if the cluster becomes healthy. */
  void run(Set<Operation> operations) {
    for (Operation operation : operations) {
      cluster.awaitHealthy();
      try {
        measure(operation);
      } catch (BenchException e) {
        results.fail(operation.toString(), e);
      }
    }
  }

  private void measure(Operation operation) {
    if (operation == Operation.SHARD_ADD) {
      cluster.flotilla("config", "set", "flotilla-plain-split", "yes");
    }
    boolean scratch = operation == Operation.FLUSHALL || operation == Operation.RESTORE;
    KeyLoad load =
        scratch
            ? new KeyLoad(cluster.ports(), shape, keys, keys + SCRATCH_KEYS, false)
            : new KeyLoad(cluster.ports(), shape, 0, keys, true);
    AtomicBoolean done = new AtomicBoolean();
    CompletableFuture<LoadStats> running =
        CompletableFuture.supplyAsync(
            () -> load.openLoop(done::get), task -> Thread.ofPlatform().daemon().start(task));
    Workspace.pause(MARGIN);
    double seconds =
        BackupBenchmark.seconds(() -> {
          try {
            perform(operation);
          } catch (BenchException e) {
            results.fail(operation.toString(), e);
          }
        });
    Workspace.pause(MARGIN);
    done.set(true);
    LoadStats stats = running.join();

    Map<String, Double> figures = SizeResults.figuresOf(stats);
    figures.put("seconds", seconds);
    figures.put("longest_write_pause_millis", stats.writePauseMillis());
    figures.putAll(cluster.newEvents());
    if (operation == Operation.BACKUP || operation == Operation.RESTORE) {
      figures.put("megabytes_per_second", backup.toFile().length() / 1e6 / seconds);
    }
    results.add(operation.toString(), figures, stats.errors());
    for (int i = 0; scratch && i < SCRATCH_KEYS; i++) {
      cluster.call("DEL", shape.key(keys + i));
    }
    cluster.checkKeyCount(operation == Operation.FLUSHALL ? 0 : keys);
  }

  private void perform(Operation operation) {
    switch (operation) {
      case FAILOVER -> cluster.failOver();
      case ROLLING_RESTART -> cluster.flotilla("restart", "--rolling");
      case NODE_REPLACE -> cluster.replaceFollower();
      case SHARD_ADD -> cluster.flotilla("shard", "add");
      case VERIFY -> cluster.flotilla("verify");
      case BACKUP -> cluster.flotilla("backup", backup.toString());
      case FLUSHALL -> cluster.call("FLUSHALL");
      case RESTORE -> cluster.flotilla("restore", backup.toString(), "--existing", "fail");
    }
  }
}
