package io.flotilla.node.placement;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Setting;

/** Cluster settings for automatic repair and balancing. */
public enum PlacementSetting {
  REBUILD_AFTER(
      "flotilla-rebuild-after",
      "0",
      "Seconds after which an unreachable node is removed, if other nodes can take"
          + " its replicas; 0 disables this. New clusters use 1800."),
  BALANCE_BY(
      "flotilla-balance-by",
      "off",
      "What the cluster balances automatically: off, slots, keys, bytes or load."),
  BALANCE_BUDGET(
      "flotilla-balance-budget",
      "1073741824",
      "Maximum bytes that automatic balancing may move per hour.");

  public final String key;
  public final String defaultValue;
  public final String description;

  PlacementSetting(String key, String defaultValue, String description) {
    this.key = key;
    this.defaultValue = defaultValue;
    this.description = description;
  }

  String valueIn(MetadataState state) {
    return state.getSettingsList().stream()
        .filter(each -> each.getName().equals(key))
        .map(Setting::getValue)
        .findAny()
        .orElse(defaultValue);
  }
}
