package io.flotilla.node.admin;

import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import io.flotilla.node.audit.AuditRecord;
import io.flotilla.node.tls.Caller.Role;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.ResetConfigRequest;
import io.flotilla.proto.admin.SetConfigRequest;
import io.flotilla.proto.archiving.ArchivingGrpc;
import io.flotilla.proto.clocks.ShardClocksGrpc;
import io.flotilla.proto.follow.FollowGrpc;
import io.flotilla.proto.follow.ScanKeysRequest;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.migration.MigrationState;
import io.flotilla.proto.nodes.NodeLinkGrpc;
import io.flotilla.proto.transactions.TransactionsGrpc;
import io.grpc.MethodDescriptor;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The role that each method of the admin port needs, and its audit record. A method that is not
 * listed here needs an operator, and is audited.
 */
final class AdminMethods {
  private static final Set<String> FOR_VIEWERS =
      names(
          AdminGrpc.getIdentifyMethod(),
          AdminGrpc.getStatusMethod(),
          AdminGrpc.getListNodesMethod(),
          AdminGrpc.getListShardsMethod(),
          AdminGrpc.getListSlotsMethod(),
          AdminGrpc.getListOperationsMethod(),
          AdminGrpc.getGetConfigMethod(),
          AdminGrpc.getGetUpgradeMethod(),
          ArchivingGrpc.getStatusMethod());

  /** Besides those of NodeLink. */
  private static final Set<String> FOR_NODES =
      names(
          ArchivingGrpc.getProbeMethod(),
          ArchivingGrpc.getProgressMethod(),
          ArchivingGrpc.getUploadLogMethod(),
          ArchivingGrpc.getUploadSnapshotMethod(),
          ShardClocksGrpc.getResetLocalMethod(),
          TransactionsGrpc.getListLocalMethod());

  /** Reports, and the steps of a migration, whose start and end are audited. */
  private static final Set<String> UNAUDITED =
      names(
          AdminGrpc.getAwaitRedisReplicaMethod(),
          TransactionsGrpc.getListMethod(),
          FollowGrpc.getDescribeTargetMethod(),
          FollowGrpc.getGetMigrationMethod(),
          FollowGrpc.getCountKeysMethod(),
          FollowGrpc.getSetFenceMethod(),
          FollowGrpc.getSyncKeysMethod(),
          FollowGrpc.getCompareKeysMethod(),
          FollowGrpc.getSyncIndexesMethod());

  /** Their requests name only nodes, shards, slots and operations. */
  private static final Set<String> OF_TOPOLOGY =
      names(
          AdminGrpc.getDrainMethod(),
          AdminGrpc.getTransferLeaderMethod(),
          AdminGrpc.getReplaceNodeMethod(),
          AdminGrpc.getMoveSlotsMethod(),
          AdminGrpc.getReshapeMethod(),
          AdminGrpc.getCancelOperationMethod());

  private AdminMethods() {}

  private static Set<String> names(MethodDescriptor<?, ?>... methods) {
    return Stream.of(methods)
        .map(MethodDescriptor::getFullMethodName)
        .collect(Collectors.toUnmodifiableSet());
  }

  static Role roleFor(MethodDescriptor<?, ?> method) {
    if (NodeLinkGrpc.SERVICE_NAME.equals(method.getServiceName())
        || FOR_NODES.contains(method.getFullMethodName())) {
      return Role.NODE;
    }
    return FOR_VIEWERS.contains(method.getFullMethodName()) ? Role.VIEWER : Role.OPERATOR;
  }

  static boolean isAudited(MethodDescriptor<?, ?> method) {
    return roleFor(method) == Role.OPERATOR && !UNAUDITED.contains(method.getFullMethodName());
  }

  /** For example, {@code Admin/Backup}. */
  static String action(MethodDescriptor<?, ?> method) {
    String name = method.getFullMethodName();
    return name.substring(name.lastIndexOf('.') + 1);
  }

  /** The names in a request, without values; null if it only continues a follower's work. */
  static @Nullable String target(MethodDescriptor<?, ?> method, Object request) {
    return switch (request) {
      case SetConfigRequest set -> AuditRecord.nameIn(set.getName());
      case ResetConfigRequest reset -> AuditRecord.nameIn(reset.getName());
      case ScanKeysRequest page -> page.getCursor().isEmpty() ? "" : null;
      case LiveMigration migration ->
          MigrationState.of(migration) == MigrationState.COPYING
                  && migration.getCopiedUntilMillis() > 0
              ? null
              : migration.getId() + " " + MigrationState.of(migration).label();
      case Message message when OF_TOPOLOGY.contains(method.getFullMethodName()) ->
          TextFormat.printer().emittingSingleLine(true).printToString(message).strip();
      default -> "";
    };
  }
}
