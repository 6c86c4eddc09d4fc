package io.flotilla.cli;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import io.flotilla.proto.admin.BackupReport;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.DrainResponse;
import io.flotilla.proto.admin.FinalizeUpgradeResponse;
import io.flotilla.proto.admin.GetConfigResponse;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.ImportReport;
import io.flotilla.proto.admin.ImportUsersResponse;
import io.flotilla.proto.admin.InitResponse;
import io.flotilla.proto.admin.ListNodesResponse;
import io.flotilla.proto.admin.ListOperationsResponse;
import io.flotilla.proto.admin.ListShardsResponse;
import io.flotilla.proto.admin.ListSlotsResponse;
import io.flotilla.proto.admin.MigrationStatus;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.ReplaceNodeProgress;
import io.flotilla.proto.admin.ResetConfigResponse;
import io.flotilla.proto.admin.SetConfigResponse;
import io.flotilla.proto.admin.StopResponse;
import io.flotilla.proto.admin.TakeSnapshotResponse;
import io.flotilla.proto.admin.TransferLeaderResponse;
import io.flotilla.proto.admin.UpgradeStatus;
import io.flotilla.proto.admin.VerifyResponse;
import io.flotilla.proto.archiving.ArchiveStatus;
import io.flotilla.proto.clocks.ResetClocksResponse;
import io.flotilla.proto.follow.FollowReport;
import io.flotilla.proto.follow.LeaveReport;
import io.flotilla.proto.json.JsonMapping;
import io.flotilla.proto.recovery.ArchiveExport;
import io.flotilla.proto.recovery.ArchiveListing;
import io.flotilla.proto.recovery.ArchiveVerification;
import io.flotilla.proto.transactions.DiscardTransactionResponse;
import io.flotilla.proto.transactions.TransactionReport;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Generates the part of the CLI reference page that describes the JSON output. */
final class JsonReference {
  private record Document(Descriptor message, List<String> commands) {}

  private static final List<Document> DOCUMENTS =
      List.of(
          document(ClusterStatus.getDescriptor(), "status"),
          document(ListNodesResponse.getDescriptor(), "nodes"),
          document(ListShardsResponse.getDescriptor(), "shards"),
          document(ListSlotsResponse.getDescriptor(), "slots"),
          document(ListOperationsResponse.getDescriptor(), "operations"),
          document(
              OperationStatus.getDescriptor(),
              "operations cancel",
              "slots move",
              "node add",
              "node remove",
              "shard add",
              "shard split",
              "shard remove",
              "shard merge",
              "rebalance"),
          document(TransactionReport.getDescriptor(), "transactions"),
          document(DiscardTransactionResponse.getDescriptor(), "transactions discard"),
          document(ResetClocksResponse.getDescriptor(), "reset-clocks"),
          document(VerifyResponse.getDescriptor(), "verify"),
          document(TransferLeaderResponse.getDescriptor(), "transfer-leader"),
          document(TakeSnapshotResponse.getDescriptor(), "snapshot"),
          document(BackupReport.getDescriptor(), "backup"),
          document(ImportReport.getDescriptor(), "restore", "import"),
          document(
              ArchiveStatus.getDescriptor(),
              "archive start",
              "archive stop",
              "archive status",
              "archive sync"),
          document(ArchiveListing.getDescriptor(), "archive list"),
          document(ArchiveVerification.getDescriptor(), "archive verify"),
          document(ArchiveExport.getDescriptor(), "archive export"),
          document(FollowReport.getDescriptor(), "follow"),
          document(LeaveReport.getDescriptor(), "leave"),
          document(MigrationStatus.getDescriptor(), "migration take-over", "migration abandon"),
          document(GetConfigResponse.getDescriptor(), "config get"),
          document(SetConfigResponse.getDescriptor(), "config set"),
          document(ResetConfigResponse.getDescriptor(), "config reset"),
          document(Identity.getDescriptor(), "node show"),
          document(ReplaceNodeProgress.getDescriptor(), "node replace"),
          document(DrainResponse.getDescriptor(), "node drain", "node undrain"),
          document(StopResponse.getDescriptor(), "node stop"),
          document(UpgradeStatus.getDescriptor(), "upgrade status", "upgrade hold"),
          document(FinalizeUpgradeResponse.getDescriptor(), "upgrade finalize"),
          document(ImportUsersResponse.getDescriptor(), "acl import"),
          document(InitResponse.getDescriptor(), "init"));

