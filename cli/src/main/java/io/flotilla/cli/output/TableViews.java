package io.flotilla.cli.output;

import io.flotilla.cli.client.DurationText;
import io.flotilla.cli.client.Terminal;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.CrossShardLoad;
import io.flotilla.proto.admin.GetConfigResponse;
import io.flotilla.proto.admin.GroupStatus;
import io.flotilla.proto.admin.ListSlotsResponse;
import io.flotilla.proto.admin.NameCount;
import io.flotilla.proto.admin.NodeProgram;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.PoolUse;
import io.flotilla.proto.admin.RedisReplica;
import io.flotilla.proto.admin.ReplicaDigest;
import io.flotilla.proto.admin.ReplicaRole;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.admin.SearchIndexStatus;
import io.flotilla.proto.admin.Setting;
import io.flotilla.proto.admin.SettingScope;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.admin.ShardVerification;
import io.flotilla.proto.admin.SlotOwner;
import io.flotilla.proto.admin.SnapshotResult;
import io.flotilla.proto.admin.TakeSnapshotResponse;
import io.flotilla.proto.admin.VerifyResponse;
import io.flotilla.proto.json.JsonMapping;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.function.UnaryOperator;

/**
 * Renders admin API responses as text for a terminal. Has no side effects.
 *
 * <p>The {@code id} function abbreviates IDs unless the user asked for full ones.
 */
public final class TableViews {
  /** Sorts n2 before n10: by length, then alphabetically. */
  private static final Comparator<NodeStatus> BY_NAME =
      Comparator.comparingInt((NodeStatus n) -> n.getName().length())
          .thenComparing(NodeStatus::getName);

  private final Terminal terminal;
  private final UnaryOperator<String> id;

  /** The state cell for a node that has not responded. */
  private final Table.Cell noResponseCell;

  public TableViews(Terminal terminal, UnaryOperator<String> id) {
    this(terminal, id, new Table.Cell("unreachable", CellStyle.BAD));
  }

  private TableViews(Terminal terminal, UnaryOperator<String> id, Table.Cell noResponseCell) {
    this.terminal = terminal;
    this.id = id;
    this.noResponseCell = noResponseCell;
  }

  /**
   * If {@code local}, returns views for a response that one node gave without querying the others.
   */
  public TableViews local(boolean local) {
    return local
        ? new TableViews(terminal, id, new Table.Cell("not asked", CellStyle.PLAIN))
        : this;
  }

  public String status(ClusterStatus status) {
    StringBuilder text = new StringBuilder();
    Table.Cell health = CellFormat.health(status.getHealth());
    text.append("Cluster ")
        .append(id.apply(status.getClusterId()))
        .append(": ")
        .append(health.style().paint(health.text(), terminal.colors()))
        .append('\n');
    text.append(
        String.format(
            Locale.ROOT,
            "Slots: %d assigned, %d served. Epoch %d, feature level %d. Metadata leader: %s.%n",
            status.getSlotsAssigned(),
            status.getSlotsServed(),
            status.getEpoch(),
            status.getFeatureLevel(),
            status.getMetadata().getLeaderName().isEmpty()
                ? "none"
                : TerminalText.line(status.getMetadata().getLeaderName())));
    if (!status.getLeaderZone().isEmpty()) {
      text.append("Leader zone: ").append(TerminalText.line(status.getLeaderZone())).append(".\n");
    }
    for (String problem : status.getProblemsList()) {
      text.append(health.style().paint("! ", terminal.colors()))
          .append(TerminalText.line(problem))
          .append('\n');
    }
    for (String warning : status.getWarningsList()) {
      text.append("Warning: ").append(TerminalText.line(warning)).append('\n');
    }
    if (status.hasCrossShard()) {
      text.append(crossShard(status.getCrossShard()));
    }
    if (status.hasMigration()) {
      text.append(MigrationText.of(status.getMigration()));
    }
    text.append('\n').append(nodes(status.getNodesList()));
    text.append('\n').append(shards(status.getShardsList()));
    if (status.getSearchIndexesCount() > 0) {
      text.append('\n').append(indexes(status.getSearchIndexesList()));
    }
    if (status.getNodesList().stream().anyMatch(node -> node.getRedisReplicasCount() > 0)) {
      text.append('\n').append(redisReplicas(status.getNodesList()));
    }
    List<NodeStatus> waiting =
        status.getNodesList().stream()
            .filter(node -> node.getPoolUsesList().stream().anyMatch(use -> use.getWaiters() > 0))
            .sorted(BY_NAME)
            .toList();
    if (!waiting.isEmpty()) {
      text.append('\n').append(pools(waiting));
    }
    return text.toString();
  }

