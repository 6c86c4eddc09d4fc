package io.flotilla.chaos.amplification;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.chaos.amplification.MemoryEpisode.Event;
import io.flotilla.chaos.amplification.MemoryEpisode.Load;
import io.flotilla.chaos.amplification.MemoryEpisode.Phase;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/** Runs one {@link MemoryEpisode} on a new cluster. */
final class EpisodeRunner {
  private static final int NODES = 3;

  /** The growth of a node that needs no reservation: loaded classes, statistics, threads. */
  private static final long TOLERANCE_BYTES = Long.getLong("memory.tolerance", 8) << 20;

  /** The direct buffers in which the links to other nodes queue their output. */
  private static final long PEER_BUFFER_BYTES = 16 << 20;

  /** The documented size of a replica's log cache, and of the free blocks as part of the heap. */
  private static final long LOG_CACHE_BYTES = 20 << 20;

  private static final int FREE_BLOCKS_FRACTION = 64;

  /** Lets the slowest forms end within a fraction of a second. */
  private static final long MAX_STEPS = 20_000_000;

  private static final int MAX_REPETITIONS = 20;
  private static final int FILL_BATCH_BYTES = 4 << 20;
  private static final int REFUSED_BATCHES = 3;
  private static final int IN_TURN_PERCENT = 40;
  private static final int IN_TURN_VALUE_BYTES = 100_000;
  private static final int READ_BATCH_KEYS = 500;

  private final MemoryEpisode episode;
  private final long startNanos = System.nanoTime();
  private final Path directory;
  private final SmallHeapCluster cluster;
  private final SplittableRandom random;
  private final HeapCensus base;
  private final List<String> violations = new ArrayList<>();

  /** The length of each string whose write was acknowledged; 0 if its deletion was. */
  private final Map<String, Integer> acknowledged = new ConcurrentHashMap<>();

  private final List<InetSocketAddress> leaders = new ArrayList<>();

  /** The uses without whose reservations a check of this phase would have failed. */
  private final Set<String> neededUses = new HashSet<>();

  private final Set<String> presentUses = new HashSet<>();
  private int ledgerWrites;

  private EpisodeRunner(MemoryEpisode episode, Path directory, SmallHeapCluster cluster)
      throws IOException {
    this.episode = episode;
    this.directory = directory;
    this.cluster = cluster;
    random = new SplittableRandom(episode.seed());
    cluster.plain(0).load(List.of(AcrossShards.WRITE_TO_ALL));
    acknowledged.put("a", 1);
    cluster.maxSteps(MAX_STEPS);
    for (String tag : LoadClients.TAGS) {
      leaders.add(cluster.leaderOf(tag));
    }
    base = census(0);
    assertThat(base.uses())
        .as("the uses of the pool, each of which needs a UseLoad")
        .containsExactlyInAnyOrderElementsOf(UseLoad.coveredUses());
  }

  /** Fails if a node exceeds its reservations, exits, does not restart or loses a write. */
  static void run(MemoryEpisode episode, Path directory) throws IOException {
    System.out.println(episode);
    try (SmallHeapCluster cluster =
        SmallHeapCluster.start(directory, episode.heapMebibytes(), episode.shards())) {
      EpisodeRunner runner = new EpisodeRunner(episode, directory, cluster);
      try {
        runner.run();
      } finally {
        runner.checkExhaustedNodes();
      }
      assertThat(runner.violations).as("memory without a reservation in %s", episode).isEmpty();
    }
  }

  private void run() throws IOException {
    List<List<LoadClients>> phases = new ArrayList<>();
    for (Phase phase : episode.phases()) {
      List<LoadClients> loads = new ArrayList<>();
      for (Load load : phase.loads()) {
        String name = "load" + phases.size() + loads.size();
        loads.add(cluster.step(name, () -> new LoadClients(load, name, cluster, random.split())));
      }
      phases.add(loads);
    }
    List<String> data =
        cluster.step("filling", () -> fill("data", episode.fillPercent(), episode.valueBytes()));
    try (ScheduledExecutorService ledger = Executors.newSingleThreadScheduledExecutor()) {
      var unused = ledger.scheduleWithFixedDelay(this::writeLedger, 0, 50, TimeUnit.MILLISECONDS);
      try {
        for (int i = 0; i < phases.size(); i++) {
          run(phases.get(i), episode.phases().get(i));
        }
      } finally {
        ledger.shutdownNow();
      }
    }
    step("the end of the loads", () -> check("after the loads", random.nextInt(NODES)));
    if (episode.emptiesInTurn()) {
      step("emptying the shards in turn", () -> emptyInTurn(data));
    }
    cluster.assertRestarts();
    step("reading the acknowledged writes", this::assertAcknowledgedWritesExist);
  }

