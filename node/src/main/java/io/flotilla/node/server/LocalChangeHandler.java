package io.flotilla.node.server;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.ChangeHandler;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.changes.ChangeBatch;
import io.flotilla.proto.nodes.RecordChangesRequest;
import io.flotilla.proto.nodes.RecordChangesResponse;
import io.flotilla.proto.nodes.ShardPosition;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.transactions.OpenTransaction;
import io.flotilla.statemachine.transactions.TransactionId;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/** Serves the change records of the running node's replicas. */
final class LocalChangeHandler implements ChangeHandler {

  private static final Duration HEARTBEAT_INTERVAL = Duration.ofMillis(400);

  /** Entries that follow each other more closely share a batch, and its context switches. */
  private static final Duration BATCH_INTERVAL = Duration.ofMillis(4);

  private static final Duration LOCK_POLL_INTERVAL = Duration.ofMillis(2);

  private final NodeRuntimeState state;
  private final MemberAccess access;

  LocalChangeHandler(NodeRuntimeState state, MemberAccess access) {
    this.state = state;
    this.access = access;
  }

  @Override
  public RecordChangesResponse recordChanges(RecordChangesRequest request) {
    return access.member().shards().changeLogs().renew(request, state::leads);
  }

  @Override
  public void readChanges(ShardPosition after, Consumer<ChangeBatch> output) throws IOException {
    LocalShards shards = access.member().shards();
    GroupId group = group(after.getGroupId());
    try {
      for (ShardPosition position = after; ; ) {
        ShardReplica replica = shards.shard(group);
        if (replica != null) {
          replica.expectChangeReads();
        }
        ChangeBatch batch = shards.changeLogs().read(position, HEARTBEAT_INTERVAL);
        output.accept(batch);
        position = position.toBuilder().setIndex(batch.getThroughIndex()).build();
        if (batch.getSerializedSize() < 1 << 16) {
          Thread.sleep(BATCH_INTERVAL);
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("the node is shutting down");
    }
  }

  private static GroupId group(String id) {
    return new GroupId(UUID.fromString(id));
  }

  /** A transaction that has locked its keys before a fence was raised can still commit. */
  @Override
  public long commitBarrier(String groupId, Duration timeout) {
    long deadlineNanos = System.nanoTime() + timeout.toNanos();
    ShardReplica shard = MemberAccess.shard(access.member(), group(groupId));
    long index = commit(shard, timeout);
    Set<TransactionId> holders = new HashSet<>(lockHolders(shard, timeout));
    if (holders.isEmpty()) {
      return Math.max(index, MemberAccess.waitFor(shard.onLoop(m -> m.appliedIndex()), timeout));
    }
    while (!holders.isEmpty()) {
      if (System.nanoTime() - deadlineNanos >= 0) {
        throw new AdminException(Kind.UNAVAILABLE, "locked", "a transaction still holds locks");
      }
      LockSupport.parkNanos(LOCK_POLL_INTERVAL.toNanos());
      holders.retainAll(new HashSet<>(lockHolders(shard, timeout)));
    }
    return commit(shard, timeout);
  }

  private static long commit(ShardReplica shard, Duration timeout) {
    return MemberAccess.waitFor(shard.propose(LogEntry.Advance::new), timeout).index();
  }

  private static List<TransactionId> lockHolders(ShardReplica shard, Duration timeout) {
    return MemberAccess.waitFor(shard.onLoop(m -> m.transactions().open()), timeout).stream()
        .filter(open -> open.undelivered() == null)
        .map(OpenTransaction::id)
        .toList();
  }

  @Override
  public RedisReplica awaitRedisReplica(String replicationId, Duration timeout) {
    try {
      return state.redisReplicas().awaitApplied(replicationId, timeout);
    } catch (NoSuchElementException e) {
      throw new AdminException(
          Kind.NOT_FOUND, "no-redis-replica", "this node has no stream " + replicationId);
    } catch (IOException e) {
      throw new AdminException(Kind.UNAVAILABLE, "replica-behind", String.valueOf(e.getMessage()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AdminException(Kind.UNAVAILABLE, "replica-behind", "the node is shutting down");
    }
  }
}
