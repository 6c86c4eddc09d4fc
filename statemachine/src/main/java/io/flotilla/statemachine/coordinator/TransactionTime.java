package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.KeyTimes;
import io.flotilla.statemachine.transactions.StepResult;

/**
 * The one time at which an attempt runs on all of its shards.
 *
 * <p>It is the latest of the shards' clocks at their first LOCKs. A later LOCK advances it only if
 * a key has changed or expired meanwhile, so a script that derives key names from the time
 * finishes. Without locks, it is the latest clock at which a version was read.
 *
 * <p>Calls are evaluated before the time is final. If that can have changed their results, the
 * request runs again under the same locks.
 */
final class TransactionTime {
  /** How often the time advances for a deletion or expiration that may concern another key. */
  private static final int MAX_PRECAUTIONS = 2;

  /** Below feature level 5, each shard uses its own time. */
  private final boolean isShared;

  private long millis;
  private long lastLockMillis;
  private int precautions;
  private long expiresAtMillis = Long.MAX_VALUE;
  private long watchedExpiresAtMillis = Long.MAX_VALUE;

  // The earliest times of the current execution.
  private long evaluatedMillis = Long.MAX_VALUE;
  private long clockUseMillis = Long.MAX_VALUE;

  TransactionTime(int featureLevel) {
    isShared = featureLevel >= FeatureLevel.TRANSACTION_TIME;
  }

  /** The time so far. Needs an earlier round. */
  long millis() {
    return millis;
  }

  /** The time that steps carry. */
  long forSteps() {
    return isShared ? millis : 0;
  }

  /** A time by which none of the values that were read has expired. */
  long earliestMillis() {
    return Math.min(millis, evaluatedMillis);
  }

  void locked(Participant shard, StepResult.Locked locked) {
    millis = Math.max(millis, locked.timeMillis());
    if (!isShared) {
      return;
    }
    KeyTimes times = locked.times();
    if (times == null) {
      throw AttemptFailed.notServed(); // The shard is about to be raised.
    }
    lastLockMillis = Math.max(lastLockMillis, times.nowMillis());
    shard.expiresAtMillis = Math.min(shard.expiresAtMillis, times.expiresAtMillis());
    expiresAtMillis = Math.min(expiresAtMillis, times.expiresAtMillis());
    watchedExpiresAtMillis = Math.min(watchedExpiresAtMillis, times.watchedExpiresAtMillis());
    boolean hasExpired = expiresAtMillis <= lastLockMillis;
    boolean isNeeded =
        times.lastChange() > shard.versionAtTime || (hasExpired && expiresAtMillis > millis);
    boolean mayBeNeeded = times.lastDeletion() > shard.versionAtTime || hasExpired;
    if (millis < lastLockMillis
        && (isNeeded || (mayBeNeeded && ++precautions <= MAX_PRECAUTIONS))) {
      millis = lastLockMillis;
    }
    if (times.nowMillis() <= millis) {
      shard.versionAtTime = times.version();
    }
    if (watchedExpiresAtMillis <= millis) {
      throw new AttemptFailed(new AttemptFailed.Cause.WatchFailed());
    }
  }

  void evaluated(StepResult.Evaluated evaluated) {
    millis = Math.max(millis, evaluated.timeMillis());
    evaluatedMillis = Math.min(evaluatedMillis, evaluated.timeMillis());
    if (evaluated.usedClock()) {
      usedClock(evaluated.timeMillis());
    }
  }

  /** Records that a result depends on this reading of the clock. */
  void usedClock(long readMillis) {
    clockUseMillis = Math.min(clockUseMillis, readMillis);
  }

  /** Whether the execution may have other results at the current time. */
  boolean isOutdated() {
    return isShared
        && (clockUseMillis < millis || (evaluatedMillis < millis && expiresAtMillis <= millis));
  }

  /** Starts another execution. */
  void restart() {
    evaluatedMillis = Long.MAX_VALUE;
    clockUseMillis = Long.MAX_VALUE;
  }

  /** A shard's writes, and the removal of its locked keys that have expired. */
  Effects effectsOn(Participant shard) {
    return shard.writes.isEmpty() && shard.expiresAtMillis > millis
        ? Effects.NONE
        : Effects.at(forSteps(), shard.writes);
  }
}