  private static String crossShard(CrossShardLoad load) {
    return String.format(
        Locale.ROOT,
        "Across shards: %.1f%% of commands, mostly in %s%s.%n",
        100.0 * load.getCommands() / load.getAllCommands(),
        names(load.getRequestsList()).toUpperCase(Locale.ROOT),
        load.getKeyPrefixesCount() == 0
            ? ""
            : "; key prefixes " + names(load.getKeyPrefixesList()));
  }

  private static String names(List<NameCount> counts) {
    return TerminalText.line(String.join(", ", counts.stream().map(NameCount::getName).toList()));
  }

  private String pools(List<NodeStatus> nodes) {
    Table table =
        new Table()
            .column("NODE", 0)
            .column("MEMORY FOR", 0)
            .number("RESERVED", 0)
            .number("OF POOL", 1)
            .number("WAITERS", 0);
    for (NodeStatus node : nodes) {
      for (PoolUse use : node.getPoolUsesList()) {
        table.row(
            node.getName(),
            use.getName(),
            CellFormat.bytes(use.getReservedBytes()),
            CellFormat.bytes(node.getPoolCapacityBytes()),
            use.getWaiters());
      }
    }
    return table.render(terminal);
  }

  private String redisReplicas(List<NodeStatus> nodes) {
    Table table =
        new Table()
            .column("REDIS REPLICA", 0)
            .column("NODE", 0)
            .column("STATE", 0)
            .number("LAG", 0)
            .number("BACKLOG", 1)
            .number("LIMIT", 2);
    for (NodeStatus node : nodes.stream().sorted(BY_NAME).toList()) {
      for (RedisReplica replica : node.getRedisReplicasList()) {
        table.row(
            replica.getAddress(),
            node.getName(),
            switch (replica.getState()) {
              case REDIS_REPLICA_STATE_ONLINE -> new Table.Cell("online", CellStyle.GOOD);
              case REDIS_REPLICA_STATE_SYNCING -> new Table.Cell("syncing", CellStyle.PLAIN);
              default -> new Table.Cell("disconnected", CellStyle.BAD);
            },
            replica.getLagMillis() / 1000 + " s",
            CellFormat.bytes(replica.getOffset() - replica.getAcknowledgedOffset()),
            CellFormat.bytes(replica.getBacklogLimitBytes()));
      }
    }
    return table.render(terminal);
  }

  private String indexes(List<SearchIndexStatus> indexes) {
    Table table =
        new Table()
            .column("INDEX", 0)
            .column("STATE", 0)
            .number("DOCUMENTS", 0)
            .number("FAILURES", 1)
            .number("PENDING", 3)
            .number("FILES", 2);
    for (SearchIndexStatus index : indexes) {
      boolean known = !index.getDocumentsUnknown();
      table.row(
          index.getName(),
          indexState(index),
          known ? index.getDocuments() : CellFormat.DASH,
          known ? index.getIndexingFailures() : CellFormat.DASH,
          index.getPendingKeys(),
          CellFormat.bytes(index.getFileBytes()));
    }
    return table.render(terminal);
  }

