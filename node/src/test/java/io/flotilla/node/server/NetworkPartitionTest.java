package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.session.RespClient;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks what clients of full nodes observe during network partitions: every reply is allowed by
 * the contract (docs/internals/replication.md#writes), and no read is stale.
 *
 * <p>One shard on three nodes. The written values are increasing numbers, so staleness is visible:
 * every read must return at least the highest value acknowledged or read by any client before the
 * read was sent.
 */
@Tag("cluster")
final class NetworkPartitionTest {

  @TempDir Path directory;
  private NodesInProcess nodes;
  private NodeFirewall firewall;

  @BeforeEach
  void configure() {
    nodes =
        new NodesInProcess(directory, 3)
            .with("cluster.shards", "1")
            .with("write.deadline-millis", "2500")
            .with("snapshot.every-entries", "200")
            .with("snapshot.log-mebibytes", "1");
    firewall = new NodeFirewall(nodes);
  }

  /**
   * Starts the nodes and returns the leader. Waits until that is the preferred one, so that the
   * balancer does not move the leadership during the test.
   */
  private String start() throws InterruptedException {
    nodes.startAll();
    return await("the preferred leader")
        .until(
            () -> leader(null),
            name -> new NodeId(nodes.node(name).self().getId()).equals(shard().preferredLeader()));
  }

  @AfterEach
  void stop() {
    firewall.close();
    assertThat(nodes.halted()).isNull();
    nodes.close();
  }

  // ------------------------------------------------------------------ leaders

  private Shard shard() {
    return nodes.node("n1").views().get().shards().getFirst();
  }

  private ShardLog log(String node) {
    ClusterMember member = Objects.requireNonNull(nodes.node(node).member());
    return Objects.requireNonNull(member.raft().log(shard().group()));
  }

  /** Waits for a ready leader other than {@code excluded}. */
  private String leader(@Nullable String excluded) {
    return await("a leader other than " + excluded)
        .until(
            () ->
                nodes.names().stream()
                    .filter(n -> !n.equals(excluded) && log(n).isLeaderReady())
                    .findFirst()
                    .orElse(null),
            Objects::nonNull);
  }

  /**
   * Returns the leader's reply, retrying because a busy host may elect another leader during the
   * request.
   */
  private String callLeader(String line, String excluded) {
    return await("a reply to " + line + " from a leader other than " + excluded)
        .until(
            () -> {
              try (RespClient client = connect(leader(excluded))) {
                return client.call(line);
              }
            },
            reply -> !isRejected(reply));
  }

  /**
   * Whether the node replied that it does not serve the slot, so the command was definitely not
   * executed.
   */
  private static boolean isRejected(String reply) {
    return reply.startsWith("(error) MOVED ") || reply.startsWith("(error) CLUSTERDOWN ");
  }

  private List<String> others(String excluded) {
    return nodes.names().stream().filter(n -> !n.equals(excluded)).toList();
  }

  private RespClient connect(String node) {
    return new RespClient(nodes.port(node, "client"));
  }

  // ------------------------------------------------------------------ background clients

  /** Runs writers and readers against all nodes and records their observations. */
  private final class Load implements AutoCloseable {
    private final AtomicBoolean done = new AtomicBoolean();
    private final AtomicLong acknowledged = new AtomicLong();
    private final AtomicLong seen = new AtomicLong();
    private final AtomicLong reads = new AtomicLong();
    private final List<String> violations = Collections.synchronizedList(new ArrayList<>());
    private final Map<String, Set<String>> replyCodes =
        Collections.synchronizedMap(new HashMap<>());
    private final List<Thread> threads = new ArrayList<>();

    Load() {
      threads.add(Thread.ofPlatform().start(this::write));
      for (String node : nodes.names()) {
        threads.add(Thread.ofPlatform().start(() -> read(node)));
      }
    }

    /**
     * Writes 1, 2, 3, … to the presumed leader, advancing once a write succeeds or its outcome is
     * unknown.
     */
    private void write() {
      Map<String, RespClient> clients = new HashMap<>();
      List<String> names = nodes.names();
      int at = 0;
      long number = 1;
      while (!done.get()) {
        String node = names.get(at % names.size());
        String reply = call(clients, node, "SET x " + number);
        if (reply.equals("OK")) {
          acknowledged.set(number);
          number++;
        } else if (reply.startsWith("(error) TIMEOUT ")) {
          number++; // it may still commit, but never after a later number
          at++;
        } else if (isRejected(reply)) {
          at++;
        } else {
          violations.add(node + " replied to a write with " + reply);
          return;
        }
        replyCodes
            .computeIfAbsent(node, n -> Collections.synchronizedSet(new HashSet<>()))
            .add(reply.split(" ", 3)[reply.startsWith("(") ? 1 : 0]);
      }
      clients.values().forEach(RespClient::close);
    }

    private void read(String node) {
      Map<String, RespClient> clients = new HashMap<>();
      while (!done.get()) {
        long before = Math.max(acknowledged.get(), seen.get());
        String reply = call(clients, node, "GET x");
        if (reply.startsWith("\"")) {
          long value = Long.parseLong(reply.substring(1, reply.length() - 1));
          seen.accumulateAndGet(value, Math::max);
          reads.incrementAndGet();
          if (value < before) {
            violations.add(node + " read " + value + " after " + before + " was known");
          }
        } else if (!reply.equals("nil") && !isRejected(reply)) {
          violations.add(node + " replied to a read with " + reply);
          return;
        } else if (reply.equals("nil") && before > 0) {
          violations.add(node + " read nothing after " + before + " was known");
        }
      }
      clients.values().forEach(RespClient::close);
    }

    private String call(Map<String, RespClient> clients, String node, String line) {
      try {
        return clients.computeIfAbsent(node, NetworkPartitionTest.this::connect).call(line);
      } catch (UncheckedIOException e) {
        return "no reply: " + e;
      }
    }

    /** Returns the status or error codes that the node has sent to the writer. */
    Set<String> replyCodes(String node) {
      return replyCodes.getOrDefault(node, Set.of());
    }

    /** Waits until {@code more} further writes are acknowledged. */
    void awaitWrites(int more) {
      long from = acknowledged.get();
      await(more + " more acknowledged writes")
          .until(() -> !violations.isEmpty() || acknowledged.get() >= from + more);
      assertThat(violations).isEmpty();
    }

    @Override
    public void close() {
      done.set(true);
      for (Thread thread : threads) {
        boolean ended = false;
        try {
          ended = thread.join(TestTimeouts.WAIT);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        }
        assertThat(ended).as("%s has exited", thread).isTrue();
      }
      assertThat(violations).isEmpty();
      assertThat(reads.get()).as("successful reads").isPositive();
    }
  }

  // ------------------------------------------------------------------ scenarios

  @Test
  void isolatedLeaderStepsDownAndRepliesPerContract() throws Exception {
    start();
    try (Load load = new Load()) {
      load.awaitWrites(20);
      String old = leader(null);
      String first;
      try (RespClient client = connect(old)) {
        firewall.isolate(old);
        // Either this write or the loader's is appended to the log and times out with an unknown
        // outcome; the other and all later ones are rejected. One in-flight entry leaves Ratis
        // idle, so it may step down before the watchdog fires; LeadershipTest covers the watchdog.
        first = client.call("SET y 1");
        assertThat(first).matches("\\(error\\) (TIMEOUT outcome unknown: |CLUSTERDOWN ).*");
        await("the isolated node steps down").until(() -> !log(old).isLeader());
        assertThat(client.call("SET y 2")).startsWith("(error) CLUSTERDOWN ");
        assertThat(client.call("GET y")).startsWith("(error) CLUSTERDOWN ");
      }
      load.awaitWrites(20);
      assertThat(first.contains("TIMEOUT") || load.replyCodes(old).contains("TIMEOUT"))
          .as(
              "a write with unknown outcome: the client got %s, the loader %s",
              first, load.replyCodes(old))
          .isTrue();
      // The first write never reached a quorum, and the second was rejected.
      assertThat(callLeader("GET y", old)).isEqualTo("nil");
      firewall.heal();
      await("the healed node follows")
          .until(() -> log(old).lastApplied().index() >= log(leader(null)).committedIndex() - 100);
      try (RespClient client = connect(old)) {
        await("the healed node redirects or leads again")
            .until(() -> {
              String reply = client.call("GET y");
              return reply.equals("nil") || reply.startsWith("(error) MOVED ");
            });
      }
      load.awaitWrites(20);
    }
  }

  @Test
  void oneWayPartitionsCauseNoStaleReads() throws Exception {
    start();
    try (Load load = new Load()) {
      load.awaitWrites(20);
      String leader = leader(null);
      // The leader can receive but not send: the others elect a new leader, and it learns of that.
      others(leader).forEach(other -> firewall.block(leader, other));
      leader(leader);
      load.awaitWrites(20);
      firewall.heal();
      load.awaitWrites(20);

      // The leader can send but not receive: it cannot know that its entries have arrived.
      String sendOnly = leader(null);
      others(sendOnly).forEach(other -> firewall.block(other, sendOnly));
      load.awaitWrites(5);
      firewall.heal();
      load.awaitWrites(20);

      // The link from the leader to one follower is down; the third node keeps both in the group.
      String last = leader(null);
      firewall.block(last, others(last).getFirst());
      load.awaitWrites(20);
      firewall.heal();
      load.awaitWrites(20);
    }
  }

  @Test
  void waitReturnsWhenIsolatedFollowerCatchesUp() throws Exception {
    nodes.withStableLeaders();
    String leader = start();
    String follower = others(leader).getFirst();
    try (RespClient client = connect(leader)) {
      client.expect("SET a 0", "OK").expect("WAIT 2 0", "2");
      firewall.isolate(follower);
      for (int i = 1; i <= 50; i++) {
        client.expect("SET a " + i, "OK");
      }
      client.expect("WAIT 1 0", "1").expect("WAIT 2 100", "1");
      client.pipeline("MULTI", "SET a 51", "WAIT 2 0", "EXEC", "WAIT 2 0");
      client.expectNext("OK").expectNext("QUEUED").expectNext("QUEUED").expectNext("[OK, 1]");
      firewall.heal();
      client.expectNext("2");
    }
    try (RespClient replica =
        connect(follower)) { // writes counted by WAIT are readable on the replica
      replica.expect("READONLY", "OK").expect("GET a", "\"51\"").expect("DBSIZE", size(leader));
    }
  }

  @Test
  void isolatedFollowerServesItsFirstStaleRead() throws Exception {
    nodes.withStableLeaders();
    String leader = start();
    String follower = others(leader).getFirst();
    try (RespClient client = connect(leader)) {
      client.expect("SET a 1", "OK").expect("WAIT 2 0", "2");
    }
    await("the follower knows the settings").until(nodes.node(follower)::hasCurrentMetadata);
    firewall.isolate(follower);
    try (RespClient replica = connect(follower)) {
      replica.expect("READONLY", "OK").expect("GET a", "\"1\"");
    }
  }

  private String size(String node) {
    try (RespClient client = connect(node)) {
      return client.call("DBSIZE");
    }
  }

  @Test
  void isolatedFollowerReceivesSnapshotAfterLogPurge() throws Exception {
    nodes.withStableLeaders();
    String leader = start();
    String follower = others(leader).getFirst();
    ClusterMember member = Objects.requireNonNull(nodes.node(follower).member());
    long installed = member.raft().counters().snapshotsInstalled.sum();
    firewall.isolate(follower);
    String value = "v".repeat(1 << 20);
    try (RespClient client = connect(leader)) {
      // The log is purged in whole 32 MiB files, and about 2000 entries before a snapshot are
      // retained.
      for (int i = 0; i < 70; i++) {
        client.expect("SET big " + value, "OK");
      }
      for (int i = 0; i < 2500; i++) {
        client.expect("SET small " + i, "OK");
      }
      ClusterMember leading = Objects.requireNonNull(nodes.node(leader).member());
      leading
          .raft()
          .takeSnapshot(shard().group())
          .get(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS);
      await("a purged log")
          .until(
              () -> Objects.requireNonNull(leading.raft().status(shard().group())).logFirst() > 1);
      firewall.heal();
      client.expect("WAIT 2 0", "2");
    }
    await("the follower to catch up from a snapshot")
        .until(() -> {
          try (RespClient stale = connect(follower)) {
            return stale.expect("READONLY", "OK").call("GET small").equals("\"2499\"")
                && stale.call("STRLEN big").equals(Integer.toString(1 << 20));
          }
        });
    assertThat(member.raft().counters().snapshotsInstalled.sum()).isGreaterThan(installed);
  }
}
