package io.flotilla.bench.search;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.ProcessStats;
import io.flotilla.bench.server.Workspace;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.testing.redis.RespFrame;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;

/** An index of hashes in a cluster, queried at the first node's plain port. Closing keeps it. */
public final class ClusterIndex implements MeasuredIndex {
  static final Duration TIMEOUT = Duration.ofMinutes(10);

  /** Graphs of a million vectors take hours when three replicas share two cores. */
  private static final Duration SETTLE_TIMEOUT = Duration.ofHours(6);

  /** Longer than an index waits after its last write before it builds a graph. */
  private static final Duration IDLE_PERIOD = Duration.ofSeconds(6);

  private static final Duration SAMPLE_PERIOD = Duration.ofSeconds(2);

  /** More than three idle nodes use, and less than one merge. */
  private static final double IDLE_CORES = 0.75;

  private static final int PIPELINE = 200;

  private final FlotillaTarget cluster;
  private final Corpus corpus;
  private final RespSocket connection;

  /** Creates the index. */
  public ClusterIndex(FlotillaTarget cluster, Corpus corpus) throws IOException {
    this.cluster = cluster;
    this.corpus = corpus;
    cluster.awaitHealthy();
    connection = new RespSocket(cluster.plainPort(0), TIMEOUT);
    List<String> create =
        new ArrayList<>(
            List.of("FT.CREATE", corpus.name(), "PREFIX", "1", corpus.prefix(), "SCHEMA"));
    Corpus.TAGS.forEach(tag -> create.addAll(List.of(tag, "TAG")));
    create.addAll(List.of(Corpus.NUMBER, "NUMERIC"));
    if (corpus.words() > 0) {
      create.addAll(List.of(Corpus.TEXT, "TEXT"));
    }
    Vectors vectors = corpus.vectors();
    if (vectors != null) {
      create.addAll(List.of(Corpus.VECTOR, "VECTOR", "HNSW", "6", "TYPE", "FLOAT32"));
      create.addAll(List.of("DIM", "" + vectors.dimensions(), "DISTANCE_METRIC", "COSINE"));
    }
    call(create.toArray(String[]::new));
    Probe.complete(corpus.name(), 0).await(cluster.plainPort(0));
  }

  /** Sends each shard's documents to its leader, as a cluster client would. */
  @Override
  public void load() {
    try (ExecutorService threads = Executors.newCachedThreadPool()) {
      cluster.status().getShardsList().stream()
          .map(shard -> CompletableFuture.runAsync(() -> loadShard(shard), threads))
          .toList()
          .forEach(CompletableFuture::join);
    }
    Probe.complete(corpus.name(), corpus.size()).await(cluster.plainPort(0));
  }

  private void loadShard(ShardStatus shard) {
    int[] numbers =
        IntStream.range(0, corpus.size())
            .filter(number -> owns(shard, corpus.key(number)))
            .toArray();
    try (RespSocket loader =
        new RespSocket(cluster.plainPort(cluster.leaderOf(shard.getNumber())), TIMEOUT)) {
      for (int from = 0; from < numbers.length; from += PIPELINE) {
        int to = Math.min(numbers.length, from + PIPELINE);
        for (int i = from; i < to; i++) {
          loader.write(hset(corpus, numbers[i], numbers[i]));
        }
        loader.flush();
        for (int i = from; i < to; i++) {
          read(loader, "HSET");
        }
      }
    } catch (IOException e) {
      throw new BenchException("cannot load shard " + shard.getNumber() + ": " + e, e);
    }
  }

  static boolean owns(ShardStatus shard, String key) {
    int slot = HashSlot.of(Ascii.bytes(key));
    return shard.getSlotsList().stream()
        .anyMatch(range -> range.getFirst() <= slot && slot <= range.getLast());
  }

  static String[] hset(Corpus corpus, int number, int id) {
    List<String> command = new ArrayList<>(List.of("HSET", corpus.key(number)));
    corpus.fields(id).forEach((name, value) -> command.addAll(List.of(name, value)));
    return command.toArray(String[]::new);
  }

  @Override
  public long settle() {
    return awaitIdle(cluster);
  }

  static long awaitIdle(FlotillaTarget cluster) {
    cluster.awaitHealthy();
    List<ProcessHandle> nodes = cluster.processes();
    AtomicLong busyAtNanos = new AtomicLong(System.nanoTime());
    Workspace.await(
        "the nodes are idle",
        SETTLE_TIMEOUT,
        () -> {
          double before = ProcessStats.totalCpuSeconds(nodes);
          Workspace.pause(SAMPLE_PERIOD);
          if (ProcessStats.totalCpuSeconds(nodes) - before
              > IDLE_CORES * SAMPLE_PERIOD.toSeconds()) {
            busyAtNanos.set(System.nanoTime());
          }
          return System.nanoTime() - busyAtNanos.get() >= IDLE_PERIOD.toNanos();
        });
    return busyAtNanos.get();
  }

  @Override
  public long fileBytes() throws IOException {
    List<String> info =
        call("FT.INFO", corpus.name()).elements().stream().map(RespFrame::text).toList();
    return Math.round(
        Double.parseDouble(info.get(info.indexOf("+total_index_memory_sz_mb") + 1)) * (1 << 20));
  }

  @Override
  public void replace(int number, int id) throws IOException {
    call(hset(corpus, number, id));
  }

  @Override
  public List<Integer> findId(int id) throws IOException {
    return find("@" + Corpus.ID + ":{" + Corpus.idTag(id) + "}");
  }

  @Override
  public List<Integer> findWords(String first, String second) throws IOException {
    return find(first + " " + second);
  }

  @Override
  public List<Integer> findNearest(float[] vector) throws IOException {
    return find(
        "*=>[KNN " + RESULTS + " @" + Corpus.VECTOR + " $v]",
        "PARAMS",
        "2",
        "v",
        Corpus.encode(vector));
  }

  private List<Integer> find(String query, String... options) throws IOException {
    List<String> command =
        new ArrayList<>(List.of("FT.SEARCH", corpus.name(), query, "DIALECT", "2"));
    command.addAll(List.of(options));
    return call(command.toArray(String[]::new)).elements().stream()
        .filter(element -> element.type() == '$')
        .map(key -> corpus.numberOf(key.body()))
        .toList();
  }

  /** Deletes all keys and indexes of the cluster. */
  public void flushAll() throws IOException {
    call("FLUSHALL");
  }

  private RespFrame call(String... command) throws IOException {
    connection.write(command);
    connection.flush();
    return read(connection, command[0]);
  }

  private static RespFrame read(RespSocket socket, String command) throws IOException {
    RespFrame reply = socket.readFrame();
    if (reply.type() == '-') {
      throw new BenchException(command + " failed: " + reply.header());
    }
    return reply;
  }

  @Override
  public void close() throws IOException {
    connection.close();
  }
}