  private void run(List<LoadClients> loads, Phase phase) throws IOException {
    try {
      loads.forEach(load -> load.start(leaders));
      UseLoad use = phase.use();
      neededUses.clear();
      presentUses.clear();
      int repetitions = 0;
      do {
        for (Event event : phase.events()) {
          step(event.name(), () -> checkDuring(event));
        }
      } while (use != null && !isShown(use) && ++repetitions < MAX_REPETITIONS);
      if (use != null && !isShown(use)) {
        violations.add("no check showed that " + use + " is " + use.evidence);
      }
    } finally {
      for (LoadClients load : loads) {
        load.close();
        System.out.println("  " + load);
      }
    }
  }

  private boolean isShown(UseLoad use) {
    if (use.evidence == UseLoad.Evidence.NEEDED) {
      return neededUses.contains(use.name());
    }
    return presentUses.contains(use.name());
  }

  private interface Action {
    void run() throws IOException;
  }

  private void step(String name, Action action) {
    cluster.step(
        name,
        () -> {
          action.run();
          return name;
        });
  }

  private void checkDuring(Event event) throws IOException {
    int node = random.nextInt(NODES);
    List<Integer> others = List.of((node + 1) % NODES, (node + 2) % NODES);
    letLoadsRun();
    switch (event) {
      case NOTHING -> check("under load", node);
      case SNAPSHOTS -> {
        Thread.startVirtualThread(cluster::takeSnapshots);
        check("during snapshots", node);
      }
      case CATCH_UP -> {
        cluster.kill(node);
        letLoadsRun();
        check("without a node", others.getFirst());
        cluster.restart(node);
        letLoadsRun();
        check("while catching up", node);
      }
      case NO_QUORUM -> {
        others.forEach(cluster::pause);
        letLoadsRun();
        check("without a quorum", node);
        others.forEach(cluster::resume);
      }
    }
  }

  /** The rule holds at every moment, so no result depends on how far the loads get. */
  private void letLoadsRun() {
    await().pollDelay(Duration.ofMillis(random.nextInt(500, 3000))).until(() -> true);
  }

  private HeapCensus census(int node) throws IOException {
    return HeapCensus.take(cluster.process(node), directory.resolve("heap.hprof"));
  }

  private void check(String moment, int node) throws IOException {
    check(moment, node, census(node));
  }

  private void checkExhaustedNodes() throws IOException {
    for (int node = 0; node < NODES; node++) {
      if (!cluster.process(node).isAlive() && Files.exists(cluster.dumpOnExhaustion(node))) {
        check("out of memory", node, HeapCensus.ofExhausted(cluster.dumpOnExhaustion(node)));
      }
    }
  }

  private void check(String moment, int node, HeapCensus now) {
    long heapBytes = (long) episode.heapMebibytes().get(node) << 20;
    long maxLogBytes = episode.shards() * LOG_CACHE_BYTES + heapBytes / FREE_BLOCKS_FRACTION;
    long directGrowth = Math.max(0, now.direct() - base.direct());
    long directExcess = Math.max(0, directGrowth - PEER_BUFFER_BYTES);
    long logExcess = Math.max(0, now.logCaches() - maxLogBytes);
    long excess = now.held() - base.held() + directExcess + logExcess - now.reserved();
    List<String> needed =
        now.reservedByUse().entrySet().stream()
            .filter(use -> excess + use.getValue() > TOLERANCE_BYTES)
            .map(Map.Entry::getKey)
            .toList();
    neededUses.addAll(needed);
    presentUses.addAll(now.reservedByUse().keySet());
    String summary =
        "%d s: n%d %s, in MiB: excess %d, held %d, base %d, reserved %d, data %d, logs %d, direct +%d; by use %s; fails without %s"
            .formatted(
                seconds(),
                node + 1,
                moment,
                excess >> 20,
                now.held() >> 20,
                base.held() >> 20,
                now.reserved() >> 20,
                now.data() >> 20,
                now.logCaches() >> 20,
                directGrowth >> 20,
                now.reservedByUse().entrySet().stream()
                    .filter(use -> use.getValue() >= 1 << 20)
                    .map(use -> use.getKey() + "=" + (use.getValue() >> 20))
                    .toList(),
                needed);
    if (excess > TOLERANCE_BYTES) {
      summary += now.growthSince(base);
      violations.add(summary);
    }
    System.out.println("  " + summary);
  }

