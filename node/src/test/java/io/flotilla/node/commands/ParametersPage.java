package io.flotilla.node.commands;

import io.flotilla.node.commands.ConfigParameters.Scope;
import io.flotilla.node.config.ConfigKey;
import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.settings.ClusterSetting;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Generates docs/reference/parameters.md. */
final class ParametersPage {
  private static final Map<String, String> NOTES =
      Map.of(
          "databases", "`16` at the plain port.",
          "cluster-enabled", "`no` at the plain port.",
          "port", "The port of the client's connection.",
          "requirepass", "See [Security](../security.md#set-a-password).",
          "client-output-buffer-limit",
              "The `slave` class has no effect: replicas are not clients.",
          "client-query-buffer-limit", "Limits one argument, and the buffered part of a pipeline.",
          "latency-tracking", "`no` only hides the percentiles in INFO.",
          "tcp-keepalive", "Applies to new connections.",
          "proto-max-bulk-len", "Depends on `write.max-command-mebibytes` and the heap size.");

  /** Parameters whose values depend on the node. */
  private static final List<String> WITHOUT_DEFAULT =
      List.of("bind", "dir", "port", "proto-max-bulk-len");

  private final ConfigParameters parameters = ConfigParameters.withoutNode();
  private final SessionContext context;

  ParametersPage(SessionContext context) {
    this.context = context;
  }

  String markdown() {
    return """
    # CONFIG parameters

    Generated from `io.flotilla.node.commands.ConfigParameters`; a test keeps it up to date.

    These are the parameters of CONFIG GET and CONFIG SET, which include all those of Redis 8.8. They have the same meaning as in Redis
    unless noted. The settings in a node's file are listed under [Node configuration](config.md).

    ## Cluster-wide

    A change applies to all nodes and survives restarts. Except for `requirepass`, `flotilla config` can also show, set and reset them.
    [Scaling](../scaling.md#automatic-repair-and-balancing) explains the `flotilla-` parameters.

    %s
    ## Per node

    At the cluster port, a change applies to the node that receives it, until that node restarts. At the
    [plain port](../plain-clients.md#administration) it applies to all nodes. CONFIG REWRITE fails and names the changed parameters.

    %s
    ## Read-only

    CONFIG SET accepts only the current value.

    %s
    ## Accepted without effect

    CONFIG SET stores these so that existing tools keep working. The node logs a warning the first time each one is changed.

    %s\
    """
        .formatted(
            table(Scope.CLUSTER), table(Scope.NODE), table(Scope.READ_ONLY), table(Scope.IGNORED));
  }

  private String table(Scope scope) {
    StringBuilder table = new StringBuilder("| Parameter | Default | Notes |\n|---|---|---|\n");
    for (String name : parameters.names()) {
      if (parameters.scope(name) == scope) {
        table.append("| `%s` | %s | %s |\n".formatted(name, defaultOf(name), notes(name)));
      }
    }
    return table.toString();
  }

  private String defaultOf(String name) {
    if (WITHOUT_DEFAULT.contains(name) || ConfiguredParameters.SETTINGS.containsKey(name)) {
      return "";
    }
    ClusterSetting<?> setting = ClusterSettings.find(name);
    String value =
        setting == null
            ? parameters.value(context, name)
            : setting.defaultValue(FeatureLevel.NEWEST);
    return value.isEmpty() ? "empty" : "`" + value + "`";
  }

  private String notes(String name) {
    String shared =
        Objects.requireNonNullElse(parameters.sharedName(name), parameters.mainName(name));
    ClusterSetting<?> declared = ClusterSettings.find(name);
    RedisParameters.ReadOnly readOnly = RedisParameters.READ_ONLY.get(name);
    String reason = readOnly == null ? IgnoredParameters.reason(name) : readOnly.reason();
    ConfigKey<?> setting = ParameterAdvice.nodeSetting(name);
    return ((shared.equals(name) ? "" : "Alias of `" + shared + "`. ")
            + (reason == null ? "" : reason.replaceAll("[a-z]+[-.][-a-z.*]*[a-z*]", "`$0`") + ".")
            + (declared == null ? "" : Objects.requireNonNullElse(declared.description(), ""))
            + NOTES.getOrDefault(name, "")
            + (setting == null ? "" : " Node setting: `" + setting + "`."))
        .strip();
  }
}
