package io.flotilla.statemachine.apply;

import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.keyspace.KeyEventChoice;
import io.flotilla.statemachine.keyspace.MemorySettings;
import io.flotilla.statemachine.log.EntryCodec;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The cluster's settings that change results, under the version of the metadata group. */
final class ReplicatedSettings implements HeadPart {
  private long version;
  private Map<String, String> values = Map.of();

  private KeyEventChoice keyEvents = KeyEventChoice.NONE;
  private long maxSteps = Meter.DEFAULT_MAX_STEPS;

  /** Worked out of the values for {@link #limitsLevel}; null when they have changed. */
  private @Nullable EncodingLimits limits;

  private int limitsLevel;

  Map<String, String> values() {
    return values;
  }

  long version() {
    return version;
  }

  /** Up to which sizes values stay compact, by these settings. */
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

  /** How much work one command, script or transaction may do. */
  long maxSteps() {
    return maxSteps;
  }

  KeyEventChoice keyEvents() {
    return keyEvents;
  }

  /** Takes these settings if they are newer; whether they are. */
  boolean settle(long newVersion, Map<String, String> newValues) {
    if (newVersion <= version) {
      return false;
    }
    version = newVersion;
    take(newValues);
    return true;
  }

  @Override
  public void save(ShardHead.Builder head) {
    head.setSettingsVersion(version).addAllSettings(EntryCodec.settings(values));
  }

  @Override
  public void restore(ShardHead head) {
    version = head.getSettingsVersion();
    take(EntryCodec.settings(head.getSettingsList()));
  }

  private void take(Map<String, String> newValues) {
    values = newValues;
    limits = null;
    KeyEventChoice chosen = KeyEventChoice.maybeOf(values.getOrDefault(KeyEventChoice.SETTING, ""));
    keyEvents = chosen == null ? KeyEventChoice.NONE : chosen;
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
