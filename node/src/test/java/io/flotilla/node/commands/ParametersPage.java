package io.flotilla.node.commands;

import io.flotilla.node.commands.ConfigParameters.Scope;
import io.flotilla.node.config.ConfigKey;
import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.settings.ClusterSetting;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Generates docs/reference/parameters.md. */
final class ParametersPage {
  private static final Map<String, String> NOTES =
      Map.ofEntries(
          Map.entry("appendonly", "Durability cannot be turned off."),
          Map.entry("appendfsync", "Durability cannot be turned off."),
          Map.entry("databases", "`16` at the plain port."),
          Map.entry("cluster-enabled", "`no` at the plain port."),
          Map.entry("port", "The port of the client's connection."),
          Map.entry("requirepass", "See [Security](../security.md#set-a-password)."),
          Map.entry(
              "client-output-buffer-limit",
              "The `slave` class has no effect: replicas are not clients."),
          Map.entry(
              "client-query-buffer-limit",
              "Limits one argument, and the buffered part of a pipeline."),
          Map.entry("latency-tracking", "`no` only hides the percentiles in INFO."),
          Map.entry("tcp-keepalive", "Applies to new connections."),
          Map.entry(
              "proto-max-bulk-len", "Depends on `write.max-command-mebibytes` and the heap size."));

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

    These are the parameters of CONFIG GET and CONFIG SET, which include all those of Redis 8.8. They have the same meaning as in Redis
    or Valkey unless noted, and names joined by "or" are aliases. The settings in a node's file are listed under
    [Node configuration](config.md). A test generates this page from `ConfigParameters`.

    ## Cluster-wide

    A change applies to all nodes and survives restarts. Except for `requirepass`, `flotilla config` can also show, set and reset them.
    [Scaling](../scaling.md#automatic-repair-and-balancing) and [Plain clients](../plain-clients.md#growing-past-one-shard) explain the
    `flotilla-` parameters. Like [a change of users](../security.md#users), `protected-mode yes` and `flotilla-replica-reads linearizable`
    return `-UNCONFIRMED` unless every node enforces them.

    %s
    ## Per node

    At the cluster port, a change applies to the node that receives it, until that node restarts. At the
    [plain port](../plain-clients.md#administration) it applies to all nodes. CONFIG REWRITE fails and names the changed parameters.

    %s
    ## Read-only

    CONFIG SET accepts only the current value.

    %s
    ## Accepted without effect

    CONFIG SET stores these so that existing tools keep working. Each either tunes a mechanism that Flotilla lacks, or asks for no more than
    Flotilla always guarantees. The node logs a warning the first time each one is changed.

    %s\
    """
        .formatted(
            table(Scope.CLUSTER), table(Scope.NODE), table(Scope.READ_ONLY), table(Scope.IGNORED));
  }

  /** Parameters share a row if they have the same note, or no note and the same first word. */
  private String table(Scope scope) {
    Map<String, List<String>> rows = new LinkedHashMap<>();
    for (String name : parameters.names()) {
      if (parameters.scope(name) == scope && mainName(name).equals(name)) {
        String group = notes(name).isEmpty() ? name.split("-", 2)[0] : notes(name);
        rows.computeIfAbsent(group, any -> new ArrayList<>()).add(name);
      }
    }
    StringBuilder table = new StringBuilder("| Parameter (default) | Notes |\n|---|---|\n");
    for (List<String> row : rows.values()) {
      List<String> cells = row.stream().map(name -> namesOf(name) + defaultOf(name)).toList();
      String note = notes(row.getFirst());
      table.append(
          "| " + String.join(", ", cells) + (note.isEmpty() ? " | |\n" : " | " + note + " |\n"));
    }
    return table.toString();
  }

  private String mainName(String name) {
    return Objects.requireNonNullElse(parameters.sharedName(name), parameters.mainName(name));
  }

  /** Returns the name with its aliases. */
  private String namesOf(String name) {
    StringBuilder names = new StringBuilder("`" + name + "`");
    for (String alias : parameters.names()) {
      if (!alias.equals(name) && mainName(alias).equals(name)) {
        names.append(" or `").append(alias).append('`');
      }
    }
    return names.toString();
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
    return value.isEmpty() ? " (empty)" : " (`" + value + "`)";
  }

  private String notes(String name) {
    ClusterSetting<?> declared = ClusterSettings.find(name);
    RedisParameters.ReadOnly readOnly = RedisParameters.READ_ONLY.get(name);
    String reason = readOnly == null ? IgnoredParameters.reason(name) : readOnly.reason();
    ConfigKey<?> setting = ParameterAdvice.nodeSetting(name);
    return ((reason == null ? "" : reason.replaceAll("[a-z]+[-.][-a-z.*]*[a-z*]", "`$0`") + ".")
            + (declared == null ? "" : Objects.requireNonNullElse(declared.description(), ""))
            + NOTES.getOrDefault(name, "")
            + (setting == null ? "" : " Node setting: `" + setting + "`."))
        .replace("It tunes", "Each tunes")
        .strip();
  }
}
