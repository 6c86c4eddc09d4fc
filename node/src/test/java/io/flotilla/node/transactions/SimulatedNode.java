package io.flotilla.node.transactions;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.forwarding.Admission;
import io.flotilla.node.forwarding.Forwarder;
import io.flotilla.node.forwarding.Receiver;
import io.flotilla.node.forwarding.RunMemory;
import io.flotilla.node.forwarding.TrackingRelay;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.resp.RequestMemoryLimit;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.ProposalSettings;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.node.shard.hooks.EntryBudgets;
import io.flotilla.node.shard.hooks.NoListeners;
import io.flotilla.node.shard.hooks.ScriptCallListener;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.OpenTransaction;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.jspecify.annotations.Nullable;

/** A node's real shards, forwarding and coordinator, with a small heap. */
final class SimulatedNode implements EntryBudgets, Admission, ScriptCallListener {
  static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  static final Duration DEADLINE = Duration.ofSeconds(5);
  private static final int MAX_COMMAND_BYTES = 8 << 20;
  private static final long REPLY_BYTES = 16 << 20;

  /** What one entry may add beyond its arguments. */
  private static final long GROWTH_BYTES = 256 << 10;

  final int number;
  final NodeId id;
  final SimulatedProcess process;
  final SimulatedProcess.Loop home;
  final SimulatedProcess.Loop secondLoop;
  final LeaderHints hints = new LeaderHints();
  final Map<GroupId, String> digests = new HashMap<>();
  final LocalShards shards;
  final Forwarder forwarder;
  final Receiver receiver;
  final NodeCoordinator coordinator;
  private final ClusterSimulation cluster;
  private final SimulatedRuntime runtime;
  private final RequestMemoryLimit requests;
  private final MemoryPool runPool;

  SimulatedNode(ClusterSimulation cluster, int number, long requestBytes) {
    EventQueue events = cluster.events;
    this.cluster = cluster;
    this.number = number;
    id = idOf(number);
    process = new SimulatedProcess(events);
    home = process.new Loop();
    secondLoop = process.new Loop();
    runtime = new SimulatedRuntime(events, process);
    HeapPlan heap = new HeapPlan(128L << 20 << events.random.nextInt(2));
    requests = new RequestMemoryLimit(requestBytes, requestBytes, heap.pool());
    SimulatedPeers peers = new SimulatedPeers(cluster, this);
    shards =
        new LocalShards(
            id,
            1,
            home,
            peers,
            ProposalSettings.defaults(),
            new Clocks(process.monotonic::nanos, process::wallMillis),
            heap);
    shards.leases().connect(peers);
    shards.progress().connect(peers);
    shards.setBudgets(this);
    shards.setMaxRequestBytes(requestBytes);
    shards.setScriptCallListener(this);
    shards.setMaxCommandBytes(MAX_COMMAND_BYTES);
    runPool = new MemoryPool(3 * requestBytes);
    RunMemory runMemory = new RunMemory(requests, runPool, () -> Long.MAX_VALUE, home, DEADLINE);
    receiver =
        new Receiver(
            home,
            shards::shard,
            TABLE,
            this,
            runMemory,
            new TrackingRelay(home, NoListeners.INSTANCE));
    List<GroupId> groups = cluster.groups.stream().map(group -> group.id).toList();
    forwarder =
        new Forwarder(
            home,
            1,
            () -> groups,
            hints,
            NoListeners.INSTANCE,
            () -> REPLY_BYTES,
            DEADLINE,
            process.monotonic::nanos,
            heap);
    coordinator =
        new NodeCoordinator(
            TABLE,
            forwarder,
            () -> cluster.view,
            shards,
            new NodeCoordinator.Limits(DEADLINE, MAX_COMMAND_BYTES, () -> REPLY_BYTES),
            runtime);
    forwarder.coordinateWith(coordinator);
    forwarder.setNetworkDelays(group -> cluster.networkNanos);
    forwarder.start(id, receiver, () -> false, true);
    shards.setNetworkDelays(peer -> cluster.networkNanos);
    shards.start();
    coordinator.startResolving(Duration.ZERO, shard -> false);
  }

  static NodeId idOf(int number) {
    return new NodeId("%040x".formatted(number + 1));
  }

  /** Each of the other leaders may spend one entry's growth that this one does not know of. */
  void assertWithinBudget() {
    if (dataBytes() > cluster.maxDataBytes + (cluster.groups.size() - 1) * GROWTH_BYTES) {
      throw new AssertionError(
          dataBytes() + " bytes of data exceed the budget of " + cluster.maxDataBytes);
    }
  }

  long localReads() {
    return shards.leases().localReads().sum();
  }

  long dataBytes() {
    return shards.shards().stream().mapToLong(shard -> shard.size().bytes()).sum();
  }

  private long reservedBytes() {
    return shards.shards().stream().mapToLong(shard -> shard.size().reservedBytes()).sum();
  }

  void assertNothingIsHeld() {
    for (ShardReplica shard : shards.shards()) {
      List<OpenTransaction> open =
          cluster.await(shard.onLoop(machine -> machine.transactions().open()));
      assertThat(open).as("open transactions").isEmpty();
      assertThat(cluster.await(shard.onLoop(ShardStateMachine::chunkBytes)))
          .as("bytes of chunks")
          .isZero();
      assertThat(shard.blockedBytes()).as("bytes of blocked clients").isZero();
      assertThat(shard).extracting("backpressure.bytes").hasToString("0");
    }
    runtime.assertIdle();
    for (MemoryUse use :
        List.of(
            MemoryUse.LOCK_WAITERS,
            MemoryUse.COORDINATION,
            MemoryUse.LARGE_COORDINATION,
            MemoryUse.LOCKS)) {
      assertThat(shards.heap().pool().reservedBytes(use)).as(use.label()).isZero();
    }
    assertThat(reservedBytes()).as("reserved growth").isZero();
    assertThat(requests.heldBytes()).as("bytes of requests").isZero();
    assertThat(runPool.reservedBytes()).as("memory of runs").isZero();
    assertThat(forwarder)
        .extracting("senders", InstanceOfAssertFactories.MAP)
        .allSatisfy((group, sender) ->
            assertThat(sender).extracting("sentBytes", "sentLargeRuns").containsExactly(0L, 0));
  }

  @Override
  public EntryBudget forBatch(GroupId shard) {
    return new EntryBudget(
        cluster.maxDataBytes - dataBytes() - reservedBytes(),
        GROWTH_BYTES,
        REPLY_BYTES,
        EntryBudget.DEFAULT_STEPS);
  }

  @Override
  public long readBytes() {
    return REPLY_BYTES;
  }

  @Override
  public @Nullable Reply growthRejection(Command command, GroupId shard) {
    return dataBytes() >= cluster.maxDataBytes ? Meter.OUT_OF_MEMORY : null;
  }

  @Override
  public @Nullable Reply blockingRejection(byte[][] argv, long blockedBytes) {
    return null;
  }

  @Override
  public void called(Command command, int database, byte[][] argv, boolean failed) {}

  @Override
  public void rejected(Command command) {}

  @Override
  public void caught(Reply.Error error) {}
}
