package io.flotilla.statemachine.apply;

import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.RedisVersion;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.keyspace.MemorySettings;
import io.flotilla.statemachine.keyspace.NotificationConfig;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.settings.ClusterSettings;
import io.flotilla.statemachine.settings.LocalReads;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Cluster settings that affect command results, versioned by the metadata group. */
final class ReplicatedSettings implements SnapshotHeaderSection {
  private long version;
  private Map<String, String> values = Map.of();

  /** Whether local reads have ever been on. A lease can outlast the setting. */
  private boolean hasLeases;

  /** Null after the values change. */
  private @Nullable Parsed parsed;

  /** The values that commands read, parsed for one feature level. */
  record Parsed(
      int featureLevel,
      EncodingLimits limits,
      long maxSteps,
      RedisVersion redisVersion,
      NotificationConfig notifications) {}

  Map<String, String> values() {
    return values;
  }

  long version() {
    return version;
  }

  MemorySettings memory(int featureLevel) {
    return ClusterSettings.memory(values, featureLevel);
  }

  boolean hasLeases() {
    return hasLeases;
  }

  /** Applies these settings if their version is newer, and returns whether it is. */
  boolean update(long newVersion, Map<String, String> newValues, int featureLevel) {
    if (newVersion <= version) {
      return false;
    }
    version = newVersion;
    values = newValues;
    hasLeases |=
        featureLevel >= FeatureLevel.LOCAL_READS
            && ClusterSettings.LOCAL_READS.in(values, featureLevel) != LocalReads.OFF;
    parsed = null;
    return true;
  }

  /** Replaces the values but not their version. The caller restores them within the same entry. */
  void override(Map<String, String> temporary) {
    values = temporary;
    parsed = null;
  }

  @Override
  public void save(ShardHead.Builder header) {
    header.setSettingsVersion(version).addAllSettings(EntryCodec.settings(values));
    header.setHasLeases(hasLeases);
  }

  @Override
  public void restore(ShardHead header) {
    version = header.getSettingsVersion();
    hasLeases = header.getHasLeases();
    values = EntryCodec.settings(header.getSettingsList());
    parsed = null;
  }

  /** The encoding limits of these values, which are usually the current ones. */
  @SuppressWarnings("ReferenceEquality") // only a shortcut
  EncodingLimits limitsOf(Map<String, String> other, int level) {
    return other == values ? at(level).limits() : ClusterSettings.encodingLimits(other, level);
  }

  Parsed at(int level) {
    if (parsed == null || parsed.featureLevel() != level) {
      parsed =
          new Parsed(
              level,
              ClusterSettings.encodingLimits(values, level),
              ClusterSettings.COMMAND_MAX_STEPS.in(values, level),
              ClusterSettings.redisVersion(values, level),
              ClusterSettings.NOTIFICATIONS.in(values, level));
    }
    return parsed;
  }
}