  /** Returns the keys that it has tried to create. SETRANGE keeps the log small. */
  private List<String> fill(String prefix, int percent, int length) throws IOException {
    long maxKeys = episode.smallestHeapBytes() / 100 * percent / length;
    List<String> keys = new ArrayList<>();
    try (RespSocket socket = connect(0)) {
      for (int refused = 0; keys.size() < maxKeys && refused < REFUSED_BATCHES; ) {
        List<String> batch =
            IntStream.range(0, Math.max(1, FILL_BATCH_BYTES / length))
                .mapToObj(i -> prefix + (keys.size() + i))
                .toList();
        for (String key : batch) {
          socket.write("SETRANGE", key, "" + (length - 1), "x");
        }
        socket.flush();
        int before = acknowledged.size();
        for (String key : batch) {
          if (socket.read().equals(":" + length)) {
            acknowledged.put(key, length);
          }
        }
        keys.addAll(batch);
        refused = acknowledged.size() > before ? 0 : refused + 1;
      }
    }
    return keys;
  }

  /** Leaves each shard with a snapshot that is much larger than its data. */
  private void emptyInTurn(List<String> data) throws IOException {
    delete(data);
    for (String tag : LoadClients.TAGS) {
      List<String> keys = fill(tag + "peak", IN_TURN_PERCENT, IN_TURN_VALUE_BYTES);
      cluster.takeSnapshots(tag, episode.shards());
      delete(keys);
    }
  }

  private void delete(List<String> keys) throws IOException {
    for (int from = 0; from < keys.size(); from += READ_BATCH_KEYS) {
      List<String> batch = keys.subList(from, Math.min(keys.size(), from + READ_BATCH_KEYS));
      List<List<String>> commands = batch.stream().map(key -> List.of("DEL", key)).toList();
      PlainPorts ports = new PlainPorts(cluster, 0);
      await("the keys are deleted")
          .atMost(TestTimeouts.WAIT)
          .pollDelay(Duration.ZERO)
          .until(() -> ports.sendOnce(commands).error() == null);
      batch.forEach(key -> acknowledged.put(key, 0));
    }
  }

  private void writeLedger() {
    String key = "ledger" + ledgerWrites++;
    InetSocketAddress port = cluster.plainPorts().get(ledgerWrites % NODES);
    try (RespSocket socket = new RespSocket(port.getPort(), Duration.ofSeconds(2))) {
      if (socket.call("SET", key, key).equals("+OK")) {
        acknowledged.put(key, key.length());
      }
    } catch (IOException e) {
      // The write is not acknowledged.
    }
  }

  /** Reads a part of the keys at each node. */
  private void assertAcknowledgedWritesExist() throws IOException {
    List<String> keys = List.copyOf(acknowledged.keySet());
    for (int from = 0; from < keys.size(); from += READ_BATCH_KEYS) {
      List<String> batch = keys.subList(from, Math.min(keys.size(), from + READ_BATCH_KEYS));
      try (RespSocket socket = connect(from / READ_BATCH_KEYS % NODES)) {
        for (String key : batch) {
          socket.write("STRLEN", key);
        }
        socket.flush();
        for (String key : batch) {
          assertThat(socket.read()).as("length of %s", key).isEqualTo(":" + acknowledged.get(key));
        }
      }
    }
    System.out.printf("  %d s: restarted with %d acknowledged keys%n", seconds(), keys.size());
  }

  private long seconds() {
    return Duration.ofNanos(System.nanoTime() - startNanos).toSeconds();
  }

  /** A node that has restarted opens its plain port only after it has replayed its logs. */
  private RespSocket connect(int node) {
    int port = cluster.plainPorts().get(node).getPort();
    return await("the plain port is open")
        .atMost(TestTimeouts.WAIT)
        .pollDelay(Duration.ZERO)
        .ignoreException(ConnectException.class)
        .until(() -> new RespSocket(port, TestTimeouts.WAIT), Objects::nonNull);
  }
}
