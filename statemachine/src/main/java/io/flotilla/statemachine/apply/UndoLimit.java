package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.datatypes.CopyCosts;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.UndoRecord;
import org.jspecify.annotations.Nullable;

/**
 * The limit on one script's undo record in logs of feature levels 5 and 6. Its estimates depend
 * only on replicated state, because they decide whether the script goes on without a record.
 */
final class UndoLimit implements UndoRecord.Limit {
  /** Removing a field with a TTL copies a leaf of the hash and two of its expiration times. */
  private static final int EXPIRED_FIELD_BYTES = 8192;

  private final CommandExecutor executor;
  private final ShardState state;
  private long ownBytes;

  /** The most that changes to the saved values can add. */
  private long sharedBytes;

  UndoLimit(CommandExecutor executor, ShardState state) {
    this.executor = executor;
    this.state = state;
  }

  @Override
  public void saved(byte[] key, @Nullable Value value) {
    long initialBytes = value == null ? 0 : CopyCosts.initialBytes(value);
    ownBytes += UndoRecord.KEY_BYTES + key.length + initialBytes;
    sharedBytes += value == null ? 0 : Math.max(0, CopyCosts.maxBytes(value) - initialBytes);
    check();
  }

  @Override
  public void beforeCopying() {
    executor.meter().copiesOnWrite();
  }

  @Override
  public void beforeExpiringFields(HashValue hash, long nowMillis) {
    ownBytes += Math.min(hash.footprint(), hash.expiredCount(nowMillis) * EXPIRED_FIELD_BYTES);
    check();
  }

  /** If large values do not fit a second time, the meter bounds the memory of their changes. */
  private void check() {
    Meter meter = executor.meter();
    long leftBytes = meter.limits().replyBytes() - ownBytes;
    if (sharedBytes > leftBytes) {
      meter.onDisplacedBytesAbove(leftBytes, this::onFull);
      if (meter.displacedBytes() > leftBytes) {
        onFull();
      }
    }
  }

  private void onFull() {
    UndoRecord record = state.databases().undoRecord();
    executor.meter().onDisplacedBytesAbove(Long.MAX_VALUE, () -> {});
    if (record.isRecording() && state.featureLevel >= FeatureLevel.EARLY_REDIRECTION) {
      executor.redirection().beforeRecordEnds();
    }
    record.drop();
  }
}
