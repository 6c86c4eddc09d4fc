package io.flotilla.bench.search;

import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.proto.admin.ShardStatus;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;

/** The times from a fault until keys are served, and until searches find all documents. */
public record Recovery(double keysSeconds, double searchSeconds) {
  /** Stops all nodes, and measures from their start until DBSIZE and searches succeed. */
  public static Recovery afterRestart(FlotillaTarget cluster, List<Corpus> loaded) {
    cluster.down();
    Probe keys = new Probe(List.of("DBSIZE"), loaded.stream().mapToLong(Corpus::size).sum());
    long start = System.nanoTime();
    CompletableFuture<Void> started = CompletableFuture.runAsync(cluster::up);
    Recovery recovery = measure(start, cluster.plainPort(0), keys, loaded);
    started.join();
    ClusterIndex.awaitIdle(cluster);
    return recovery;
  }

  /** Kills a leader, and measures until HSET on its shard and searches succeed at another node. */
  public static Recovery afterFailover(FlotillaTarget cluster, List<Corpus> loaded) {
    Corpus corpus = loaded.getFirst();
    ShardStatus shard = cluster.status().getShards(0);
    int number =
        IntStream.range(0, corpus.size())
            .filter(each -> ClusterIndex.owns(shard, corpus.key(each)))
            .findFirst()
            .orElseThrow();
    Probe write = new Probe(List.of(ClusterIndex.hset(corpus, number, number)), 0);
    int leader = cluster.leaderOf(shard.getNumber());
    ProcessHandle process = cluster.process(leader);
    long start = System.nanoTime();
    process.destroyForcibly();
    Recovery recovery =
        measure(start, cluster.plainPort((leader + 1) % cluster.nodes()), write, loaded);
    process.onExit().join();
    cluster.up();
    ClusterIndex.awaitIdle(cluster);
    return recovery;
  }

  private static Recovery measure(long startNanos, int port, Probe keys, List<Corpus> loaded) {
    List<Probe> searches =
        loaded.stream().map(corpus -> Probe.complete(corpus.name(), corpus.size())).toList();
    try (ExecutorService thread = Executors.newSingleThreadExecutor()) {
      CompletableFuture<Double> searched =
          CompletableFuture.supplyAsync(() -> secondsUntil(startNanos, port, searches), thread);
      return new Recovery(secondsUntil(startNanos, port, List.of(keys)), searched.join());
    }
  }

  private static double secondsUntil(long startNanos, int port, List<Probe> probes) {
    probes.forEach(probe -> probe.await(port));
    return (System.nanoTime() - startNanos) / 1e9;
  }
}
