package io.flotilla.node.shard;

import io.flotilla.node.heap.HeapSize;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.ReplyParts;
import io.flotilla.node.heap.Reservation;
import io.flotilla.statemachine.apply.ShardStateMachine;

/**
 * The memory that a replica has beside its data: waiters, locks, kept replies and scripts. A
 * replica cannot refuse an entry, so it counts them once they exist, and the leader refuses further
 * ones.
 *
 * <p>Confined to the shard loop.
 */
final class ReplicaReservations {
  private final ShardStateMachine machine;
  private final BlockedRequests blocked;
  private final ReplyRecording recording;
  private final SubscriberCounter subscribers;
  private final LocalShards node;
  private final MemoryPool pool;
  private final Reservation waiters;
  private final Reservation locks;
  private final Reservation keptReplies;
  private final Reservation senders;
  private final Reservation scripts;
  private final ExportMemory export;
  private boolean closed;

  ReplicaReservations(
      ShardStateMachine machine,
      BlockedRequests blocked,
      ReplyRecording recording,
      SubscriberCounter subscribers,
      LocalShards node) {
    this.recording = recording;
    this.subscribers = subscribers;
    this.blocked = blocked;
    this.machine = machine;
    this.node = node;
    this.pool = node.heap().pool();
    this.waiters = pool.open(MemoryUse.WAITERS);
    this.locks = pool.open(MemoryUse.LOCKS);
    this.keptReplies = pool.open(MemoryUse.KEPT_REPLIES);
    this.senders = pool.open(MemoryUse.KEPT_REPLIES);
    this.scripts = pool.open(MemoryUse.SCRIPTS);
    this.export = new ExportMemory(node.heap());
    machine.moves().setExportMemory(export);
    machine.compileLibrariesWith(CompiledLibraries::setOf);
    machine.keptReplies().measureWith(ReplyParts::heapBytes);
  }

  /** Sets the limits for the next entry, which are not replicated. */
  void limit() {
    int replicas = Math.max(1, node.replicaCount());
    // One replica's excess must not keep the others from keeping any reply.
    long keptBytes =
        Math.max(
            pool.limitBytes(MemoryUse.KEPT_REPLIES) / replicas,
            keptReplies.bytes() + pool.remainingBytes(MemoryUse.KEPT_REPLIES) / replicas);
    machine.keptReplies().limit(Math.min(node.keptReplyBytesMax, keptBytes));
    machine.transactions().limitMemory(pool.limitBytes(MemoryUse.LOCKS) / replicas);
  }

  /** Follows a change. A leader also has each waiter's request and the run that brought it. */
  void update() {
    waiters.set(closed ? 0 : machine.waiterBytes(HeapSize::paddingOf) + 2 * blocked.bytes());
    locks.set(closed ? 0 : machine.transactions().bytes(HeapSize::paddingOf));
    keptReplies.set(closed ? 0 : machine.keptReplies().bytes());
    senders.set(closed ? 0 : machine.senderBytes());
    scripts.set(closed ? 0 : cacheBytes());
  }

  private long cacheBytes() {
    return machine.scriptBytes()
        + machine.forecastBytes()
        + recording.bytes()
        + subscribers.bytes()
        + machine.unarchivedFlushBytes()
        + machine.transactions().scratchBytes();
  }

  void close() {
    closed = true;
    export.close();
    update();
  }
}
