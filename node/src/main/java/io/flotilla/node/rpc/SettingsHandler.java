package io.flotilla.node.rpc;

import io.flotilla.proto.admin.Setting;
import java.util.List;

/** Lists the settings that this node knows. Works before the node belongs to a cluster. */
public interface SettingsHandler {
  /** Returns this node's own settings. */
  List<Setting> nodeSettings();

  /** Returns the cluster settings known to this version, with their defaults. */
  List<ClusterSetting> clusterSettings();

  /** A cluster-wide setting. */
  interface ClusterSetting {
    String name();

    String defaultValue();

    String description();

    /**
     * Returns the value in its stored form.
     *
     * @throws IllegalArgumentException if the value is invalid
     */
    String normalize(String value);
  }
}
