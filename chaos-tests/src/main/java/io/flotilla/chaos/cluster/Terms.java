package io.flotilla.chaos.cluster;

import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.GroupStatus;
import io.flotilla.proto.admin.ShardStatus;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The Raft terms of a cluster's groups, by group ID. Each election starts a new term. */
public record Terms(Map<String, Long> byGroup) {
  public static Terms of(ClusterStatus status) {
    return new Terms(
        Stream.concat(
                Stream.of(status.getMetadata()),
                status.getShardsList().stream().map(ShardStatus::getGroup))
            .collect(Collectors.toMap(GroupStatus::getGroupId, GroupStatus::getTerm)));
  }

  /** Summarizes the number of elections per group, including failed ones and transfers. */
  public LongSummaryStatistics electionsSince(Terms earlier) {
    return byGroup.entrySet().stream()
        .mapToLong(now -> now.getValue() - earlier.byGroup.getOrDefault(now.getKey(), 0L))
        .summaryStatistics();
  }

  /** Counts the elections between two statuses, except for transfers to a preferred leader. */
  public static long unplannedElections(ClusterStatus before, ClusterStatus after) {
    Set<String> balanced =
        before.getShardsList().stream()
            .filter(Terms::hasPreferredLeader)
            .map(shard -> shard.getGroup().getGroupId())
            .collect(Collectors.toSet());
    long transfers =
        after.getShardsList().stream()
            .filter(shard ->
                hasPreferredLeader(shard) && !balanced.contains(shard.getGroup().getGroupId()))
            .count();
    return of(after).electionsSince(of(before)).getSum() - transfers;
  }

  public static boolean hasPreferredLeader(ShardStatus shard) {
    return shard.getPreferredLeaderId().equals(shard.getGroup().getLeaderId());
  }
}
