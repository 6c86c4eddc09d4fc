package io.flotilla.cli.checklist;

import io.flotilla.cli.client.DurationText;
import io.flotilla.proto.admin.ClockOffset;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.MigrationStatus;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.Remedy;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.archiving.ArchiveStatus;
import io.flotilla.proto.archiving.ShardArchiveStatus;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The checks that compare the nodes, or concern the cluster as a whole. */
final class ClusterRules {
  private static final int MIN_REPLICAS = 3;

  /** A synchronized clock is off by much less. */
  private static final long CLOCK_TARGET_MILLIS = 500;

  /** From this skew on, a node does not lead, and a shard needs a reset. */
  private static final long CLOCK_ALARM_MILLIS = 5_000;

  /** The beginnings of the warnings of a status that other checks report. */
  private static final List<String> CHECKED_WARNINGS =
      List.of("the cluster tolerates no node failure", "the writes of the last");

  private ClusterRules() {}

  static List<Finding> health(ClusterStatus status) {
    List<Finding> findings = new ArrayList<>();
    String seeStatus = "Run `flotilla status`.";
    for (int i = 0; i < status.getProblemsCount(); i++) {
      String remedy = i < status.getRemediesCount() ? text(status.getRemedies(i)) : seeStatus;
      findings.add(Finding.failure(status.getProblems(i), remedy));
    }
    status.getWarningsList().stream()
        .filter(warning -> CHECKED_WARNINGS.stream().noneMatch(warning::startsWith))
        .forEach(warning -> findings.add(Finding.warning(warning, seeStatus)));
    if (status.getHealth() == Health.HEALTH_OK) {
      findings.add(Finding.pass(status.getSlotsServed() + " slots are served by ready nodes"));
    } else if (status.getProblemsCount() == 0) {
      findings.add(Finding.unknown("the status names no problem, but is not ok", seeStatus));
    }
    return findings;
  }

  private static String text(Remedy remedy) {
    return remedy.getAdvice()
        + (remedy.getCommand().isEmpty() ? "" : " Command: `" + remedy.getCommand() + "`.");
  }

  static Finding writes(MigrationStatus migration) {
    return migration.getReadOnlyDatabases() == 0
        ? Finding.pass("no migration rejects writes")
        : Finding.failure(
            "writes fail with READONLY, because a migration is in the state "
                + migration.getState(),
            "Finish or undo it as `flotilla status` says. For a standby, use --skip writes.");
  }

  static Finding eviction(String policy) {
    if (policy.isEmpty()) {
      return Finding.unknown(
          "not reported by the connected node", "Name an upgraded node with --endpoint.");
    }
    String detail = "maxmemory-policy is " + policy;
    return policy.equals("noeviction")
        ? Finding.pass(detail)
        : Finding.warning(
            detail + ", which deletes acknowledged writes when memory is full",
            "Run `flotilla config set maxmemory-policy noeviction`. For a cache, use --skip"
                + " eviction.");
  }

  /** Returns the voters of each Raft group, by the group's name. */
  private static Map<String, List<NodeStatus>> groups(ClusterStatus status) {
    Map<String, List<NodeStatus>> groups = new LinkedHashMap<>();
    for (ShardStatus shard : status.getShardsList()) {
      groups.put(
          "shard " + shard.getNumber(),
          nodes(status, node -> node.getReplicaOfList().contains(shard.getNumber())));
    }
    groups.put("the metadata group", nodes(status, NodeStatus::getMetadataVoter));
    return groups;
  }

  private static List<NodeStatus> nodes(ClusterStatus status, Predicate<NodeStatus> filter) {
    return status.getNodesList().stream().filter(filter).toList();
  }

  private static List<String> names(List<NodeStatus> nodes) {
    return nodes.stream().map(NodeStatus::getName).sorted().toList();
  }

  static Finding replicas(ClusterStatus status) {
    Map.Entry<String, List<NodeStatus>> smallest =
        groups(status).entrySet().stream()
            .min(Comparator.comparingInt(group -> group.getValue().size()))
            .orElseThrow();
    int count = smallest.getValue().size();
    return count >= MIN_REPLICAS
        ? Finding.pass("every group is configured with at least " + count + " replicas")
        : Finding.failure(
                "%s has %d of the %d replicas that it needs to survive a failure"
                    .formatted(smallest.getKey(), count, MIN_REPLICAS),
                "Grow the cluster to three nodes with `flotilla node add`, and run `flotilla"
                    + " rebalance --replicas 3`.")
            .on(names(smallest.getValue()));
  }

  static Finding zones(ClusterStatus status) {
    List<NodeStatus> withoutZone = nodes(status, node -> node.getZone().isEmpty());
    return sharedDomain(
            status,
            node -> "host " + node.getRaft().getHost(),
            "Run each node on a host of its own, with its own node.zone.")
        .or(() ->
            withoutZone.isEmpty()
                ? sharedDomain(
                    status,
                    node -> "zone " + node.getZone(),
                    "Run nodes in three zones, and then `flotilla rebalance`. A voter of the"
                        + " metadata group moves only if you remove or replace its node.")
                : Optional.of(
                    Finding.warning(
                            "node.zone is not set",
                            "Set node.zone to the rack or availability zone, restart the nodes one"
                                + " at a time, and run `flotilla rebalance`.")
                        .on(names(withoutZone))))
        .orElse(Finding.pass("every group keeps its quorum without any one zone"));
  }

