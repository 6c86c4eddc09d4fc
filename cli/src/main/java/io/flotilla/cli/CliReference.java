package io.flotilla.cli;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.MessageJson;
import io.flotilla.proto.admin.BackupReport;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.DrainResponse;
import io.flotilla.proto.admin.FinalizeUpgradeResponse;
import io.flotilla.proto.admin.GetConfigResponse;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.ImportReport;
import io.flotilla.proto.admin.InitResponse;
import io.flotilla.proto.admin.ListNodesResponse;
import io.flotilla.proto.admin.ListOperationsResponse;
import io.flotilla.proto.admin.ListShardsResponse;
import io.flotilla.proto.admin.ListSlotsResponse;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.ReplaceNodeProgress;
import io.flotilla.proto.admin.ResetConfigResponse;
import io.flotilla.proto.admin.SetConfigResponse;
import io.flotilla.proto.admin.StopResponse;
import io.flotilla.proto.admin.TakeSnapshotResponse;
import io.flotilla.proto.admin.TransferLeaderResponse;
import io.flotilla.proto.admin.UpgradeStatus;
import io.flotilla.proto.admin.VerifyResponse;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import picocli.CommandLine;

/**
 * Generates the CLI reference page from the commands and protobuf messages. A test checks that
 * docs/reference/cli.md matches it.
 */
final class CliReference {
  private static final int WIDTH = 100;

  private CliReference() {}

  private static Map<String, Descriptor> responseTypes() {
    Map<String, Descriptor> responseTypes = new LinkedHashMap<>();
    responseTypes.put("status", ClusterStatus.getDescriptor());
    responseTypes.put("nodes", ListNodesResponse.getDescriptor());
    responseTypes.put("shards", ListShardsResponse.getDescriptor());
    responseTypes.put("slots", ListSlotsResponse.getDescriptor());
    responseTypes.put("verify", VerifyResponse.getDescriptor());
    responseTypes.put("transfer-leader", TransferLeaderResponse.getDescriptor());
    responseTypes.put("snapshot", TakeSnapshotResponse.getDescriptor());
    responseTypes.put("backup", BackupReport.getDescriptor());
    responseTypes.put("restore", ImportReport.getDescriptor());
    responseTypes.put("import", ImportReport.getDescriptor());
    responseTypes.put("config get", GetConfigResponse.getDescriptor());
    responseTypes.put("config set", SetConfigResponse.getDescriptor());
    responseTypes.put("config reset", ResetConfigResponse.getDescriptor());
    responseTypes.put("node show", Identity.getDescriptor());
    responseTypes.put("node replace", ReplaceNodeProgress.getDescriptor());
    responseTypes.put("node drain", DrainResponse.getDescriptor());
    responseTypes.put("node undrain", DrainResponse.getDescriptor());
    responseTypes.put("node stop", StopResponse.getDescriptor());
    responseTypes.put("upgrade status", UpgradeStatus.getDescriptor());
    responseTypes.put("upgrade finalize", FinalizeUpgradeResponse.getDescriptor());
    List.of(
            "slots move",
            "node add",
            "node remove",
            "shard add",
            "shard split",
            "shard remove",
            "shard merge",
            "rebalance")
        .forEach(command -> responseTypes.put(command, OperationStatus.getDescriptor()));
    responseTypes.put("operations", ListOperationsResponse.getDescriptor());
    responseTypes.put("operations cancel", OperationStatus.getDescriptor());
    responseTypes.put("init", InitResponse.getDescriptor());
    return responseTypes;
  }

  /** Returns the page as Markdown. */
  static String markdown(CommandLine root) {
    StringBuilder page = new StringBuilder();
    page.append("# CLI reference\n\n");
    page.append("Generated from the code in `io.flotilla.cli`. A test keeps it up to date.\n\n");
    page.append("## Exit codes\n\n| code | meaning |\n|---|---|\n");
    for (ExitCode code : ExitCode.values()) {
      page.append("| ").append(code.number()).append(" | ").append(code.meaning()).append(" |\n");
    }
    page.append("\n## Commands\n");
    commands(page, root);
    page.append("\n## JSON\n\n");
    page.append(
        "With `--output json`, a command prints one JSON document: the admin API's response,");
    page.append(" with the field names that `admin.proto` defines and documents.\n");
    page.append("Every field is always present. Released field names never change meaning.");
    page.append(" `node replace` prints one document per line, one for each state it reaches.\n");
    page.append(
        "`up` and `down` act on the local host and have their own documents, listed below.\n");
    page.append(
        "A failure prints an object to standard error with `error` (a stable code),"
            + " `message` and");
    page.append(" `exit_code`.\n\n| command | document |\n|---|---|\n");
    Map<String, Descriptor> responseTypes = responseTypes();
    responseTypes.forEach((command, message) ->
        page.append("| `").append(command).append("` | ").append(message.getName()).append(" |\n"));
    page.append("| `up` | `directory`, `shards`, `replicas`, `took_millis`, `nodes`: a list of");
    page.append(" `name`, `pid`, `running`, `started`, `client`, `admin`, `http`, `log` |\n");
    page.append("| `down` | `directory`, `nodes`: a list of `name`, `pid`, `state`");
    page.append(" (stopped, not-running, killed or running) |\n");
    messages(page, responseTypes);
    return page.toString();
  }

  private static void commands(StringBuilder page, CommandLine line) {
    page.append("\n### ").append(line.getCommandSpec().qualifiedName()).append("\n\n```\n");
    line.setUsageHelpWidth(WIDTH);
    page.append(
        line.getUsageMessage(CommandLine.Help.Ansi.OFF)
            .lines()
            .map(String::stripTrailing)
            .collect(Collectors.joining("\n")));
    page.append("\n```\n");
    Set<CommandLine> subs = new LinkedHashSet<>(line.getSubcommands().values());
    subs.forEach(sub -> commands(page, sub));
  }

  private static void messages(StringBuilder page, Map<String, Descriptor> responseTypes) {
    Set<Descriptor> seen = new LinkedHashSet<>(responseTypes.values());
    Deque<Descriptor> pending = new ArrayDeque<>(seen);
    while (!pending.isEmpty()) {
      Descriptor message = pending.removeFirst();
      page.append("\n### ").append(message.getName()).append("\n\n| field | value |\n|---|---|\n");
      for (FieldDescriptor field : message.getFields()) {
        page.append("| `")
            .append(field.getName())
            .append("` | ")
            .append(field.isRepeated() ? "list of " : "")
            .append(type(field))
            .append(" |\n");
        if (field.getJavaType() == FieldDescriptor.JavaType.MESSAGE
            && seen.add(field.getMessageType())) {
          pending.addLast(field.getMessageType());
        }
      }
    }
  }

  private static String type(FieldDescriptor field) {
    return switch (field.getJavaType()) {
      case MESSAGE -> field.getMessageType().getName() + (field.isRepeated() ? "" : " or null");
      case ENUM ->
          field.getEnumType().getValues().stream()
              .map(CliReference::enumName)
              .collect(Collectors.joining(" "));
      case BOOLEAN -> "true or false";
      case INT, LONG, FLOAT, DOUBLE -> "number";
      case STRING, BYTE_STRING -> "text";
    };
  }

  private static String enumName(EnumValueDescriptor value) {
    return "`" + MessageJson.enumName(value) + "`";
  }
}
