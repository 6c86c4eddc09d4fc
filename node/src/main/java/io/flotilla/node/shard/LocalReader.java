package io.flotilla.node.shard;

import io.flotilla.node.consensus.ShardLoop;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.shard.lease.Fallback;
import io.flotilla.node.shard.lease.NodeLeases;
import io.flotilla.node.shard.lease.ShardLeases;
import io.flotilla.statemachine.apply.LeaseReads;
import io.flotilla.statemachine.apply.PendingKeys;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.UnloggedRead;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Serves the cheap reads of this node's plain clients from its own replica, whether that leads or
 * follows, while it has a lease. The caller forwards the reads that it declines.
 *
 * <p>Thread-safe.
 */
public final class LocalReader {
  /** After this many bytes of replies, the client's capacity must be checked again. */
  private static final long MAX_BYTES = 64 << 10;

  /** After this much work, about 200 µs, other connections get their turn. */
  private static final long MAX_STEPS = 20_000;

  /** A read that waits longer for the shard loop is forwarded, and so gets a deadline. */
  private static final long MAX_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /** A read that may be served here. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Read(Command command, byte[][] argv, int[] keys, Scope scope, boolean usesKeys) {}

  /**
   * The replies to the first reads.
   *
   * @param declined whether the next read must be forwarded
   */
  public record Result(List<Reply> replies, boolean declined) {}

  private static final Result DECLINED = new Result(List.of(), true);

  private final ShardReplica shard;
  private final ShardLoop loop;
  private final ShardStateMachine machine;
  private final CommandTable table;
  private final NodeLeases node;
  private final SplittableRandom random = new SplittableRandom();
  private final UnloggedRead context = new UnloggedRead();

  /** The tasks that have timed out and are still queued. */
  private final AtomicInteger overdue = new AtomicInteger();

  LocalReader(
      ShardReplica shard,
      ShardLoop loop,
      ShardStateMachine machine,
      CommandTable table,
      NodeLeases node) {
    this.shard = shard;
    this.loop = loop;
    this.machine = machine;
    this.table = table;
    this.node = node;
  }

  /** Whether the setting allows local reads in the replica's current role. */
  public boolean isEnabled() {
    return shard.leases.isEnabled();
  }

  /** Requests a lease, and returns whether the replica has one and keeps up with its reads. */
  public boolean isAvailable() {
    shard.leases.prepareForRead();
    boolean hasLease = shard.leases.hasLease();
    if (hasLease && overdue.get() <= 0) {
      return true;
    }
    node.fallbacks(hasLease ? Fallback.BUSY : Fallback.NO_LEASE).increment();
    return false;
  }

  /** Returns null for a command that is never served here. */
  public @Nullable Read prepare(byte[][] argv, Scope scope, boolean usesKeys) {
    Command command = table.find(argv);
    int[] keys = command == null ? null : LeaseReads.keysOf(command, argv);
    return command == null || keys == null ? null : new Read(command, argv, keys, scope, usesKeys);
  }

  /**
   * Runs a connection's reads in order. The callback runs on its loop, within this call if the
   * shard is idle.
   */
  public void read(List<Read> reads, ConnectionLoop caller, Consumer<Result> callback) {
    Result[] result = {DECLINED};
    if (loop.tryRun(() -> result[0] = execute(reads))) {
      callback.accept(result[0]);
    } else {
      enqueue(reads, caller, callback);
    }
  }

  private void enqueue(List<Read> reads, ConnectionLoop caller, Consumer<Result> callback) {
    AtomicBoolean claimed = new AtomicBoolean();
    caller.schedule(
        () -> {
          if (!claimed.getAndSet(true)) {
            overdue.incrementAndGet();
            callback.accept(declined(List.of(), Fallback.BUSY));
          }
        },
        MAX_WAIT_NANOS);
    shard.executeIfOpen(() -> {
      if (claimed.getAndSet(true)) {
        overdue.decrementAndGet();
        return;
      }
      Result[] result = {DECLINED};
      try {
        result[0] = execute(reads);
      } finally {
        caller.execute(() -> callback.accept(result[0]));
      }
    });
  }

  private Result execute(List<Read> reads) {
    long readIndex = shard.leases.leaderReadIndex();
    if (readIndex != ShardLeases.NO_LEASE) {
      return readIndex <= machine.appliedIndex()
          ? execute(reads, null, shard.readersNowMillis())
          : declined(List.of(), Fallback.PENDING_WRITE);
    }
    ShardLeases.FollowerView view = shard.leases.followerView(machine.appliedIndex());
    return view == null
        ? declined(List.of(), shard.leases.hasLease() ? Fallback.PENDING_WRITE : Fallback.NO_LEASE)
        : execute(reads, view.pending(), view.horizonMillis());
  }

  private Result execute(List<Read> reads, @Nullable PendingKeys pending, long nowMillis) {
    LeaseReads state = machine.leaseReads();
    List<Reply> replies = new ArrayList<>(reads.size());
    long bytes = 0;
    long steps = 0;
    shard.events.begin(true);
    for (int i = 0; i < reads.size() && bytes < MAX_BYTES && steps < MAX_STEPS; i++) {
      Read read = reads.get(i);
      if (pending != null && state.isAffected(read.argv, read.keys, pending)) {
        return declined(replies, Fallback.PENDING_WRITE);
      }
      Reply reply =
          state.read(
              context.scope(read.scope).usesKeys(read.usesKeys),
              read.command,
              read.argv,
              read.keys,
              nowMillis,
              pending == null,
              random.nextLong());
      shard.events.onReadFinished(null, reply);
      if (reply == null) {
        return declined(replies, Fallback.COMMAND);
      }
      replies.add(reply);
      bytes += context.replyBytes();
      steps += context.steps();
    }
    return counted(replies, false);
  }

  private Result declined(List<Reply> replies, Fallback reason) {
    node.fallbacks(reason).increment();
    return counted(replies, true);
  }

  private Result counted(List<Reply> replies, boolean declined) {
    node.localReads().add(replies.size());
    shard.requests.add(replies.size());
    return new Result(replies, declined);
  }
}
