package io.flotilla.node.rpc;

import io.flotilla.proto.admin.ImportUsersResponse;
import io.flotilla.proto.admin.Setting;
import java.util.List;

/** Lists the settings that this node knows, even before it joins a cluster, and imports users. */
public interface SettingsHandler {
  /** Returns this node's own settings. */
  List<Setting> nodeSettings();

  /** Returns the cluster settings known to this version, with their defaults. */
  List<ClusterSetting> clusterSettings();

  /**
   * Creates the users of an ACL file and reports on them, or throws the error that a client would
   * receive.
   */
  ImportUsersResponse importUsers(String file);

  /** A cluster-wide setting. */
  interface ClusterSetting {
    String name();

    /** The value in a new cluster and after a reset. */
    String defaultValue();

    /**
     * The value in force while none is stored. It differs from the default if clusters that predate
     * the setting must keep their behavior.
     */
    default String unsetValue() {
      return defaultValue();
    }

    String description();

    /**
     * Returns the value in its stored form.
     *
     * @throws IllegalArgumentException if the value is invalid
     */
    String normalize(String value);
  }
}
