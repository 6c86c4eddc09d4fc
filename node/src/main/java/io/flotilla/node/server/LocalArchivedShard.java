package io.flotilla.node.server;

import io.flotilla.node.archive.ArchivedShard;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.raft.LocalLog;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.timing.MajorityClock;
import io.flotilla.proto.snapshot.ArchiveState;
import io.flotilla.statemachine.log.LogEntry;
import java.io.IOException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.LongFunction;

/** Gives archiving access to a running replica. */
record LocalArchivedShard(
    ShardReplica replica, RaftHost raft, Set<LogPosition> skipped, MajorityClock majority)
    implements ArchivedShard {
  /** Far longer than a commit on a busy disk. */
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  @Override
  public GroupId group() {
    return replica.group();
  }

  @Override
  public long leaderTerm() {
    long term = replica.term();
    return replica.isLeading() ? term : -1;
  }

  @Override
  public long nowMillis() {
    long millis = replica.readersNowMillis();
    return millis - majority.skewOf(millis);
  }

  @Override
  public long clockSkewMillis() {
    return majority.skewOf(replica.readersNowMillis());
  }

  @Override
  public ArchiveState archiveState() {
    return replica.archiveState();
  }

  @Override
  public Applied applied() throws IOException, InterruptedException {
    return await(
        replica.onLoop(machine ->
            new Applied(machine.appliedIndex(), machine.featureLevel(), machine.archiveState())));
  }

  @Override
  public long commit(LongFunction<LogEntry> entry) throws IOException, InterruptedException {
    return await(replica.propose(entry)).index();
  }

  private static <T> T await(Future<T> future) throws IOException, InterruptedException {
    try {
      return future.get(TIMEOUT.toNanos(), TimeUnit.NANOSECONDS);
    } catch (ExecutionException e) {
      throw new IOException("the replica is closing or no longer leads", e);
    } catch (TimeoutException e) {
      throw new IOException("the replica is stalled", e);
    }
  }

  @Override
  public boolean isSkipped(long term, long index) {
    return !skipped.isEmpty() && skipped.contains(new LogPosition(term, index));
  }

  @Override
  public boolean hasEntry(long index) throws IOException {
    return raft.localLog(group()).contains(index);
  }

  @Override
  public void read(long first, long last, LocalLog.Visitor visitor) throws IOException {
    raft.localLog(group()).read(first, last, visitor);
  }

  @Override
  public LocalLog.Extent purgeableFrom(long index) throws IOException {
    return raft.localLog(group()).purgeableFrom(index);
  }

  @Override
  public void purgeReleased() {
    raft.purgeReleased(group());
  }
}