  private static Table.Cell indexState(SearchIndexStatus index) {
    if (index.getFailedReplicas() > 0) {
      return new Table.Cell("failing", CellStyle.BAD);
    }
    return index.getPercentBuilt() < 100
        ? new Table.Cell(index.getPercentBuilt() + "% built", CellStyle.PLAIN)
        : new Table.Cell("built", CellStyle.GOOD);
  }

  public String nodes(List<NodeStatus> nodes) {
    Table table =
        new Table()
            .column("NODE", 0)
            .column("ID", 6)
            .column("STATE", 0)
            .column("CLIENT", 1)
            .column("ADMIN", 7)
            .column("LEADS", 2)
            .column("REPLICA OF", 8)
            .column("METADATA", 10)
            .number("CLIENTS", 4)
            .number("HEAP", 3)
            .number("DISK FREE", 5)
            .number("UPTIME", 9)
            .column("VERSION", 11);
    boolean zones = nodes.stream().anyMatch(node -> !node.getZone().isEmpty());
    if (zones) {
      table.column("ZONE", 4);
    }
    boolean plainPorts = nodes.stream().anyMatch(NodeStatus::hasPlain);
    if (plainPorts) {
      table.column("PLAIN", 1);
    }
    boolean sentinels = nodes.stream().anyMatch(NodeStatus::hasSentinel);
    if (sentinels) {
      table.column("SENTINEL", 5);
    }
    for (NodeStatus node : nodes.stream().sorted(BY_NAME).toList()) {
      // A node that is still opening its replicas responds without any measurements.
      boolean known = node.getReachable() && node.getHeapMaxBytes() > 0;
      List<Object> cells =
          new ArrayList<>(
              List.of(
                  node.getName(),
                  id.apply(node.getNodeId()),
                  node.getReachable() ? CellFormat.phase(node) : noResponseCell,
                  CellFormat.endpoint(node.hasClient(), node.getClient()),
                  CellFormat.endpoint(node.hasAdmin(), node.getAdmin()),
                  CellFormat.numbers(node.getLeadsList()),
                  CellFormat.numbers(node.getReplicaOfList()),
                  node.getMetadataVoter() ? "voter" : "listener",
                  known ? node.getClientConnections() : CellFormat.DASH,
                  known
                      ? CellFormat.bytes(node.getHeapUsedBytes())
                          + " of "
                          + CellFormat.bytes(node.getHeapMaxBytes())
                      : CellFormat.DASH,
                  known ? CellFormat.bytes(node.getDiskFreeBytes()) : CellFormat.DASH,
                  known ? DurationText.ofSeconds(node.getUptimeSeconds()) : CellFormat.DASH,
                  CellFormat.orDash(node.getVersion())));
      if (zones) {
        cells.add(CellFormat.orDash(node.getZone()));
      }
      if (plainPorts) {
        cells.add(CellFormat.endpoint(node.hasPlain(), node.getPlain()));
      }
      if (sentinels) {
        cells.add(CellFormat.endpoint(node.hasSentinel(), node.getSentinel()));
      }
      table.row(cells.toArray());
    }
    return table.render(terminal);
  }

  public String nodeVersions(List<NodeProgram> nodes) {
    Table table =
        new Table().column("NODE", 0).column("VERSION", 1).number("KNOWS FEATURE LEVEL", 0);
    for (NodeProgram node : nodes) {
      table.row(node.getName(), CellFormat.orDash(node.getVersion()), node.getFeatureLevel());
    }
    return table.render(terminal);
  }

