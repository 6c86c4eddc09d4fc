package io.flotilla.node.server;

import io.flotilla.node.acl.ClusterUsers;
import io.flotilla.node.config.ConfigKey;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.rpc.SettingsHandler;
import io.flotilla.proto.admin.ImportUsersResponse;
import io.flotilla.proto.admin.Setting;
import io.flotilla.proto.admin.SettingScope;
import java.util.ArrayList;
import java.util.List;

/** Lists the settings of the running node, and imports users. */
final class LocalSettingsHandler implements SettingsHandler {
  private final NodeConfig config;
  private final ClusterUsers users;

  LocalSettingsHandler(NodeConfig config, ClusterUsers users) {
    this.config = config;
    this.users = users;
  }

  @Override
  public List<Setting> nodeSettings() {
    List<Setting> settings = new ArrayList<>();
    for (ConfigKey<?> key : ConfigKeys.all()) {
      settings.add(
          Setting.newBuilder()
              .setName(key.name())
              .setValue(config.text(key))
              .setDefaultValue(key.defaultText())
              .setDescription(key.description())
              .setScope(SettingScope.SETTING_SCOPE_NODE)
              .build());
    }
    return settings;
  }

  @Override
  public ImportUsersResponse importUsers(String file, boolean replaceAuthentication) {
    return users.load(file, replaceAuthentication);
  }
}
