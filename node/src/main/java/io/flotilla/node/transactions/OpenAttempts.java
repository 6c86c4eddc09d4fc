package io.flotilla.node.transactions;

import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The attempts that this node coordinates. It sends their keep-alives, and drops the commit records
 * of the finished ones in batches. A lost message of either kind only causes work for a resolver.
 *
 * <p>Thread-safe. Its timers run only while there is something to send.
 */
final class OpenAttempts {
  /** A leader resolves an attempt after a second of silence, so several may be late. */
  private static final long KEEP_ALIVE_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  /** How long finished attempts collect for one FORGET. */
  private static final long FORGET_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  /** Keeps a step far below the size of a log entry. */
  private static final int MAX_IDS_PER_STEP = 1024;

  private record Finished(TransactionId id, Dependencies commits) {}

  private final ObjLongConsumer<Runnable> timer;
  private final BiConsumer<ShardId, TransactionStep> sender;
  private final AtomicLong counter = new AtomicLong();

  /** For each attempt, the shards to which it has sent a LOCK. */
  private final Map<TransactionId, Set<ShardId>> open = new ConcurrentHashMap<>();

  private final Queue<Finished> finished = new ConcurrentLinkedQueue<>();
  private final AtomicBoolean keepAliveScheduled = new AtomicBoolean();
  private final AtomicBoolean forgetScheduled = new AtomicBoolean();

  /**
   * Creates an instance without attempts.
   *
   * @param timer runs a task after a delay in nanoseconds
   * @param sender sends a step without waiting for its reply
   */
  OpenAttempts(ObjLongConsumer<Runnable> timer, BiConsumer<ShardId, TransactionStep> sender) {
    this.timer = timer;
    this.sender = sender;
  }

  TransactionId begin(ShardId home, long senderId) {
    TransactionId id = new TransactionId(home, senderId, counter.incrementAndGet());
    open.put(id, ConcurrentHashMap.newKeySet(4));
    scheduleKeepAlives();
    return id;
  }

  void locks(TransactionId id, ShardId shard) {
    Set<ShardId> shards = open.get(id);
    if (shards != null) {
      shards.add(shard);
    }
  }

  void end(TransactionId id, @Nullable Dependencies commits) {
    open.remove(id);
    if (commits != null) {
      finished.add(new Finished(id, commits));
      if (forgetScheduled.compareAndSet(false, true)) {
        timer.accept(this::sendForgets, FORGET_NANOS);
      }
    }
  }

  private void scheduleKeepAlives() {
    if (keepAliveScheduled.compareAndSet(false, true)) {
      timer.accept(this::sendKeepAlives, KEEP_ALIVE_NANOS);
    }
  }

  private void sendKeepAlives() {
    keepAliveScheduled.set(false);
    Map<ShardId, List<TransactionId>> byShard = new HashMap<>();
    open.forEach((id, shards) -> shards.forEach(shard -> add(byShard, shard, id)));
    send(byShard, TransactionStep.KeepAlive::new);
    if (!open.isEmpty()) {
      scheduleKeepAlives();
    }
  }

  private void sendForgets() {
    forgetScheduled.set(false);
    Map<ShardId, List<Finished>> byHome = new HashMap<>();
    for (Finished each = finished.poll(); each != null; each = finished.poll()) {
      add(byHome, each.id.home(), each);
    }
    send(byHome, OpenAttempts::forget);
  }

  private static TransactionStep forget(List<Finished> attempts) {
    return new TransactionStep.Forget(
        attempts.stream().map(Finished::id).toList(),
        attempts.stream().map(Finished::commits).reduce(Dependencies.NONE, Dependencies::and));
  }

  private static <T> void add(Map<ShardId, List<T>> byShard, ShardId shard, T attempt) {
    byShard.computeIfAbsent(shard, unused -> new ArrayList<>()).add(attempt);
  }

  private <T> void send(Map<ShardId, List<T>> byShard, Function<List<T>, TransactionStep> step) {
    byShard.forEach((shard, ids) -> {
      for (int from = 0; from < ids.size(); from += MAX_IDS_PER_STEP) {
        int to = Math.min(from + MAX_IDS_PER_STEP, ids.size());
        sender.accept(shard, step.apply(ids.subList(from, to)));
      }
    });
  }
}