  public String shards(List<ShardStatus> shards) {
    Table table =
        new Table()
            .column("SHARD", 0)
            .column("ID", 8)
            .column("HEALTH", 0)
            .column("LEADER", 1)
            .column("REPLICAS", 2)
            .number("TERM", 5)
            .number("COMMITTED", 6)
            .number("SNAPSHOT", 9)
            .number("SLOTS", 3)
            .column("RANGES", 7)
            .number("KEYS", 4)
            .number("EPOCH", 10)
            .column("GROUP", 11); // as the nodes' logs name it
    for (ShardStatus shard : shards) {
      table.row(
          shard.getNumber(),
          id.apply(shard.getShardId()),
          CellFormat.health(shard.getHealth()),
          CellFormat.leader(shard.getGroup().getLeaderName()),
          replicaNames(shard.getGroup()),
          shard.getGroup().getTerm() > 0 ? shard.getGroup().getTerm() : CellFormat.DASH,
          CellFormat.index(committed(shard.getGroup())),
          CellFormat.index(snapshot(shard.getGroup())),
          shard.getSlotCount(),
          CellFormat.ranges(shard.getSlotsList()),
          shard.getKeysUnknown() ? CellFormat.DASH : shard.getKeys(),
          shard.getEpoch(),
          id.apply(shard.getGroup().getGroupId()));
    }
    return table.render(terminal);
  }

  /** Renders one row per replica, for inspecting a shard in detail. */
  public String replicas(List<ShardStatus> shards) {
    Table table =
        new Table()
            .column("SHARD", 0)
            .column("REPLICA", 0)
            .column("ROLE", 0)
            .column("VOTES", 6)
            .number("TERM", 4)
            .number("COMMITTED", 2)
            .number("APPLIED", 1)
            .number("SNAPSHOT", 3)
            .number("KEYS", 5);
    for (ShardStatus shard : shards) {
      for (ReplicaStatus replica : shard.getGroup().getReplicasList()) {
        boolean known = replica.getReachable();
        table.row(
            shard.getNumber(),
            replica.getNodeName(),
            known ? role(replica.getRole()) : noResponseCell,
            known ? (replica.getVoter() ? "yes" : "no") : CellFormat.DASH,
            known ? replica.getTerm() : CellFormat.DASH,
            known ? CellFormat.index(replica.getCommittedIndex()) : CellFormat.DASH,
            known ? CellFormat.index(replica.getAppliedIndex()) : CellFormat.DASH,
            known ? CellFormat.index(replica.getSnapshotIndex()) : CellFormat.DASH,
            known && !replica.getKeysUnknown() ? replica.getKeys() : CellFormat.DASH);
      }
    }
    return table.render(terminal);
  }

  private static Table.Cell role(ReplicaRole role) {
    return new Table.Cell(
        JsonMapping.enumName(role.getValueDescriptor()),
        role == ReplicaRole.REPLICA_ROLE_LEADER ? CellStyle.STRONG : CellStyle.PLAIN);
  }

  private static String replicaNames(GroupStatus group) {
    return CellFormat.orDash(
        String.join(
            ",",
            group.getReplicasList().stream()
                .map(r -> r.getNodeName() + (r.getReachable() ? "" : "(!)"))
                .toList()));
  }

  private static long committed(GroupStatus group) {
    return group.getReplicasList().stream()
        .filter(ReplicaStatus::getReachable)
        .mapToLong(ReplicaStatus::getCommittedIndex)
        .max()
        .orElse(-1);
  }

  /** Returns the oldest snapshot index among the replicas. Logs are retained from there. */
  private static long snapshot(GroupStatus group) {
    return group.getReplicasList().stream()
        .filter(ReplicaStatus::getReachable)
        .mapToLong(ReplicaStatus::getSnapshotIndex)
        .min()
        .orElse(-1);
  }

  public String slots(ListSlotsResponse slots) {
    Table table =
        new Table()
            .column("SLOTS", 0)
            .number("COUNT", 3)
            .column("SHARD", 0)
            .column("SHARD ID", 4)
            .column("LEADER", 1)
            .number("OWNED SINCE EPOCH", 2)
            .column("MOVING TO", 5);
    for (SlotOwner owner : slots.getOwnersList()) {
      table.row(
          CellFormat.range(owner.getRange()),
          owner.getRange().getLast() - owner.getRange().getFirst() + 1,
          owner.getShardNumber(),
          id.apply(owner.getShardId()),
          CellFormat.leader(owner.getLeaderName()),
          owner.getEpoch(),
          CellFormat.orDash(id.apply(owner.getMovingToShardId())));
    }
    String unassigned =
        slots.getUnassigned() == 0
            ? ""
            : CellStyle.BAD.paint(slots.getUnassigned() + " slots have no owner", terminal.colors())
                + "\n";
    return table.render(terminal) + unassigned;
  }

