package io.flotilla.node.transactions;

import static io.flotilla.node.transactions.EventQueue.millis;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.forwarding.SimulatedConnection;
import io.flotilla.node.forwarding.StepRun;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.settings.LocalReads;
import io.flotilla.statemachine.transactions.StepResult;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.LongFunction;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/**
 * Nodes that all replicate every shard, the faults that they can suffer, and their clients'
 * history.
 */
final class ClusterSimulation implements AutoCloseable {
  /**
   * The size of a cluster.
   *
   * @param isFast whether a commit takes under a millisecond; otherwise the seed decides
   * @param requestBytes each node's memory for requests
   */
  record Layout(int nodes, int shards, boolean isFast, long requestBytes) {}

  private static final long ELECTION_NANOS = millis(300);

  /** Enough for the resolvers to end the transactions that were abandoned. */
  private static final long RESOLUTION_NANOS = millis(4000);

  /** Far above the time of any pipeline whose requests all reach their deadlines. */
  private static final long MAX_WAIT_NANOS = millis(120_000);

  final EventQueue events;
  final RandomGenerator random;
  final long networkNanos;
  final SimulatedNetwork network;
  final ClusterView view;
  final List<SimulatedGroup> groups = new ArrayList<>();
  final List<SimulatedNode> nodes = new ArrayList<>();
  final List<Invocation> history = new ArrayList<>();

  /** The memory that each node has for data. */
  long maxDataBytes = 1L << 30;

  /** Whether requests follow the rules of several shards, as they can on one for a rehearsal. */
  boolean isSplit = true;

  private final Map<List<SimulatedNode>, SimulatedConnection> connections = new HashMap<>();
  private int clients;
  private int settingsVersion;

  /** Forms three nodes with three shards. */
  ClusterSimulation(long seed, long requestBytes) {
    this(seed, new Layout(3, 3, false, requestBytes));
  }

  ClusterSimulation(long seed, Layout layout) {
    events = new EventQueue(seed);
    random = events.random;
    networkNanos = 150_000L << (layout.isFast ? 0 : random.nextInt(4));
    network = new SimulatedNetwork(events, networkNanos);
    view = newView(layout);
    view.shards()
        .forEach(shard ->
            groups.add(
                new SimulatedGroup(
                    shard.group(),
                    events,
                    network,
                    networkNanos + (layout.isFast ? 0 : random.nextLong(millis(2))))));
    for (int i = 0; i < layout.nodes; i++) {
      SimulatedNode node = new SimulatedNode(this, i, layout.requestBytes);
      nodes.add(node);
      groups.forEach(group -> group.members.add(group.new Member(node)));
    }
    nodes.forEach(from -> othersThan(from).forEach(to -> connect(from, to)));
    groups.forEach(group -> group.failOver(anyNode(), 0));
    for (int i = 0; i < layout.shards; i++) {
      ClusterView.SlotRange slots = view.shards().get(i).slots().getFirst();
      propose(groups.get(i), time -> new LogEntry.Genesis(time, new SipHash(1, 2)));
      propose(groups.get(i), time -> new LogEntry.Raise(time, FeatureLevel.NEWEST));
      propose(
          groups.get(i),
          time ->
              new LogEntry.Own(
                  time, List.of(new LogEntry.SlotRange(slots.first(), slots.last(), 1))));
    }
  }

  private static ClusterView newView(Layout layout) {
    ClusterView.Builder view = new ClusterView.Builder().featureLevel(FeatureLevel.NEWEST);
    List<NodeId> replicas = IntStream.range(0, layout.nodes).mapToObj(SimulatedNode::idOf).toList();
    for (int i = 0; i < layout.shards; i++) {
      ClusterView.SlotRange slots =
          new ClusterView.SlotRange(
              i * HashSlot.COUNT / layout.shards, (i + 1) * HashSlot.COUNT / layout.shards - 1);
      view.shard(
          new ClusterView.Shard(
              new ShardId("%040x".formatted(i + 1)),
              i,
              new GroupId(new UUID(0, i + 1)),
              replicas,
              null,
              null,
              1,
              List.of(slots)));
    }
    return view.build();
  }

