package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.StepResult;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** The state of one attempt on one shard, as its coordinator knows it. */
final class Participant {
  /** An operation that waits for the next round, and then has its reply. */
  static final class Queued {
    final Operation operation;

    /** Whether an error reply fails the whole request. */
    final boolean mustSucceed;

    /** The position of the item whose work it is. */
    final int item;

    /** Whether it is a write that was evaluated before, and so takes no further memory. */
    boolean isRepetition;

    /** Before the round, the predicted reply if there is one. */
    @Nullable Reply reply;

    Queued(Operation operation, boolean mustSucceed, int item) {
      this.item = item;
      this.operation = operation;
      this.mustSucceed = mustSucceed;
    }
  }

  final ShardId shard;

  /**
   * The keys that the attempt has locked or will lock in the next round; without locks, those that
   * it has read.
   */
  final Set<DatabaseKey> keys = new TreeSet<>();

  final List<DatabaseKey> unlocked = new ArrayList<>();
  final List<BatchItem.Watched> watched = new ArrayList<>();
  final List<Queued> queue = new ArrayList<>();

  /** The writes that were evaluated, or are queued for it. */
  final List<Operation.Call> writes = new ArrayList<>();

  /** Without locks, the version of each key at its first read. */
  final List<Queued> versions = new ArrayList<>();

  boolean needsLock;

  /**
   * Whether it needs a COMMIT or an ABORT. The locks of a shard that has failed are left to its
   * resolver.
   */
  boolean holdsLocks;

  /** Whether the client's reply must follow its COMMIT, for example to follow an invalidation. */
  boolean needsCommitFirst;

  /** The size of the predicted replies in its queue. */
  long predictedBytes;

  int sequence;
  boolean restarts = true;

  /** The databases that it locks whole in the next round. */
  int unlockedDatabases;

  /** The databases that it has locked whole. */
  int lockedDatabases;

  /** The number of slots that its lock on database 0 covers. */
  int lockedSlots;

  /** The shard had this version no later than the transaction's time. */
  long versionAtTime;

  /** The first expiration among its locked keys. */
  long expiresAtMillis = Long.MAX_VALUE;

  /** The log index of its last LOCK. */
  long lockIndex;

  /** Without locks, a version that the shard had reached before the first round; otherwise -1. */
  long versionBeforeReads = -1;

  Participant(ShardId shard) {
    this.shard = shard;
  }

  /** Locks these databases in the next round, unless it has them. */
  void lock(int databases) {
    if ((databases & ~lockedDatabases) != 0) {
      unlockedDatabases |= databases;
      needsLock = true;
    }
  }

  /** Records that the LOCK at this log index has succeeded. */
  void locked(StepResult.Locked locked, long index) {
    assert needsLock : "shard " + shard + " has granted a lock that was not requested";
    holdsLocks = true;
    needsCommitFirst |= !locked.awaited().isEmpty();
    needsLock = false;
    if ((unlockedDatabases >> Databases.FIRST & 1) != 0) {
      lockedSlots = locked.servedSlots();
    }
    lockedDatabases |= unlockedDatabases;
    unlockedDatabases = 0;
    lockIndex = index;
    unlocked.clear();
    watched.clear();
  }

  /** Records that all queued operations have their replies. */
  void evaluated() {
    restarts = false;
    queue.clear();
    predictedBytes = 0;
  }

  boolean hasWork() {
    return needsLock || !queue.isEmpty();
  }

  /** Discards the writes after the first ones. The leader then evaluates those again. */
  void rewind(int keptWrites, int item) {
    if (writes.size() > keptWrites) {
      writes.subList(keptWrites, writes.size()).clear();
      for (Operation.Call each : writes) {
        queue.add(new Queued(each, false, item));
        queue.getLast().isRepetition = true;
      }
      restarts = true;
    }
  }

  /** Discards all calls, and keeps the locks or versions. */
  void restart() {
    queue.removeIf(each -> !(each.operation instanceof Operation.Version));
    writes.clear();
    predictedBytes = 0;
    restarts = true;
  }
}
