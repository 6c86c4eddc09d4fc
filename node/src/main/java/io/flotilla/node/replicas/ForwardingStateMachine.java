package io.flotilla.node.replicas;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import io.flotilla.node.consensus.ReplicationHooks;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.consensus.UnloadableState;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** Base class for state machine decorators; forwards every call to the delegate. */
abstract class ForwardingStateMachine implements ReplicatedStateMachine {
  private final ReplicatedStateMachine machine;

  ForwardingStateMachine(ReplicatedStateMachine machine) {
    this.machine = machine;
  }

  @Override
  public void apply(long term, long index, ByteBuffer entry, @Nullable Proposal own) {
    machine.apply(term, index, entry, own);
  }

  @Override
  public int applyCost(Proposal own) {
    return machine.applyCost(own);
  }

  @Override
  public void pass(long term, long index) {
    machine.pass(term, index);
  }

  @Override
  public void leaderChanged(@Nullable LeaderHint leader, boolean selfIsLeader) {
    machine.leaderChanged(leader, selfIsLeader);
  }

  @Override
  public void leaderReady() {
    machine.leaderReady();
  }

  @Override
  public boolean canSnapshot() {
    return machine.canSnapshot();
  }

  @Override
  public long loadedBytes() {
    return machine.loadedBytes();
  }

  @Override
  public PendingSnapshot beginSnapshot() {
    return machine.beginSnapshot();
  }

  @Override
  public void restore(LogPosition position, InputStream snapshot) throws IOException {
    machine.restore(position, snapshot);
  }

  @Override
  public @Nullable UnloadableState unloadableState() {
    return machine.unloadableState();
  }

  @Override
  public ReplicationHooks hooks() {
    return machine.hooks();
  }
}
