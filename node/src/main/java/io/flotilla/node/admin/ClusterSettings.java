package io.flotilla.node.admin;

import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.SettingsHandler;
import io.flotilla.proto.admin.GetConfigResponse;
import io.flotilla.proto.admin.ResetConfigRequest;
import io.flotilla.proto.admin.ResetConfigResponse;
import io.flotilla.proto.admin.SetConfigRequest;
import io.flotilla.proto.admin.SetConfigResponse;
import io.flotilla.proto.admin.Setting;
import io.flotilla.proto.admin.SettingScope;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.statemachine.metadata.ApplyResult;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Lists cluster and node settings, and changes cluster settings. */
final class ClusterSettings {

  private final SettingsHandler node;

  ClusterSettings(SettingsHandler node) {
    this.node = node;
  }

  /** The pattern is a shell glob; unlike Redis patterns, it supports {@code {a,b}}. */
  GetConfigResponse matching(@Nullable ClusterContext cluster, String pattern) {
    PathMatcher glob =
        FileSystems.getDefault().getPathMatcher("glob:" + (pattern.isEmpty() ? "*" : pattern));
    GetConfigResponse.Builder b = GetConfigResponse.newBuilder();
    if (cluster != null) {
      MetadataState state = cluster.state().get();
      b.setVersion(state.getSettingsVersion());
      Map<String, String> set = new LinkedHashMap<>();
      state.getSettingsList().forEach(s -> set.put(s.getName(), s.getValue()));
      for (SettingsHandler.ClusterSetting known : node.clusterSettings()) {
        if (glob.matches(Path.of(known.name()))) {
          b.addSettings(
              Setting.newBuilder()
                  .setName(known.name())
                  .setValue(set.getOrDefault(known.name(), known.defaultValue()))
                  .setDefaultValue(known.defaultValue())
                  .setDescription(known.description())
                  .setScope(SettingScope.SETTING_SCOPE_CLUSTER));
        }
      }
    }
    node.nodeSettings().stream()
        .filter(s -> glob.matches(Path.of(s.getName())))
        .forEach(b::addSettings);
    return b.build();
  }

  SetConfigResponse set(ClusterContext cluster, SetConfigRequest request) {
    SettingsHandler.ClusterSetting known = clusterSetting(request.getName());
    String value;
    try {
      value = known.normalize(request.getValue());
    } catch (IllegalArgumentException e) {
      throw new AdminException(
          Kind.INVALID, "bad-value", request.getName() + ": " + e.getMessage());
    }
    MetadataState state = cluster.state().get();
    PutSetting.Builder put = PutSetting.newBuilder().setName(request.getName()).setValue(value);
    return SetConfigResponse.newBuilder()
        .setPreviousValue(valueOf(known, state))
        .setVersion(put(cluster, put, request.getExpectedVersion(), state).version())
        .build();
  }

  ResetConfigResponse reset(ClusterContext cluster, ResetConfigRequest request) {
    SettingsHandler.ClusterSetting known = clusterSetting(request.getName());
    MetadataState state = cluster.state().get();
    PutSetting.Builder put = PutSetting.newBuilder().setName(request.getName());
    return ResetConfigResponse.newBuilder()
        .setPreviousValue(valueOf(known, state))
        .setDefaultValue(known.defaultValue())
        .setVersion(put(cluster, put, request.getExpectedVersion(), state).version())
        .build();
  }

  /**
   * Returns the cluster setting with this name, or throws an error that explains if it is a node
   * setting.
   */
  private SettingsHandler.ClusterSetting clusterSetting(String name) {
    if (node.nodeSettings().stream().anyMatch(s -> s.getName().equals(name))) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "node-setting",
          name + " is a node setting: change it in each node's config file and restart the node");
    }
    return node.clusterSettings().stream()
        .filter(s -> s.name().equals(name))
        .findFirst()
        .orElseThrow(() ->
            new AdminException(
                Kind.NOT_FOUND, "unknown-setting", "cluster setting \"" + name + "\" not found"));
  }

  private static String valueOf(SettingsHandler.ClusterSetting setting, MetadataState state) {
    return state.getSettingsList().stream()
        .filter(s -> s.getName().equals(setting.name()))
        .map(io.flotilla.proto.metadata.Setting::getValue)
        .findFirst()
        .orElse(setting.defaultValue());
  }

  /**
   * Commits the change if the settings version matches the caller's expected version or, if none
   * was given, the version seen here.
   */
  private static ApplyResult put(
      ClusterContext cluster, PutSetting.Builder put, long expectedVersion, MetadataState seen) {
    put.setIfSettingsVersion(expectedVersion != 0 ? expectedVersion : seen.getSettingsVersion());
    return cluster.change(MetadataEntry.newBuilder().setPutSetting(put).build());
  }
}