  /** Finds a failure domain that holds at least half of a group's voters. */
  private static Optional<Finding> sharedDomain(
      ClusterStatus status, Function<NodeStatus, String> domainOf, String remedy) {
    for (Map.Entry<String, List<NodeStatus>> group : groups(status).entrySet()) {
      List<NodeStatus> voters = group.getValue();
      for (NodeStatus voter : voters) {
        String domain = domainOf.apply(voter);
        List<NodeStatus> lost =
            voters.stream().filter(node -> domainOf.apply(node).equals(domain)).toList();
        if (2 * lost.size() >= voters.size()) {
          String detail = group.getKey() + " loses its quorum with " + domain;
          return Optional.of(Finding.failure(detail, remedy).on(names(lost)));
        }
      }
    }
    return Optional.empty();
  }

  static List<Finding> version(ClusterStatus status) {
    List<Finding> findings = new ArrayList<>();
    List<NodeStatus> unreachable = nodes(status, node -> !node.getReachable());
    if (!unreachable.isEmpty()) {
      findings.add(NodeRules.notReported(unreachable.getFirst()).on(names(unreachable)));
    }
    List<NodeStatus> running = nodes(status, NodeStatus::getReachable);
    List<String> versions = running.stream().map(ClusterRules::versionOf).distinct().toList();
    for (String version : versions) {
      List<NodeStatus> nodes =
          running.stream().filter(node -> versionOf(node).equals(version)).toList();
      Finding finding = Finding.pass(version);
      if (versions.size() > 1) {
        finding = Finding.warning(version, "Run the same version on all nodes.");
      } else if (nodes.getFirst().getFeatureLevel() > status.getFeatureLevel()) {
        finding =
            Finding.warning(
                version + ", but the cluster is at level " + status.getFeatureLevel(),
                "Run `flotilla upgrade finalize` once you no longer need to roll back.");
      }
      findings.add(finding.on(names(nodes)));
    }
    return findings;
  }

  private static String versionOf(NodeStatus node) {
    return "version " + node.getVersion() + " with feature level " + node.getFeatureLevel();
  }

  /** Compares each clock with the median, which a minority of wrong clocks cannot move far. */
  static List<Finding> clocks(ClusterStatus status) {
    List<NodeStatus> measured =
        nodes(status, NodeStatus::hasClock).stream()
            .sorted(Comparator.comparingLong(node -> node.getClock().getMillis()))
            .toList();
    NodeStatus median =
        measured.isEmpty() ? NodeStatus.getDefaultInstance() : measured.get(measured.size() / 2);
    List<Finding> findings =
        new ArrayList<>(
            NodeRules.each(
                status,
                node -> clock(node, median),
                node -> -Math.abs(node.getClock().getMillis() - median.getClock().getMillis())));
    status.getShardsList().stream()
        .filter(shard -> Math.abs(shard.getClockAheadMillis()) > CLOCK_ALARM_MILLIS)
        .forEach(shard -> findings.add(shardClock(shard)));
    return findings;
  }

  private static Finding shardClock(ShardStatus shard) {
    long ahead = shard.getClockAheadMillis();
    return Finding.failure(
        "shard %d is %d ms %s the median"
            .formatted(shard.getNumber(), Math.abs(ahead), ahead > 0 ? "ahead of" : "behind"),
        "Run `flotilla reset-clocks` once the hosts' clocks are right.");
  }

  private static Finding clock(NodeStatus node, NodeStatus median) {
    if (!node.hasClock()) {
      return Finding.unknown(
          "not measured by the connected node", "Name an upgraded node with --endpoint.");
    }
    ClockOffset own = node.getClock();
    long ahead = own.getMillis() - median.getClock().getMillis();
    long skew = Math.abs(ahead);
    long error =
        node.equals(median) ? 0 : own.getErrorMillis() + median.getClock().getErrorMillis();
    if (skew + error <= CLOCK_TARGET_MILLIS) {
      return Finding.pass("within " + (skew + error) + " ms of the median");
    }
    String detail =
        "%d ms %s the median, give or take %d ms"
            .formatted(skew, ahead > 0 ? "ahead of" : "behind", error);
    String remedy = "Synchronize all hosts with NTP, for example with `timedatectl set-ntp true`.";
    if (skew - error > CLOCK_ALARM_MILLIS) {
      return Finding.failure(detail, remedy);
    }
    return skew - error > CLOCK_TARGET_MILLIS
        ? Finding.warning(detail, remedy)
        : Finding.unknown(detail, NodeRules.REPEAT);
  }

  static Finding backup(@Nullable ArchiveStatus archive) {
    String seeStatus = "Run `flotilla archive status`, and repair what it names.";
    if (archive == null) {
      return Finding.unknown("the cluster did not report its archive", seeStatus);
    }
    if (!archive.getEnabled()) {
      return Finding.failure(
          "archiving is off",
          "Run `flotilla archive start URL`. If you schedule `flotilla backup` instead, monitor its"
              + " files and use --skip backup.");
    }
    String error = archive.getLastError().isEmpty() ? "" : ": " + archive.getLastError();
    if (archive.getLastBaseMillis() == 0 || archive.getGap()) {
      return Finding.failure(
          "new writes are not recoverable until a base is complete" + error,
          "Run `flotilla archive sync`, which waits for the base.");
    }
    if (archive.getShardsList().stream().anyMatch(ShardArchiveStatus::getUnknown)) {
      return Finding.unknown("a shard has no leader to report its archive", seeStatus);
    }
    String detail =
        "the archive lags by " + DurationText.ofSeconds(archive.getLagMillis() / 1000) + error;
    if (archive.getLagging()) {
      return Finding.failure(detail, seeStatus);
    }
    return error.isEmpty() ? Finding.pass(detail) : Finding.warning(detail, seeStatus);
  }
}
