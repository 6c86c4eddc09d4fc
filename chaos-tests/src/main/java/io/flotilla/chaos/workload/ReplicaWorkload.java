package io.flotilla.chaos.workload;

import static io.flotilla.chaos.resp.RespValue.text;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.proto.admin.AwaitRedisReplicaRequest;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.testing.redis.RedisProcess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Attaches a real Redis as a replica to every node. In the end, each must equal the cluster.
 *
 * <p>A full synchronization would hide an earlier error, so the replicas are also checked during
 * the faults: one that has caught up must have every acknowledged number, and the other workloads
 * check it like a backup.
 */
public final class ReplicaWorkload implements Workload {
  private static final Duration INTERVAL = Duration.ofSeconds(1);
  private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(3);
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final Duration FINAL_TIMEOUT = Duration.ofMinutes(2);

  /** A key can expire between the reads of the two sides. */
  private static final int COMPARISONS = 3;

  private record Replica(int node, RedisProcess process) {
    RespConnection open() throws IOException {
      return RespConnection.open("127.0.0.1", process.port(), TIMEOUT);
    }

    String name() {
      return "the Redis replica of " + Cluster.nameOf(node);
    }
  }

  private final BackupContents contents;
  private final List<Replica> replicas = new ArrayList<>();

  // Accessed by the first worker, and then by the thread that has joined it.
  private final List<String> violations = new ArrayList<>();
  private final Set<String> streams = new HashSet<>();
  private final Set<Long> nodeProcesses = new HashSet<>();
  private List<Workload> checkers = List.of();
  private @Nullable Cluster cluster;
  private long lastNanos = System.nanoTime();
  private int turn;
  private int checks;
  private int finalKeys;

  public ReplicaWorkload(String run, AtomicInteger processes) {
    this.contents = new BackupContents(run + ":replica", processes);
  }

  /** Starts the replicas, unless Redis is not installed. Call before the run. */
  public void attach(Cluster master, Path directory, List<Workload> workloads) {
    cluster = master;
    checkers = workloads;
    Optional<Path> program = RedisProcess.selectedProgram();
    for (int node = 0; program.isPresent() && node < master.nodes(); node++) {
      InetSocketAddress plain = master.plainClients().get(node);
      try {
        RedisProcess process =
            RedisProcess.start(
                program.get(),
                Files.createDirectories(directory.resolve(Cluster.nameOf(node))),
                List.of("--replicaof", plain.getHostString(), "" + plain.getPort()));
        Runtime.getRuntime().addShutdownHook(new Thread(process::close));
        replicas.add(new Replica(node, process));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  @Override
  public String name() {
    return "replica";
  }

  @Override
  public void step(ClientWorker worker) {
    if (worker.number() > 0) {
      contents.addNumber(worker);
    } else if (!replicas.isEmpty() && System.nanoTime() - lastNanos > INTERVAL.toNanos()) {
      checkCaughtUp(replicas.get(turn++ % replicas.size()), worker);
      lastNanos = System.nanoTime();
    }
  }

  private void checkCaughtUp(Replica replica, ClientWorker worker) {
    BitSet missing = new BitSet();
    operations().stream()
        .filter(each -> each.completion() instanceof Completion.Ok)
        .forEach(each -> missing.set(each.action()));
    long requestedNanos = System.nanoTime();
    try (RespConnection redis = replica.open()) {
      String stream = catchUp(replica, redis);
      if (stream.isEmpty()) {
        return;
      }
      BackupContents.Loaded loaded;
      try {
        loaded = contents.read(redis, worker, checkers, requestedNanos);
      } catch (AssertionError unexpectedReply) {
        if (stream.equals(streamOf(redis))) {
          throw unexpectedReply;
        }
        return; // It has begun to load a new file.
      }
      missing.andNot(loaded.numbers());
      if (stream.equals(streamOf(redis))) {
        checks++;
        loaded.violations().forEach(each -> violations.add(replica.name() + " " + each));
        if (!missing.isEmpty()) {
          violations.add(
              replica.name()
                  + " lacks "
                  + missing.cardinality()
                  + " acknowledged numbers, from "
                  + missing.nextSetBit(0));
        }
      }
    } catch (IOException e) {
      violations.add(replica.name() + " failed: " + e);
    }
  }

  /** Returns the replication ID once the replica has every acknowledged write, or else "". */
  private String catchUp(Replica replica, RespConnection redis) throws IOException {
    String stream = streamOf(redis);
    if (stream.isEmpty() || cluster == null) {
      return "";
    }
    streams.add(stream);
    AwaitRedisReplicaRequest request =
        AwaitRedisReplicaRequest.newBuilder()
            .setReplicationId(stream)
            .setTimeoutMillis((int) AWAIT_TIMEOUT.toMillis())
            .build();
    return cluster
        .tryCall(
            List.of(replica.node()),
            AWAIT_TIMEOUT.multipliedBy(2),
            admin -> {
              nodeProcesses.add(admin.identify(IdentifyRequest.getDefaultInstance()).getPid());
              return admin.awaitRedisReplica(request).getReplicationId();
            })
        .orElse("");
  }

  private static String streamOf(RespConnection redis) throws IOException {
    String info = text(redis.call("INFO", "replication"));
    return info.contains("master_link_status:up")
        ? info.replaceFirst("(?s).*master_replid:(\\w+).*", "$1")
        : "";
  }

  /** Runs after the other workloads' final reads, some of which write. */
  @Override
  public List<String> check() {
    for (Replica replica : replicas) {
      try (RespConnection redis = replica.open()) {
        compare(replica, redis);
      } catch (IOException e) {
        violations.add(replica.name() + " could not be compared: " + e);
      } finally {
        replica.process().close();
      }
    }
    return violations;
  }

  private void compare(Replica replica, RespConnection redis) throws IOException {
    InetSocketAddress plain = Objects.requireNonNull(cluster).plainClients().get(replica.node());
    Set<String> different = new TreeSet<>();
    try (RespConnection flotilla =
        RespConnection.open(plain.getHostString(), plain.getPort(), TIMEOUT)) {
      for (int attempt = 0;
          attempt == 0 || (attempt < COMPARISONS && !different.isEmpty());
          attempt++) {
        long startNanos = System.nanoTime();
        while (catchUp(replica, redis).isEmpty()) {
          if (System.nanoTime() - startNanos > FINAL_TIMEOUT.toNanos()) {
            violations.add(replica.name() + " did not catch up: " + cluster.lastFailure());
            return;
          }
          LockSupport.parkNanos(INTERVAL.toNanos());
        }
        ServerContents expected = ServerContents.read(flotilla);
        finalKeys = expected.values().size();
        Set<String> now = expected.differences(ServerContents.read(redis));
        if (attempt == 0) {
          different.addAll(now);
        }
        different.retainAll(now);
      }
    }
    different.forEach(each -> violations.add(replica.name() + " differs in " + each));
  }

  @Override
  public String summary() {
    return replicas.isEmpty()
        ? "no replica was attached: redis-server is not installed"
        : "%d Redis replicas checked %d times, and compared in %d keys; %d full synchronizations from %d node processes"
            .formatted(replicas.size(), checks, finalKeys, streams.size(), nodeProcesses.size());
  }

  @Override
  public List<Operation<Integer, Long>> operations() {
    return contents.operations();
  }
}
