package io.flotilla.node.placement;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Setting;

/** The cluster's settings for what it does by itself. */
public enum PlacementSetting {
  REBUILD_AFTER(
      "flotilla-rebuild-after",
      "0",
      "Seconds of silence after which a node is removed, if others can take its replicas; 0: never. New clusters have 1800."),
  BALANCE_BY(
      "flotilla-balance-by",
      "off",
      "What the cluster keeps even by itself: off, slots, keys, bytes or load."),
  BALANCE_BUDGET(
      "flotilla-balance-budget",
      "1073741824",
      "How many bytes it may move for that within an hour.");

  public final String key;
  public final String initial;
  public final String meaning;

  PlacementSetting(String key, String initial, String meaning) {
    this.key = key;
    this.initial = initial;
    this.meaning = meaning;
  }

  String in(MetadataState state) {
    return state.getSettingsList().stream()
        .filter(each -> each.getName().equals(key))
        .map(Setting::getValue)
        .findAny()
        .orElse(initial);
  }
}
