package io.flotilla.node.shard;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.shard.hooks.EntryBudgets;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.UnloggedRead;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A {@link SimulatedShard} at the newest feature level, for simulations in other packages. Its own
 * clients keep using the key {@code k}.
 */
public final class SimulatedReplicas {
  /** The commands of the shard. */
  public static final CommandTable TABLE = SimulatedShard.TABLE;

  /** A node with its two event loops and the leader that its replica knows. */
  public record Host(
      NodeId id,
      ConnectionLoop home,
      ConnectionLoop second,
      ShardReplica shard,
      Supplier<ShardLog.@Nullable LeaderHint> leader) {}

  private final SimulatedShard world;

  /** Creates the shard for this seed. */
  public SimulatedReplicas(long seed) {
    world = new SimulatedShard(Tape.recording(seed), SimulatedBug.NONE, FeatureLevel.NEWEST);
  }

  public GroupId group() {
    return world.model.group;
  }

  public List<Host> hosts() {
    return world.order.stream()
        .map(node ->
            new Host(node.member.id, node.home, node.second, node.shard, node.member::leader))
        .toList();
  }

  public long nanos() {
    return world.nanos;
  }

  /** The forwarded reads that needed no round, on all nodes. */
  public long readsConfirmedByOrigin() {
    return world.order.stream().mapToLong(n -> n.shards.counters().readsConfirmedByOrigin()).sum();
  }

  public long grantedLocks() {
    return world.order.stream().mapToLong(node -> node.locker.granted).sum();
  }

  public int elections() {
    return world.model.elections;
  }

  /** Reads from the replica that has applied the most, without a limit on the reply. */
  public Reply readLatest(String... words) {
    byte[][] argv = SimulatedShard.argv(words);
    SimulatedShard.Node latest =
        Collections.max(
            world.order,
            Comparator.comparingLong(node -> node.<Long>query(ShardStateMachine::appliedIndex)));
    return latest.query(machine -> {
      UnloggedRead stale = new UnloggedRead().ignoresLocks(true);
      return requireNonNull(machine.read(stale, requireNonNull(TABLE.find(argv)), argv, 0, 1));
    });
  }

  /** Runs one step of Raft, or of a node's loops. */
  public void step() {
    world.step();
  }

  /** Makes transactions lock these keys, or the whole shard, whenever faults are injected. */
  public void lockKeys(String... keys) {
    world.lockedKeys = List.of(keys);
  }

  /** Gives every further entry this budget. */
  public void budget(EntryBudget budget) {
    world.order.forEach(node -> node.shards.setBudgets(EntryBudgets.fixed(budget)));
  }

  /** Starts or stops injecting faults. */
  public void faultFree(boolean enabled) {
    world.faultFree(enabled);
  }

  /** Elects this node without the current leader's knowledge. */
  public void replaceLeader(Host candidate) {
    world.model.replaceLeader(requireNonNull(world.nodes.get(candidate.id())).member);
  }

  /** Starts an election in each group that has no leader. */
  public void campaignIfLeaderless() {
    world.model.campaignIfLeaderless();
    world.metadata.campaignIfLeaderless();
  }
}
