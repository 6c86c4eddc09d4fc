package io.flotilla.chaos.harness;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.cluster.Terms;
import io.flotilla.chaos.ledger.ErrorCategory;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.proto.admin.ClusterStatus;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;

/**
 * Counts the elections in a cluster without faults while clients write as fast as they can. Each
 * one is a false alarm of the failure detection.
 */
final class ElectionsUnderLoad {
  private static final int CLIENTS = 48;
  private static final int PIPELINE = 16;

  /** Values of these sizes produce both entries for the journal and entries that bypass it. */
  private static final List<Integer> VALUE_BYTES = List.of(64, 64, 1024, 4096);

  /** The data set is about 130 MB, so snapshots compete with the logs for the disk. */
  private static final int KEYS_PER_CLIENT = 2_000;

  private static final Duration CLIENT_TIMEOUT = Duration.ofSeconds(15);
  private static final Duration BACKOFF = Duration.ofMillis(80);

  private final List<InetSocketAddress> addresses;
  private final Cluster cluster;
  private final PrintStream out;
  private final AtomicLong writes = new AtomicLong();
  private final AtomicLong errors = new AtomicLong();

  ElectionsUnderLoad(Cluster cluster, boolean plain, PrintStream out) {
    this.addresses = plain ? cluster.plainClients() : cluster.clients();
    this.cluster = cluster;
    this.out = out;
  }

  /** Returns whether writes succeeded and no group held an election. */
  boolean run(Duration time) {
    Terms before =
        Terms.of(
            Awaitility.await("every shard has its preferred leader")
                .atMost(Cluster.HEALTH_TIMEOUT)
                .until(cluster::awaitHealthy, ElectionsUnderLoad::hasPreferredLeaders));
    long endNanos = System.nanoTime() + time.toNanos();
    IntStream.range(0, CLIENTS)
        .mapToObj(client ->
            CompletableFuture.runAsync(() -> write(client, endNanos), Thread::startVirtualThread))
        .toList()
        .forEach(CompletableFuture::join);
    long elections = Terms.of(cluster.awaitHealthy()).electionsSince(before).getSum();
    out.printf(
        "%d elections in %d groups during %d s of load; %d writes, %d errors%n",
        elections, before.byGroup().size(), time.toSeconds(), writes.get(), errors.get());
    return elections == 0 && writes.get() > 0;
  }

  private static boolean hasPreferredLeaders(ClusterStatus status) {
    return status.getShardsList().stream().allMatch(Terms::hasPreferredLeader);
  }

  /** Writes to one slot, and tries the next node after any error. */
  private void write(int client, long endNanos) {
    Random random = new Random(client);
    String value = "v".repeat(VALUE_BYTES.get(client % VALUE_BYTES.size()));
    for (int attempt = client; System.nanoTime() < endNanos; attempt++) {
      InetSocketAddress node = addresses.get(attempt % addresses.size());
      try (RespConnection connection =
          RespConnection.open(node.getHostString(), node.getPort(), CLIENT_TIMEOUT)) {
        do {
          for (int i = 0; i < PIPELINE; i++) {
            connection.write("SET", "{" + client + "}" + random.nextInt(KEYS_PER_CLIENT), value);
          }
          connection.flush();
        } while (allSucceed(connection) && System.nanoTime() < endNanos);
      } catch (IOException e) {
        errors.incrementAndGet();
      }
      LockSupport.parkNanos(BACKOFF.toNanos());
    }
  }

  private boolean allSucceed(RespConnection connection) throws IOException {
    for (int i = 0; i < PIPELINE; i++) {
      if (connection.read() instanceof RespValue.Failure failure) {
        if (ErrorCategory.of(failure.text()) != ErrorCategory.MOVED) {
          errors.incrementAndGet();
        }
        return false;
      }
      writes.incrementAndGet();
    }
    return true;
  }
}
