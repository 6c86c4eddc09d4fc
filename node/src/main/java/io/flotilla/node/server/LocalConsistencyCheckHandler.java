package io.flotilla.node.server;

import static io.flotilla.node.server.MemberAccess.proposeAndWait;
import static io.flotilla.node.server.MemberAccess.shard;
import static io.flotilla.node.server.MemberAccess.waitFor;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consistency.DivergenceDetector;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.replicas.DigestResults;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.ConsistencyCheckHandler;
import io.flotilla.node.rpc.DivergenceReportHandler;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.statemachine.apply.ConsistencyCheckResult;
import io.flotilla.statemachine.log.LogEntry;
import java.time.Duration;

/** Commits CHECK entries and returns the digests of the running node's replicas. */
final class LocalConsistencyCheckHandler implements ConsistencyCheckHandler {
  private final MemberAccess access;
  private final DigestResults checks;

  LocalConsistencyCheckHandler(MemberAccess access, DigestResults checks) {
    this.access = access;
    this.checks = checks;
  }

  @Override
  public LogPosition check(GroupId group, long checkId, Duration timeout) {
    MetadataGroup metadata = access.member().metadata();
    if (group.equals(metadata.id())) {
      MetadataEntry entry =
          MetadataEntry.newBuilder()
              .setCheck(io.flotilla.proto.metadata.Check.newBuilder().setId(checkId))
              .build();
      return proposeAndWait(metadata, entry, timeout).position();
    }
    ShardReplica shard = shard(access.member(), group);
    if (!shard.isLeading()) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION, "not-leader", "this node does not lead group " + group);
    }
    return waitFor(shard.propose(timestamp -> new LogEntry.Check(timestamp, checkId)), timeout);
  }

  @Override
  public Digest digest(GroupId group, long checkId, long index, Duration timeout) {
    if (!group.equals(access.member().metadata().id())) {
      shard(access.member(), group);
    }
    ConsistencyCheckResult check = waitFor(checks.at(group, checkId, index), timeout);
    if (check.isCanceled()) {
      throw new AdminException(
          Kind.FAILED_PRECONDITION,
          "check-canceled",
          "a backup, another check or a snapshot installation canceled the check; try again");
    }
    return new Digest(
        check.index(), check.digest(), access.member().raft().membersAt(group, check.index()));
  }

  /** Returns the operation that passes reports about existing local replicas to the detector. */
  DivergenceReportHandler verification(DivergenceDetector detector) {
    return (group, checkId, index) -> {
      shard(access.member(), group);
      detector.onSuspected(group, checkId, index);
    };
  }
}
