package io.flotilla.node.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.coordinator.Shards.Event;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Transactions stay whole while slots move and nodes fail. The keys a, b and c start on different
 * shards.
 */
@Tag("cluster")
final class CrossShardFaultsTest {
  @TempDir Path directory;
  private final List<RespClient> clients = new ArrayList<>();
  private final List<CompletableFuture<?>> loads = new ArrayList<>();
  private final AtomicInteger commits = new AtomicInteger();
  private volatile boolean stopping;
  private NodesInProcess nodes;
  private NodeFirewall firewall;

  @BeforeEach
  void start() throws InterruptedException {
    nodes = new NodesInProcess(directory, 3).withPlainPorts().withLongDeadlines();
    firewall = new NodeFirewall(nodes);
    nodes.with("cluster.shards", "3").startAll();
    connect("n1").expect("MSET a 0 b 0 c 0", "OK");
  }

  @AfterEach
  void stop() {
    stopping = true;
    clients.forEach(RespClient::close);
    firewall.close();
    assertThat(nodes.halted()).isNull();
    nodes.close();
  }

  @Test
  void eachTransactionRunsOnceThroughASlotMoveAndTheLossOfALeader() {
    String lost = leaderOf("a");
    List<String> others = nodes.names().stream().filter(name -> !name.equals(lost)).toList();
    startLoad(others.getFirst(), this::increment);
    startLoad(others.getLast(), this::increment);
    startLoad(others.getFirst(), CrossShardFaultsTest::readEqualCounters);
    awaitCommits();

    moveSlot("b", lost);
    awaitCommits();
    firewall.isolate(lost);
    awaitCommits();

    stopping = true;
    loads.forEach(CompletableFuture::join);
    connect(others.getFirst())
        .expect("MGET a b c", "[\"%1$d\", \"%1$d\", \"%1$d\"]".formatted(commits.get()));
    await("no locks or records").until(() -> openShards(others).findAny().isEmpty());
  }

  @Test
  void locksOfALostCoordinatorAreReleased() {
    String coordinator = leaderOf("a");
    List<String> others = nodes.names().stream().filter(name -> !name.equals(coordinator)).toList();
    RespClient client = connect(coordinator);
    client.expect("MSET b 0 c 0", "OK").expect("MSET c 0 b 0", "OK");
    await("no records").until(() -> openShards(others).findAny().isEmpty());

    others.forEach(name -> firewall.holdPeerFrames(name, coordinator));
    client.pipeline("MSET b 1 c 1");
    await("the keys are locked").until(() -> openShards(others).findAny().isPresent());
    firewall.isolate(coordinator);

    connect(others.getFirst()).expect("MGET b c", "[\"0\", \"0\"]").expect("MSET b 2 c 2", "OK");
    assertThat(others)
        .anyMatch(
            name -> requireNonNull(nodes.node(name).coordinator()).count(Event.RESOLUTION) > 0);
  }

  private void increment(RespClient client) {
    client.pipeline("MULTI", "INCR a", "INCR b", "INCR c", "EXEC");
    client.expectNext("OK").expectNext("QUEUED").expectNext("QUEUED").expectNext("QUEUED");
    assertThat(client.reply()).matches("\\[(\\d+), \\1, \\1]");
    commits.incrementAndGet();
  }

  private static void readEqualCounters(RespClient client) {
    assertThat(client.call("MGET a b c")).matches("\\[(\"\\d+\"), \\1, \\1]");
  }

  private void startLoad(String node, Consumer<RespClient> operation) {
    RespClient client = connect(node);
    Runnable load =
        () -> {
          while (!stopping) {
            operation.accept(client);
          }
        };
    loads.add(CompletableFuture.runAsync(load, Thread.ofPlatform().daemon()::start));
  }

  private void awaitCommits() {
    int target = commits.get() + 20;
    await("commits")
        .until(() -> commits.get() >= target || loads.stream().anyMatch(CompletableFuture::isDone));
    loads.stream().filter(CompletableFuture::isDone).forEach(CompletableFuture::join);
  }

  private void moveSlot(String key, String toNode) {
    int slot = HashSlot.of(Ascii.bytes(key));
    ClusterView.Shard source = shardOf(key);
    try (RespClient admin = new RespClient(nodes.port(leaderOf(key), "client"))) {
      admin.expect(
          "CLUSTER MIGRATESLOTS SLOTSRANGE %d %d NODE %s"
              .formatted(slot, slot, nodes.node(toNode).self().getId()),
          "OK");
    }
    await("the slot has moved").until(() -> !shardOf(key).id().equals(source.id()));
  }

  private ClusterView.Shard shardOf(String key) {
    return requireNonNull(nodes.node("n1").views().get().shardOf(HashSlot.of(Ascii.bytes(key))));
  }

  /** Waits until every shard has its preferred leader, which the balancer will not replace. */
  private String leaderOf(String key) {
    for (ClusterView.Shard shard : nodes.node("n1").views().get().shards()) {
      await("the preferred leader")
          .until(() ->
              replicas(preferredLeader(shard))
                  .anyMatch(each -> each.group().equals(shard.group()) && each.isLeading()));
    }
    return preferredLeader(shardOf(key));
  }

  private String preferredLeader(ClusterView.Shard shard) {
    ClusterView view = nodes.node("n1").views().get();
    return requireNonNull(view.node(requireNonNull(shard.preferredLeader()))).name();
  }

  private Stream<ShardReplica> replicas(String name) {
    return requireNonNull(nodes.node(name).member()).shards().shards().stream();
  }

  private Stream<ShardReplica> openShards(List<String> names) {
    return names.stream().flatMap(this::replicas).filter(ShardReplica::hasOpenTransactions);
  }

  private RespClient connect(String name) {
    RespClient client =
        await("the plain port")
            .ignoreExceptions()
            .until(() -> new RespClient(nodes.port(name, "plain")), each -> true);
    clients.add(client);
    return client;
  }
}
