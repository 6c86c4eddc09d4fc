package io.flotilla.statemachine.apply;

import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.RedisVersion;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.keyspace.MemorySettings;
import io.flotilla.statemachine.keyspace.NotificationConfig;
import io.flotilla.statemachine.log.EntryCodec;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Cluster settings that affect command results, versioned by the metadata group. */
final class ReplicatedSettings implements SnapshotHeaderSection {
  private long version;
  private Map<String, String> values = Map.of();

  private NotificationConfig notificationConfig = NotificationConfig.NONE;
  private long maxSteps = Meter.DEFAULT_MAX_STEPS;
  private @Nullable RedisVersion pinnedVersion;

  /** Derived from the values for {@link #limitsLevel}; null after they change. */
  private @Nullable EncodingLimits limits;

  private int limitsLevel;

  Map<String, String> values() {
    return values;
  }

  long version() {
    return version;
  }

  /** Returns the size limits of the compact encodings under these settings. */
  EncodingLimits limits(int featureLevel) {
    if (limits == null || limitsLevel != featureLevel) {
      limits = EncodingLimits.of(values, featureLevel);
      limitsLevel = featureLevel;
    }
    return limits;
  }

  MemorySettings memory(int featureLevel) {
    return MemorySettings.of(values, featureLevel);
  }

  /** The step limit of one command, script or transaction. */
  long maxSteps() {
    return maxSteps;
  }

  RedisVersion redisVersion(int featureLevel) {
    return RedisVersion.reported(featureLevel, pinnedVersion);
  }

  NotificationConfig notificationConfig() {
    return notificationConfig;
  }

  /** Applies these settings if their version is newer, and returns whether it is. */
  boolean update(long newVersion, Map<String, String> newValues) {
    if (newVersion <= version) {
      return false;
    }
    version = newVersion;
    setValues(newValues);
    return true;
  }

  @Override
  public void save(ShardHead.Builder header) {
    header.setSettingsVersion(version).addAllSettings(EntryCodec.settings(values));
  }

  @Override
  public void restore(ShardHead header) {
    version = header.getSettingsVersion();
    setValues(EntryCodec.settings(header.getSettingsList()));
  }

  private void setValues(Map<String, String> newValues) {
    values = newValues;
    limits = null;
    NotificationConfig parsed =
        NotificationConfig.maybeOf(values.getOrDefault(NotificationConfig.SETTING, ""));
    notificationConfig = parsed == null ? NotificationConfig.NONE : parsed;
    pinnedVersion = RedisVersion.pinnedBy(values);
    maxSteps = parseMaxSteps(values.get(Meter.MAX_STEPS_SETTING));
  }

  /** A restored backup can bring a value that no node has validated. */
  private static long parseMaxSteps(@Nullable String value) {
    byte[] digits = Ascii.bytes(value == null ? "" : value);
    return Integers.isStrict(digits)
        ? Math.clamp(Integers.parseStrict(digits), Meter.LOWEST_MAX_STEPS, Meter.HIGHEST_MAX_STEPS)
        : Meter.DEFAULT_MAX_STEPS;
  }
}
