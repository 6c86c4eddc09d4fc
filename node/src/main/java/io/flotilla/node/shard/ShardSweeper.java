package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.LogEntry;
import java.util.ArrayList;
import java.util.List;

/**
 * Proposes a leader's sweeps, one entry at a time. A sweep removes expired keys and retries the
 * blocked clients that are due.
 *
 * <p>Confined to the shard loop, except that a proposal can fail on any thread.
 */
final class ShardSweeper {
  /** An idle node sweeps rarely, so it becomes active this long before a sweep is due. */
  private static final long WAKE_BEFORE_MILLIS = 1_000;

  private final ShardReplica shard;
  private final ShardStateMachine machine;
  private final LocalShards node;
  private volatile boolean sweeping;

  ShardSweeper(ShardReplica shard, ShardStateMachine machine, LocalShards node) {
    this.shard = shard;
    this.machine = machine;
    this.node = node;
  }

  void maybeSweep() {
    if (!shard.leadsOnLoop() || sweeping) {
      return;
    }
    if (isDueSoon()) {
      node.activity().record();
    }
    if (node.sweepsPaused || node.clientsPaused.getAsBoolean()) {
      return;
    }
    if (machine.featureLevel() < FeatureLevel.SERVE_AFTER_EVERY_ENTRY && machine.hasReadyKeys()) {
      sweeping = true;
      shard.propose(new ServeReadyKeys());
      return;
    }
    long now = Math.max(shard.clock.nowMillis(), machine.replicatedTimeMillis());
    long first = machine.firstExpiresAtMillis();

    List<DatabaseKey> retried = machine.dueForRetry(now, node.settings.sweepKeys());
    if (retried.isEmpty() && (first < 0 || first > now)) {
      return;
    }
    List<DatabaseKey> due = new ArrayList<>(retried);
    due.addAll(machine.due(now, node.settings.sweepKeys()));
    List<DatabaseKey> keys = new ArrayList<>(due.size());
    long bytes = 0;
    for (DatabaseKey key : due) {
      bytes += key.key().length;
      if (!keys.isEmpty() && bytes > node.settings.entryBytes()) {
        break;
      }
      keys.add(key);
    }
    if (!keys.isEmpty()) {
      sweeping = true;
      int expired = Math.max(0, keys.size() - retried.size());
      shard.propose(
          new Removal(
              keys, expired, due.size() >= node.settings.sweepKeys() || keys.size() < due.size()));
    }
  }

  private boolean isDueSoon() {
    long soonMillis = shard.clock.nowMillis() + WAKE_BEFORE_MILLIS;
    long first = machine.firstExpiresAtMillis();
    return (first >= 0 && first < soonMillis) || !machine.dueForRetry(soonMillis, 1).isEmpty();
  }

  /** Removes expired keys. */
  private final class Removal extends ControlProposal {
    private final List<DatabaseKey> keys;
    private final int expired;
    private final boolean more;

    Removal(List<DatabaseKey> keys, int expired, boolean more) {
      this.expired = expired;
      this.keys = keys;
      this.more = more;
    }

    @Override
    LogEntry createEntry(long timestampMillis) {
      return new LogEntry.Sweep(timestampMillis, keys);
    }

    @Override
    void applied(LogPosition position) {
      node.counters.swept(expired);
      sweeping = false;
      if (more || machine.hasReadyKeys()) {
        maybeSweep();
      }
    }

    @Override
    void failed(Failure cause) {
      sweeping = false;
    }
  }

  /**
   * Serves the clients that a sweep at feature level 2 left blocked. An eviction of no keys does
   * that, including on replicas that run a level 2 version.
   */
  private final class ServeReadyKeys extends ControlProposal {
    @Override
    LogEntry createEntry(long timestampMillis) {
      return new LogEntry.Evict(timestampMillis, List.of());
    }

    @Override
    void applied(LogPosition position) {
      sweeping = false;
      maybeSweep();
    }

    @Override
    void failed(Failure cause) {
      sweeping = false;
    }
  }
}