  private static final String INTRODUCTION =
      """

      ## JSON

      With `--output json`, a command prints one JSON document; `node replace` prints one per line, for each state that it reaches. Most are
      responses of the admin API, whose [`.proto` files](../../proto/src/main/protobuf/flotilla) explain the fields. Every field is always
      present, and a nested object can be null. Every enumeration can also be `unspecified`. Released field names never change meaning.
      A failure prints an object to standard error with `error` (a stable code), `message` and `exit_code`.

      | Command | Fields |
      |---|---|
      | `up` | `directory`, `shards`, `replicas`, `took_millis`, `console_url`, `console_link`, `plain_url`, `sentinel_url`, and `nodes`: a list of `name`, `pid`, `running`, `started`, `client`, `admin`, `http`, `plain`, `sentinel`, `log` |
      | `down` | `directory`, and `nodes`: a list of `name`, `pid`, `state` (`stopped`, `not-running`, `killed`, `running`) |
      | `check` | `cluster_id`, `exit_code`, and `checks`: a list of `name`, `result` (`pass`, `warning`, `unknown`, `failure`, `skipped`), `manual`, and `findings`: a list of `result`, `nodes`, `detail`, `remedy` |
      | `prepare` | `nodes`: a list of `name`, `zone`, `admin`, `directory` |
      | `console` | `link` |
      | `restart` | `restarted`: a list of node names |
      | `node join`, `node trim` | `members`: a list of node names |
      | `cert create-ca`, `cert create-node`, `cert create-client`, `cert list` | `certificates`: a list of `file`, `use`, `state`, `not_before`, `not_after`, `subject`, `issuer`, `serial`, `key_algorithm`, `hosts` |
      | `debug-bundle` | `file`, `created`, and `nodes`: a list of `name`, `endpoint`, `responded`, `version`, `directory`, `problems` |
      """;

  private JsonReference() {}

  private static Document document(Descriptor message, String... commands) {
    return new Document(message, List.of(commands));
  }

  static String markdown() {
    Set<Descriptor> nested = nestedMessages();
    StringBuilder page = new StringBuilder(INTRODUCTION);
    for (Document document : DOCUMENTS) {
      Descriptor message = document.message();
      page.append("| `" + String.join("`, `", document.commands()) + "` | ");
      page.append(nested.contains(message) ? "Those of " + message.getName() : fields(message));
      page.append(" |\n");
    }
    page.append("\n| Nested object | Fields |\n|---|---|\n");
    nested.stream()
        .sorted(Comparator.comparing(Descriptor::getName).thenComparing(Descriptor::getFullName))
        .forEach(
            message -> page.append("| " + message.getName() + " | " + fields(message) + " |\n"));
    return page.toString();
  }

  private static Set<Descriptor> nestedMessages() {
    Set<Descriptor> nested = new HashSet<>();
    Deque<Descriptor> pending =
        new ArrayDeque<>(DOCUMENTS.stream().map(Document::message).toList());
    while (!pending.isEmpty()) {
      for (FieldDescriptor field : pending.removeFirst().getFields()) {
        if (field.getJavaType() == FieldDescriptor.JavaType.MESSAGE
            && nested.add(field.getMessageType())) {
          pending.addLast(field.getMessageType());
        }
      }
    }
    return nested;
  }

  /** Lists the fields, those of one type together. */
  private static String fields(Descriptor message) {
    return message.getFields().stream()
        .collect(
            Collectors.groupingBy(
                field -> (field.isRepeated() ? "list of " : "") + type(field),
                LinkedHashMap::new,
                Collectors.mapping(field -> "`" + field.getName() + "`", Collectors.joining(", "))))
        .entrySet()
        .stream()
        .map(names -> names.getValue() + " (" + names.getKey() + ")")
        .collect(Collectors.joining("; "));
  }

  private static String type(FieldDescriptor field) {
    return switch (field.getJavaType()) {
      case MESSAGE -> field.getMessageType().getName();
      case ENUM ->
          field.getEnumType().getValues().stream()
              .map(JsonMapping::enumName)
              .filter(name -> !name.equals("unspecified"))
              .collect(Collectors.joining("`, `", "`", "`"));
      case BOOLEAN -> "boolean";
      case INT, LONG, FLOAT, DOUBLE -> "number";
      case STRING -> "text";
      case BYTE_STRING -> "hexadecimal text";
    };
  }
}
