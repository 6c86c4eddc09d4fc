package io.flotilla.node.server;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.metrics.NodeMetrics;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.node.raft.RaftHost;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;

/**
 * Metrics common to all Raft groups, both shards and the metadata group. A gauge is -1 while the
 * replica is closed.
 */
final class GroupMeters {
  private final NodeMetrics metrics;
  private final RaftHost raft;
  private final GroupId group;
  private final String prefix;
  private final String[] tags;

  GroupMeters(NodeMetrics metrics, RaftHost raft, GroupId group, String prefix, String... tags) {
    this.metrics = metrics;
    this.raft = raft;
    this.group = group;
    this.prefix = prefix;
    this.tags = tags;
  }

  void register() {
    ofLog("leading", "1 on the group's leader.", log -> log.isLeaderReady() ? 1 : 0);
    ofLog("term", "Current Raft term of this replica.", ShardLog::currentTerm);
    ofLog("committed.index", "Highest index known committed.", ShardLog::committedIndex);
    ofLog("applied.index", "Last index applied.", log -> log.lastApplied().index());
    ofStatus("snapshot.index", "Index of the newest snapshot.", GroupStatus::snapshot);
    ofStatus(
        "follower.lag.entries",
        "On the leader: committed entries missing from the slowest follower.",
        GroupMeters::lag);
    gauge(
        "commit.wait.seconds",
        "On the leader: how long entries have been pending without any commit.",
        () -> raft.pendingMillis(group) / 1000);
    gauge("log.bytes", "Size of the log files.", () -> raft.files(group).logBytes());
    gauge(
        "snapshot.bytes", "Size of the newest snapshot.", () -> raft.files(group).snapshotBytes());
    gauge(
        "snapshot.timestamp.seconds",
        "When the newest snapshot was written, in Unix time; 0 if there is none.",
        () -> raft.files(group).snapshotMillis() / 1000);
  }

  private static long lag(GroupStatus status) {
    return status.followers().stream()
        .mapToLong(each -> status.committed() - each.matched())
        .reduce(0, Math::max);
  }

  private void ofLog(String name, String help, ToLongFunction<ShardLog> getter) {
    gauge(
        name,
        help,
        () -> {
          ShardLog log = raft.log(group);
          return log == null ? -1 : getter.applyAsLong(log);
        });
  }

  private void ofStatus(String name, String help, ToLongFunction<GroupStatus> getter) {
    gauge(
        name,
        help,
        () -> {
          GroupStatus status = raft.status(group);
          return status == null ? -1 : getter.applyAsLong(status);
        });
  }

  private void gauge(String name, String help, LongSupplier value) {
    metrics.gauge(prefix + "." + name, help, value, tags);
  }
}
