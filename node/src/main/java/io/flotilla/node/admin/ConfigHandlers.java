package io.flotilla.node.admin;

import io.flotilla.node.commands.ConfigParameters;
import io.flotilla.node.commands.IgnoredParameters;
import io.flotilla.node.commands.Restrictions;
import io.flotilla.node.metadata.AmbiguousConflictException;
import io.flotilla.node.metadata.LeaderZone;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.RetryBudget;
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
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.ClusterSetting;
import io.flotilla.statemachine.settings.ClusterSettings;
import io.flotilla.statemachine.settings.ValueSyntax.BadValue;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Lists cluster and node settings, and changes cluster settings. */
final class ConfigHandlers {
  /** How long a change is retried while other changes conflict with it. */
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private static final List<ClusterSetting<?>> BY_NAME =
      ClusterSettings.all().stream().sorted(Comparator.comparing(ClusterSetting::name)).toList();

  private final SettingsHandler node;
  private final IgnoredParameters ignored = new IgnoredParameters();
  private final Function<Map<String, String>, Reply> confirmation;

  /**
   * Creates the handlers.
   *
   * @param confirmation implements {@link Restrictions#confirm}
   */
  ConfigHandlers(SettingsHandler node, Function<Map<String, String>, Reply> confirmation) {
    this.node = node;
    this.confirmation = confirmation;
  }

  /** The pattern is a shell glob; unlike Redis patterns, it supports {@code {a,b}}. */
  GetConfigResponse matching(@Nullable ClusterContext cluster, String pattern) {
    PathMatcher glob =
        FileSystems.getDefault().getPathMatcher("glob:" + (pattern.isEmpty() ? "*" : pattern));
    GetConfigResponse.Builder b = GetConfigResponse.newBuilder();
    if (cluster != null) {
      MetadataState state = cluster.state().get();
      b.setVersion(state.getSettingsVersion());
      for (ClusterSetting<?> known : BY_NAME) {
        if (glob.matches(Path.of(known.name()))) {
          b.addSettings(
              Setting.newBuilder()
                  .setName(known.name())
                  .setValue(known.textIn(state))
                  .setDefaultValue(known.defaultValue(state.getFeatureLevel()))
                  .setDescription(description(known))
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
    ClusterSetting<?> known = clusterSetting(request.getName());
    String value;
    try {
      value =
          known.validate(
              SettingInput.toRedisSyntax(request.getValue(), known.syntax()),
              cluster.state().get().getFeatureLevel());
      String error =
          known.equals(ClusterSettings.LEADER_ZONE)
              ? LeaderZone.validate(value, cluster.state().get())
              : null;
      if (error != null) {
        throw new BadValue(error);
      }
    } catch (BadValue e) {
      throw new AdminException(
          Kind.INVALID, "bad-value", request.getName() + ": " + e.getMessage());
    }
    Change change = put(cluster, known, value, request.getExpectedVersion());
    if (!value.equals(change.previousValue())) {
      ignored.changed(known.name());
    }
    confirm(known, value);
    return SetConfigResponse.newBuilder()
        .setValue(value)
        .setPreviousValue(change.previousValue())
        .setVersion(change.version())
        .build();
  }

  ResetConfigResponse reset(ClusterContext cluster, ResetConfigRequest request) {
    ClusterSetting<?> known = clusterSetting(request.getName());
    Change change = put(cluster, known, known.initialValue(), request.getExpectedVersion());
    String value = known.defaultValue(cluster.state().get().getFeatureLevel());
    confirm(known, value);
    return ResetConfigResponse.newBuilder()
        .setPreviousValue(change.previousValue())
        .setDefaultValue(value)
        .setVersion(change.version())
        .build();
  }

  private void confirm(ClusterSetting<?> setting, String value) {
    Map<String, String> change = Map.of(setting.name(), value);
    if (Restrictions.areAmong(change) && confirmation.apply(change) instanceof Reply.Error error) {
      throw new AdminException(
          Kind.UNKNOWN_OUTCOME, "setting-unconfirmed", error.text().split(" ", 2)[1]);
    }
  }

  /**
   * Returns the cluster setting with this name, or throws an error that explains if it is a node
   * setting.
   */
  private ClusterSetting<?> clusterSetting(String typed) {
    String name = typed.strip().toLowerCase(Locale.ROOT).replace('_', '-');
    if (node.nodeSettings().stream().anyMatch(s -> s.getName().equals(name))) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "node-setting",
          name + " is a node setting: change it in each node's config file and restart the node");
    }
    return BY_NAME.stream()
        .filter(s -> s.name().equals(name) || s.aliases().contains(name))
        .findFirst()
        .orElseThrow(() ->
            new AdminException(
                Kind.NOT_FOUND,
                "unknown-setting",
                "cluster setting \""
                    + typed
                    + "\" not found. `flotilla config get` lists the settings;"
                    + " per-node parameters such as loglevel are changed with CONFIG SET"));
  }

  private static String description(ClusterSetting<?> setting) {
    String effect =
        ConfigParameters.isIgnored(setting.name())
            ? "accepted, but has no effect."
            : "the same on all nodes.";
    return Objects.requireNonNullElse(
        setting.description(), "Redis's " + setting.name() + "; " + effect);
  }

  private record Change(String previousValue, long version) {}

  /**
   * Stores a value, or removes it if it is null. The change is a compare-and-set, so that the
   * previous value is exact; it is retried unless the caller expects a particular version.
   */
  private static Change put(
      ClusterContext cluster,
      ClusterSetting<?> setting,
      @Nullable String value,
      long expectedVersion) {
    PutSetting.Builder put = PutSetting.newBuilder().setName(setting.name());
    if (value != null) {
      put.setValue(value);
    }
    RetryBudget budget = new RetryBudget(TIMEOUT);
    while (true) {
      awaitApplied(cluster, cluster.change(MetadataGroup.BARRIER), budget);
      MetadataState seen = cluster.state().get();
      put.setIfSettingsVersion(expectedVersion != 0 ? expectedVersion : seen.getSettingsVersion());
      try {
        ApplyResult result = cluster.change(MetadataEntry.newBuilder().setPutSetting(put).build());
        awaitApplied(cluster, result, budget);
        return new Change(setting.textIn(seen), result.version());
      } catch (AdminException e) {
        if (e.kind() != Kind.ABORTED || expectedVersion != 0 || budget.remaining().isZero()) {
          throw e;
        }
      } catch (CompletionException e) {
        if (!(e.getCause() instanceof AmbiguousConflictException)
            || expectedVersion != 0
            || !isUnchanged(cluster, setting, seen, budget)) {
          throw e;
        }
      }
    }
  }

  /** Whether the setting still has the value seen; false if that cannot be established in time. */
  private static boolean isUnchanged(
      ClusterContext cluster, ClusterSetting<?> setting, MetadataState seen, RetryBudget budget) {
    try {
      awaitApplied(cluster, cluster.change(MetadataGroup.BARRIER), budget);
    } catch (CompletionException e) {
      return false; // The barrier's error could claim that nothing was done.
    }
    return !budget.remaining().isZero()
        && setting.textIn(cluster.state().get()).equals(setting.textIn(seen));
  }

  /** Gives this node time to apply the result, so that its next read includes it. */
  private static void awaitApplied(ClusterContext cluster, ApplyResult result, RetryBudget budget) {
    boolean unused =
        budget.retryUntil(() -> cluster.state().get().getVersion() >= result.version());
  }
}