  public String snapshots(TakeSnapshotResponse response) {
    Table table =
        new Table()
            .column("SHARD", 0)
            .column("NODE", 0)
            .number("INDEX", 1)
            .number("TOOK", 2)
            .column("RESULT", 0);
    for (SnapshotResult result : response.getResultsList()) {
      table.row(
          result.getShard(),
          result.getNodeName(),
          CellFormat.index(result.getIndex()),
          result.getTookMillis() + " ms",
          result.getError().isEmpty()
              ? new Table.Cell("durable", CellStyle.GOOD)
              : new Table.Cell(result.getError(), CellStyle.BAD));
    }
    return table.render(terminal);
  }

  public String verification(VerifyResponse response) {
    Table table =
        new Table()
            .column("SHARD", 0)
            .number("TERM", 4)
            .number("INDEX", 3)
            .column("REPLICA", 0)
            .column("DIGEST", 0)
            .column("VERDICT", 1);
    if (response.hasMetadata()) {
      verification(table, "metadata", response.getMetadata());
    }
    for (ShardVerification shard : response.getShardsList()) {
      verification(table, shard.getShardNumber(), shard);
    }
    return table.render(terminal);
  }

  private void verification(Table table, Object name, ShardVerification shard) {
    Table.Cell verdict =
        switch (shard.getVerdict()) {
          case VERIFY_VERDICT_AGREE -> new Table.Cell("agree", CellStyle.GOOD);
          case VERIFY_VERDICT_INCOMPLETE -> new Table.Cell("incomplete", CellStyle.WARNING);
          case VERIFY_VERDICT_DIFFER -> new Table.Cell("DIFFER", CellStyle.BAD);
          case VERIFY_VERDICT_UNSPECIFIED, UNRECOGNIZED ->
              new Table.Cell("unknown", CellStyle.WARNING);
        };
    if (shard.getReplicasList().isEmpty()) {
      table.row(name, CellFormat.DASH, CellFormat.DASH, CellFormat.DASH, shard.getError(), verdict);
    }
    for (ReplicaDigest replica : shard.getReplicasList()) {
      table.row(
          name,
          shard.getTerm(),
          shard.getIndex(),
          replica.getNodeName(),
          replica.getDigest().isEmpty() || !replica.getError().isEmpty()
              ? new Table.Cell(
                  replica.getError().isEmpty() ? "no report in time" : replica.getError(),
                  CellStyle.BAD)
              : Table.Cell.of(digest(replica.getDigest())),
          verdict);
    }
  }

  /** Abbreviates a digest for display. The node has compared the full digests. */
  private String digest(String digest) {
    int shortLength = 16;
    return digest.length() <= shortLength || id.apply(digest).equals(digest)
        ? digest
        : digest.substring(0, shortLength);
  }

  public String config(GetConfigResponse response) {
    Table table =
        new Table()
            .column("NAME", 0)
            .column("VALUE", 0)
            .column("SCOPE", 1)
            .column("DEFAULT", 2)
            .column("MEANING", 3);
    for (Setting setting : response.getSettingsList()) {
      boolean changed = !setting.getValue().equals(setting.getDefaultValue());
      table.row(
          setting.getName(),
          new Table.Cell(setting.getValue(), changed ? CellStyle.STRONG : CellStyle.PLAIN),
          setting.getScope() == SettingScope.SETTING_SCOPE_CLUSTER ? "cluster" : "node",
          setting.getDefaultValue(),
          setting.getDescription());
    }
    return table.render(terminal);
  }
}