  private void propose(SimulatedGroup group, LongFunction<LogEntry> entry) {
    await(awaitLeader(group).replica.propose(entry));
  }

  SimulatedGroup.Member awaitLeader(SimulatedGroup group) {
    runUntil("a leader is ready", () -> group.readyLeader().isPresent());
    return group.readyLeader().orElseThrow();
  }

  /** Proposes this value of {@code flotilla-local-reads} to all shards. A fault may lose it. */
  void setLocalReads(LocalReads mode) {
    long version = ++settingsVersion;
    Map<String, String> settings =
        Map.of("flotilla-local-reads", mode.name().toLowerCase(Locale.ROOT));
    for (SimulatedGroup group : groups) {
      var unused =
          awaitLeader(group).replica.propose(time -> new LogEntry.Settle(time, version, settings));
    }
  }

  private void connect(SimulatedNode from, SimulatedNode to) {
    connections.put(
        List.of(from, to),
        new SimulatedConnection(
            from.id,
            from.forwarder,
            to.id,
            to.receiver,
            events.channel(networkNanos, to.home),
            events.channel(networkNanos, from.home)));
  }

  SimulatedNode anyNode() {
    return events.anyOf(nodes);
  }

  List<SimulatedNode> othersThan(SimulatedNode node) {
    return nodes.stream().filter(other -> !other.equals(node)).toList();
  }

  SimulatedClient newClient(SimulatedNode node) {
    return new SimulatedClient(this, node, ++clients);
  }

  /** Returns a client that may share its transactions with others. */
  SimulatedClient newUntrackedClient(SimulatedNode node) {
    SimulatedClient client = newClient(node);
    return client.isTracking() ? newClient(node) : client;
  }

  /** Sends a request over a new connection. */
  Invocation send(SimulatedNode node, Program program) {
    return newClient(node).send(program);
  }

  ClusterView.Shard ownerOf(int database, String key) {
    return requireNonNull(view.shardOf(Databases.owningSlot(database, Ascii.bytes(key))));
  }

  /** Returns a key with this prefix on a shard, whose number is taken modulo their count. */
  String keyOn(int shard, String prefix) {
    return IntStream.iterate(0, i -> i + 1)
        .mapToObj(i -> prefix + ":" + i)
        .filter(key -> ownerOf(0, key).number() == shard % groups.size())
        .findFirst()
        .orElseThrow();
  }

  // ------------------------------------------------------------------------------ faults

  /** Changes a leader, breaks a link or freezes a node. A few faults outlast the deadline. */
  void injectFault() {
    long nanos = random.nextLong(millis(events.anyOf(List.of(5, 5, 50, 50, 300, 2500, 9000))));
    SimulatedNode node = anyNode();
    switch (random.nextInt(3)) {
      case 0 -> events.anyOf(groups).failOver(node, nanos);
      case 1 -> breakLink(node, events.anyOf(othersThan(node)), nanos);
      default -> freeze(node, nanos);
    }
  }

  void breakLink(SimulatedNode from, SimulatedNode to, long nanos) {
    SimulatedConnection connection = connections.remove(List.of(from, to));
    if (connection != null) {
      connection.close(Math.min(random.nextLong(2 * nanos + 1), nanos + millis(1000)));
      events.after(nanos, () -> connect(from, to));
    }
  }

  /** Freezes a node, unless one is frozen. Its links stay open, and its shards elect others. */
  void freeze(SimulatedNode node, long nanos) {
    if (nodes.stream().noneMatch(each -> each.process.isFrozen())) {
      node.process.freeze();
      events.after(nanos, node.process::resume);
      if (nanos > ELECTION_NANOS) {
        events.after(ELECTION_NANOS, () -> moveLeadersFrom(node));
      }
    }
  }

