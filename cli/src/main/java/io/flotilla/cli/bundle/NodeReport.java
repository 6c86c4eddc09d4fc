package io.flotilla.cli.bundle;

import com.google.protobuf.Message;
import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.output.MessageJson;
import io.flotilla.proto.admin.AdminGrpc.AdminBlockingStub;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.Diagnostics;
import io.flotilla.proto.admin.GetConfigRequest;
import io.flotilla.proto.admin.GetConfigResponse;
import io.flotilla.proto.admin.GetDiagnosticsRequest;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.ListOperationsRequest;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.Setting;
import io.flotilla.proto.admin.StatusRequest;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.regex.Pattern;

/** What one node contributes to a bundle. A part that fails is recorded as a problem. */
final class NodeReport {
  /** Names of settings that hold a secret. A setting that ends in "-file" holds only its path. */
  private static final Pattern SECRET_SETTING =
      Pattern.compile("(?i)(?!.*-file$).*(password|pass$|masterauth|secret|token).*");

  private static final ListOperationsRequest WITHOUT_QUORUM =
      ListOperationsRequest.newBuilder().setLocalOnly(true).build();

  final HostPort endpoint;
  final Identity identity;

  /** Contents by file name. */
  final Map<String, String> files = new LinkedHashMap<>();

  final List<String> problems = new ArrayList<>();

  /** The admin endpoints that this node knows, with their nodes' names or empty strings. */
  final Map<HostPort, String> peers = new LinkedHashMap<>();

  /** Queries the node. */
  NodeReport(AdminSession session, Identity identity) {
    this.endpoint = session.endpoint();
    this.identity = identity;
    addJson("identity.json", identity);
    query(
        session,
        "metrics, threads and log",
        admin -> admin.getDiagnostics(GetDiagnosticsRequest.getDefaultInstance()),
        this::addDiagnostics);
    query(
        session,
        "settings",
        admin -> admin.getConfig(GetConfigRequest.getDefaultInstance()),
        settings -> addJson("settings.json", withoutSecrets(settings)));
    // Each node is asked for the whole cluster's status, because views differ during a partition.
    query(
        session,
        "status",
        admin -> admin.status(StatusRequest.getDefaultInstance()),
        this::addStatus);
    if (files.containsKey("status.json")) {
      query(
          session,
          "operations",
          admin -> admin.listOperations(WITHOUT_QUORUM),
          operations -> addJson("operations.json", operations));
    }
  }

  private <T> void query(
      AdminSession session, String part, Function<AdminBlockingStub, T> call, Consumer<T> add) {
    try {
      add.accept(session.query(call));
    } catch (CliException e) {
      problems.add(
          "No "
              + part
              + ": "
              + (e.reason().equals("unimplemented")
                  ? "the node runs an older version."
                  : e.userMessage()));
    }
  }

  private void addDiagnostics(Diagnostics diagnostics) {
    String notReady = diagnostics.getNotReadyReason();
    files.put("readiness.txt", (notReady.isEmpty() ? "ready" : notReady) + "\n");
    files.put("runtime.txt", diagnostics.getRuntime());
    files.put("metrics.txt", diagnostics.getMetrics());
    files.put("threads.txt", diagnostics.getThreads());
    files.put("log.txt", diagnostics.getLog());
    diagnostics.getAdminsList().forEach(admin -> peers.put(HostPort.of(admin), ""));
  }

  private void addStatus(ClusterStatus status) {
    addJson("status.json", status);
    for (NodeStatus node : status.getNodesList()) {
      peers.put(HostPort.of(node.getAdmin()), node.getName());
    }
  }

  private static GetConfigResponse withoutSecrets(GetConfigResponse response) {
    GetConfigResponse.Builder settings = response.toBuilder();
    for (Setting.Builder setting : settings.getSettingsBuilderList()) {
      if (SECRET_SETTING.matcher(setting.getName()).matches() && !setting.getValue().isEmpty()) {
        setting.setValue("(omitted)").clearDefaultValue();
      }
    }
    return settings.build();
  }

  private void addJson(String name, Message message) {
    files.put(name, MessageJson.of(message).toPrettyString() + "\n");
  }
}