  void moveLeadersFrom(SimulatedNode node) {
    groups.stream()
        .filter(group -> group.isLedBy(node))
        .forEach(group -> group.failOver(events.anyOf(othersThan(node)), 0));
  }

  /** Locks a key for a live coordinator, as a slow script does. The returned task unlocks it. */
  Runnable lock(String key) {
    SimulatedNode node = anyNode();
    ClusterView.Shard shard = ownerOf(0, key);
    while (node.forwarder.senderId(shard.group()) == 0) {
      events.runFor(millis(10));
    }
    NodeCoordinator coordinator = node.coordinator;
    TransactionId id =
        coordinator.attempts.begin(shard.id(), node.forwarder.senderId(shard.group()));
    coordinator.attempts.locks(id, shard.id());
    TransactionStep lock =
        new TransactionStep.Lock(
            id, List.of(new DatabaseKey(Ascii.bytes(key))), List.of(), false, true, false, false);
    StepRun.Result result = await(requireNonNull(coordinator.send(shard.id(), lock)).result());
    assertThat(StepResult.of(result.replies().getFirst())).isInstanceOf(StepResult.Locked.class);
    return () -> {
      coordinator.send(shard.id(), new TransactionStep.Abort(id));
      coordinator.attempts.end(id, null);
    };
  }

  // ------------------------------------------------------------------------------ checks

  <T> T await(CompletableFuture<T> future) {
    runUntil("a future completes", future::isDone);
    return future.join();
  }

  void runUntil(String description, BooleanSupplier condition) {
    assertThat(events.runUntil(condition, MAX_WAIT_NANOS)).as(description).isTrue();
  }

  /** Runs until all requests have ended, including those that clients send meanwhile. */
  void awaitOutcomes() {
    for (int i = 0; i < history.size(); i++) {
      Invocation request = history.get(i);
      if (!events.runUntil(request::hasEnded, MAX_WAIT_NANOS)) {
        throw new AssertionError("no outcome: " + request);
      }
    }
  }

  /** Checks that a request succeeds within this simulated time. */
  void assertServed(Invocation request, long maxMillis) {
    events.runUntil(request::hasEnded, request.sentNanos + millis(maxMillis) - events.nanos());
    assertThat(request.hasRun()).as("served within %d ms: %s", maxMillis, request).isTrue();
  }

  /** Keys must expire on time, unless a clock has been wrong. */
  void checkHistory() {
    boolean exact =
        nodes.stream()
            .allMatch(node -> node.process.monotonic.isExact() && node.process.wall.isExact());
    HistoryChecker.check(history, exact ? 1 : Integer.MAX_VALUE);
  }

  /** Lets all faults end, reads all keys, and checks the history and what the nodes still hold. */
  void verify() {
    awaitOutcomes();
    runUntil(
        "all faults have ended",
        () ->
            connections.size() == nodes.size() * (nodes.size() - 1)
                && nodes.stream().noneMatch(node -> node.process.isFrozen())
                && groups.stream().allMatch(group -> nodes.stream().anyMatch(group::isLedBy)));
    events.runFor(RESOLUTION_NANOS);
    nodes.forEach(SimulatedNode::assertNothingIsHeld);
    SimulatedClient reader = newClient(anyNode());
    history.stream()
        .flatMap(each -> each.program.finalReads())
        .distinct()
        .toList()
        .forEach(read -> assertServed(reader.send(read), 1000));
    checkHistory();
    groups.forEach(group -> propose(group, time -> new LogEntry.Check(time, 1)));
    runUntil(
        "all digests exist",
        () -> nodes.stream().allMatch(node -> node.digests.size() == groups.size()));
    assertThat(nodes).extracting(node -> node.digests).containsOnly(nodes.getFirst().digests);
  }

  @Override
  public void close() {
    nodes.forEach(node -> node.coordinator.close());
  }
}
