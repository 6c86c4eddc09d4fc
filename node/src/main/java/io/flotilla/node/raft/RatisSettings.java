package io.flotilla.node.raft;

import io.flotilla.node.raft.storage.GroupDirectories;
import io.flotilla.node.raft.storage.LogSegmentParser;
import io.flotilla.node.raft.storage.SnapshotFiles;
import io.flotilla.node.raft.transport.InboundRpcQueue;
import io.flotilla.node.raft.transport.LinkedAppender;
import io.flotilla.node.raft.transport.LinkedTransport;
import io.flotilla.node.raft.transport.RatisGrpc;
import io.flotilla.node.raft.transport.RpcTimeouts;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.datastream.SupportedDataStreamType;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.RaftServerConfigKeys.Log;
import org.apache.ratis.server.RaftServerConfigKeys.Log.Appender;
import org.apache.ratis.server.RaftServerConfigKeys.Read;
import org.apache.ratis.server.RaftServerConfigKeys.Rpc;
import org.apache.ratis.server.RaftServerConfigKeys.Snapshot;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;

/**
 * Sets and explains every server property of Apache Ratis 3.3.0.
 *
 * <p>None is left at its default: several defaults are unsafe here (data in the temporary
 * directory, snapshots retained forever), some are slow, and any may change in an upgrade. A test
 * fails if a Ratis key is not set here. Values that operators may change come from {@link
 * RaftSettings}.
 *
 * <p>(R) means reproduced by a program, (C) read in the code, (M) measured; see
 * docs/internals/ratis.md.
 */
public final class RatisSettings {
  /**
   * Ratis's framing around an entry in its write buffer: four bytes of length and four of checksum
   * (C).
   */
  static final int ENTRY_FRAME_BYTES = 8;

  /** The largest snapshot chunk, and the size of every chunk over gRPC. */
  static final int SNAPSHOT_CHUNK_BYTES = 4 * 1024 * 1024;

  /**
   * Overhead around the largest append or snapshot chunk: previous entry, ids and, from an
   * unpatched leader, all peers' commit infos.
   */
  static final int MESSAGE_ENVELOPE_BYTES = 1024 * 1024;

  /**
   * A longer process pause permanently closes the Ratis server (C: 60 s by default), which halts
   * the node. This value disables that, so a suspended host simply resumes. Safety does not depend
   * on time: a leader steps down when it wakes, reads use ReadIndex and writes need a quorum.
   */
  static final Duration CLOSE_AFTER_PAUSE = Duration.ofDays(3650);

  /**
   * A new member counts as caught up when it lags by at most this many entries. Entries are large
   * when batches are full.
   */
  static final int CAUGHT_UP_ENTRIES = 1000;

  private RatisSettings() {}

  /**
   * The membership change fails if a new member is silent for this long. A member is silent while
   * it installs a snapshot; {@link LinkedAppender} allows for that, but Ratis's own appender does
   * not.
   */
  static Duration newMemberSilence(RaftSettings s) {
    Duration silence = s.electionTimeoutMax().multipliedBy(10);
    return s.transport() == RaftSettings.Transport.GRPC
        ? silence.plus(RpcTimeouts.INSTALL_TIMEOUT)
        : silence;
  }

  /**
   * The properties for a server that listens at (host, port) and keeps its groups in {@code dir}.
   */
  public static RaftProperties properties(RaftSettings s, String host, int port, Path dir) {
    RaftProperties p = new RaftProperties();
    storage(p, s, dir);
    log(p, s);
    snapshots(p);
    replication(p, s);
    elections(p, s);
    clientPath(p);
    transport(p, s, host, port);
    return p;
  }

  private static void storage(RaftProperties p, RaftSettings s, Path dir) {
    // The default is /tmp/raft-server.
    RaftServerConfigKeys.setStorageDir(
        p, List.of(dir.resolve(GroupDirectories.GROUPS_DIRECTORY).toFile()));
    // The default is also under /tmp; a removed group's data would be moved there.
    RaftServerConfigKeys.setRemovedGroupsDir(
        p, dir.resolve(GroupDirectories.REMOVED_DIRECTORY).toFile());
    // Refuse to open a log that cannot grow; while running, Flotilla's own watermarks apply
    // (docs/internals/replication.md#resource-limits).
    RaftServerConfigKeys.setStorageFreeSpaceMin(p, SizeInBytes.valueOf(s.freeDiskBytesMin()));
  }

  private static void log(RaftProperties p, RaftSettings s) {
    int entry = s.entryBytesMax() + LogSegmentParser.ENTRY_ENVELOPE_BYTES;
    // A log in memory would lose acknowledged writes.
    Log.setUseMemory(p, false);
    // (C) async-flush advances its index even if the flush failed, and unsafe-flush does not wait
    // for it: both acknowledge entries that may be lost. (M) fsync does not limit entry throughput.
    Log.setAsyncFlushEnabled(p, false);
    Log.setUnsafeFlushEnabled(p, false);
    // A corrupt record fails startup. WARN_AND_RETURN would truncate the log there, including
    // acknowledged entries. LogPreflight knows what was acknowledged and has already truncated what
    // is safe.
    Log.setCorruptionPolicy(p, Log.CorruptionPolicy.EXCEPTION);
    // (M) Otherwise, under light load, each commit appends and fsyncs a second entry with the
    // commit index. Without it a restarted node learns its commit index from the leader's first
    // append or heartbeat.
    Log.setLogMetadataEnabled(p, false);
    // (C) By default 8 MB per group, allocated at once. It must hold the largest entry and its
    // frame.
    Log.setWriteBufferSize(p, SizeInBytes.valueOf(entry + ENTRY_FRAME_BYTES));
    // Purging removes whole segments, and a restart checks them; larger ones save renames, smaller
    // ones disk.
    Log.setSegmentSizeMax(p, SizeInBytes.valueOf(s.segmentBytes()));
    // Preallocated with zeros, so that most appends change no file metadata; 4 MB by default,
    // written at each roll. Large entries get no zeros: see LogPreallocation.
    Log.setPreallocatedSize(p, SizeInBytes.valueOf("1MB"));
    // (C) By default six segments or 200 MB per group stay in memory, in addition to the open one.
    // Uncached entries are read from disk for a lagging follower. (M) Cached entries survive
    // several GCs and are copied by each: at 20 MB of log per second they filled most of the heap.
    Log.setSegmentCacheNumMax(p, 1);
    Log.setSegmentCacheSizeMax(p, SizeInBytes.valueOf(s.logCacheBytesMax()));
    // Flush after at most this many consecutive entries; never reached with one to four in flight.
    Log.setForceSyncNum(p, LogSegmentParser.UNSYNCED_ENTRIES_MAX);
    // The log writer's queue. When it is full the appending thread blocks, but it never fills: the
    // limit on in-flight batches is far lower, and a follower receives them in requests of limited
    // size.
    Log.setQueueElementLimit(p, InboundRpcQueue.LOG_QUEUE_TASKS);
    Log.setQueueByteLimit(p, SizeInBytes.valueOf(InboundRpcQueue.LOG_QUEUE_BYTES));
    // Purge after every snapshot, however few entries it covers; the snapshot policy sets the pace.
    // The default is 1024 entries.
    Log.setPurgeGap(p, 1);
    // (C) Otherwise a dead follower pins the log forever and the disk fills; a follower that needs
    // purged entries gets a snapshot.
    Log.setPurgeUptoSnapshotIndex(p, true);
    // Ratis would count only entries, and keep them on a full disk. LogRetention decides instead.
    Log.setPurgePreservationLogNum(p, 0);
    // Readers of the log take its read lock. Without it a reader may see a segment that is being
    // truncated.
    Log.setReadLockEnabled(p, true);
    // (C) Composing passes each append to another thread before it reaches the log, which costs one
    // context switch per entry on each follower. When disabled, the receiving thread queues the
    // entry for the log writer itself.
    Log.setAppendEntriesComposeEnabled(p, false);
    // We keep no data outside the log, so these four never matter; set for completeness.
    Log.StateMachineData.setSync(p, true);
    Log.StateMachineData.setCachingEnabled(p, false);
    Log.StateMachineData.setSyncTimeout(p, millis(Duration.ofSeconds(10)));
    Log.StateMachineData.setSyncTimeoutRetry(p, -1);
    Log.StateMachineData.setReadTimeout(p, millis(Duration.ofSeconds(1)));
  }

  private static void snapshots(RaftProperties p) {
    // (C) takeSnapshot runs on the apply thread, so we write snapshots in the background and only
    // report them.
    Snapshot.setAutoTriggerEnabled(p, false);
    Snapshot.setAutoTriggerThreshold(p, Long.MAX_VALUE);
    // Stopping must be quick, and a snapshot at stop would be on the apply thread.
    Snapshot.setTriggerWhenStopEnabled(p, false);
    Snapshot.setTriggerWhenRemoveEnabled(p, false);
    // Report each snapshot that we wrote, whatever the number of entries since the last one. By
    // default 1024.
    Snapshot.setCreationGap(p, 1);
    // The latest and the previous one. The default, -1, retains all.
    Snapshot.setRetentionFileNum(p, SnapshotFiles.RETAINED);
  }

  private static void replication(RaftProperties p, RaftSettings s) {
    int entry = s.entryBytesMax() + LogSegmentParser.ENTRY_ENVELOPE_BYTES;
    // Limits the size of an append request, and with it (C) the largest log entry. The entry count
    // is limited to what a follower's log can queue without blocking.
    Appender.setBufferByteLimit(p, SizeInBytes.valueOf(entry));
    Appender.setBufferElementLimit(p, InboundRpcQueue.MAX_QUEUED_ENTRIES);
    // (M) The default sleeps 1 ms before each append.
    Appender.setWaitTimeMin(p, TimeDuration.ZERO);
    // Lagging followers get the leader's snapshot file in chunks.
    Appender.setInstallSnapshotEnabled(p, true);
    Appender.setSnapshotChunkSizeMax(p, SizeInBytes.valueOf(SNAPSHOT_CHUNK_BYTES));
    // Retry quickly at first (every millisecond without a restarted peer counts), then back off to
    // once a second, so that a returning follower is found soon. The default backs off to 5 s.
    Appender.setRetryPolicy(
        p, "1ms,10, 100ms,20, " + LinkedAppender.MAX_RETRY_PAUSE.toMillis() + "ms,1000");
    RaftServerConfigKeys.setStagingCatchupGap(p, CAUGHT_UP_ENTRIES);
    RaftServerConfigKeys.setStagingTimeout(p, millis(newMemberSilence(s)));
    // Never throttle the leader for the slowest follower: a quorum is enough.
    RaftServerConfigKeys.Write.setFollowerGapRatioMax(p, -1f);
    Rpc.setRequestTimeout(p, millis(RpcTimeouts.REQUEST_TIMEOUT));
    // Ratis's own sleep between retries of blocking calls.
    Rpc.setSleepTime(p, millis(Duration.ofMillis(25)));
    // A follower that has not responded for this long counts as slow; the leader then sends to it
    // only at the heartbeat interval.
    Rpc.setSlownessTimeout(p, millis(Duration.ofSeconds(60)));
  }

  private static void elections(RaftProperties p, RaftSettings s) {
    Rpc.setTimeoutMin(p, millis(s.electionTimeoutMin()));
    Rpc.setTimeoutMax(p, millis(s.electionTimeoutMax()));
    // There is no leader at startup, so a long wait gains nothing; pre-vote keeps a restarted node
    // from deposing a leader.
    Rpc.setFirstElectionTimeoutMin(p, millis(s.firstElectionTimeoutMin()));
    Rpc.setFirstElectionTimeoutMax(p, millis(s.firstElectionTimeoutMax()));
    // A partitioned node must not raise the term and depose a healthy leader when it returns.
    RaftServerConfigKeys.LeaderElection.setPreVote(p, true);
    // How long a leader that stepped down waits before campaigning again (10 s by default), and the
    // process pause after which a leader steps down (C): in both cases the others have had time to
    // elect a new leader.
    RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(
        p, millis(s.electionTimeoutMax()));
    // One change at a time: adding a majority at once can leave a configuration that cannot elect a
    // leader.
    RaftServerConfigKeys.LeaderElection.setMemberMajorityAdd(p, false);
    // Longer process pauses are logged.
    RaftServerConfigKeys.setSleepDeviationThreshold(p, millis(Duration.ofMillis(300)));
    RaftServerConfigKeys.setCloseThreshold(p, millis(CLOSE_AFTER_PAUSE));
    // When Ratis reports an extended lack of a leader; we monitor that ourselves.
    RaftServerConfigKeys.Notification.setNoLeaderTimeout(p, millis(Duration.ofSeconds(60)));
  }

  /** Settings for client requests, which come only from within this process. */
  private static void clientPath(RaftProperties p) {
    // (R) Ratis's LINEARIZABLE reads are stale on a partitioned former leader, so we run our own
    // ReadIndex rounds and never read through Ratis. DEFAULT costs nothing.
    Read.setOption(p, Read.Option.DEFAULT);
    // (C) A vote request with a higher term skips the check for a valid leader, so the lease proves
    // nothing.
    Read.setLeaderLeaseEnabled(p, false);
    Read.setLeaderLeaseTimeoutRatio(p, 0.5);
    Read.setLeaderHeartbeatCheckEnabled(p, true);
    Read.setTimeout(p, millis(Duration.ofSeconds(10)));
    // The other types delay replies.
    Read.ReadIndex.setType(p, Read.ReadIndex.Type.COMMIT_INDEX);
    Read.ReadIndex.setRepliedIndexBatchInterval(p, millis(Duration.ofMillis(10)));
    // Patch 22 leaves this cache and the retry cache empty.
    Read.ReadAfterWriteConsistent.setWriteIndexCacheExpiryTime(p, millis(Duration.ofSeconds(5)));
    RaftServerConfigKeys.RetryCache.setExpiryTime(p, TimeDuration.ZERO);
    RaftServerConfigKeys.RetryCache.setStatisticsExpiryTime(p, millis(Duration.ofSeconds(10)));
    // Limits on uncommitted entries and bytes at a leader. Our own window is far smaller.
    RaftServerConfigKeys.Write.setElementLimit(p, 4096);
    RaftServerConfigKeys.Write.setByteLimit(p, SizeInBytes.valueOf("256MB"));
    // Ratis's watch API is not used, and patch 22 disables it.
    RaftServerConfigKeys.Watch.setElementLimit(p, 1);
    RaftServerConfigKeys.Watch.setTimeout(p, millis(Duration.ofSeconds(10)));
    RaftServerConfigKeys.Watch.setTimeoutDenomination(p, millis(Duration.ofSeconds(1)));
    // Threads are created on demand and exit after a minute: groups do not share pools (C), so
    // fixed sizes would add up over 64 groups.
    RaftServerConfigKeys.ThreadPool.setProxyCached(p, true);
    RaftServerConfigKeys.ThreadPool.setProxySize(p, 0);
    RaftServerConfigKeys.ThreadPool.setServerCached(p, true);
    RaftServerConfigKeys.ThreadPool.setServerSize(p, 0);
    RaftServerConfigKeys.ThreadPool.setClientCached(p, true);
    RaftServerConfigKeys.ThreadPool.setClientSize(p, 0);
    // DataStream, which bypasses the log, is not used.
    RaftConfigKeys.DataStream.setType(p, SupportedDataStreamType.DISABLED);
    RaftConfigKeys.DataStream.setSkipSendForward(p, true);
    RaftServerConfigKeys.DataStream.setAsyncRequestThreadPoolCached(p, true);
    RaftServerConfigKeys.DataStream.setAsyncRequestThreadPoolSize(p, 1);
    RaftServerConfigKeys.DataStream.setAsyncWriteThreadPoolSize(p, 1);
    RaftServerConfigKeys.DataStream.setClientPoolSize(p, 1);
  }

  /** The largest message in either direction: a snapshot chunk or a full append request. */
  static int messageBytesMax(RaftSettings s) {
    return Math.max(SNAPSHOT_CHUNK_BYTES, s.entryBytesMax() + LogSegmentParser.ENTRY_ENVELOPE_BYTES)
        + MESSAGE_ENVELOPE_BYTES;
  }

  private static void transport(RaftProperties p, RaftSettings s, String host, int port) {
    RaftConfigKeys.Rpc.setType(
        p,
        switch (s.transport()) {
          case LINKS -> new LinkedTransport();
          case GRPC -> new RatisGrpc();
        });
    // All three services share one address, which only peers use.
    GrpcConfigKeys.Server.setHost(p, host);
    GrpcConfigKeys.Server.setPort(p, port);
    GrpcConfigKeys.Client.setHost(p, host);
    GrpcConfigKeys.Client.setPort(p, port);
    GrpcConfigKeys.Admin.setHost(p, host);
    GrpcConfigKeys.Admin.setPort(p, port);
    int largest = messageBytesMax(s);
    GrpcConfigKeys.setMessageSizeMax(p, SizeInBytes.valueOf(largest));
    GrpcConfigKeys.setFlowControlWindow(p, SizeInBytes.valueOf("1MB"));
    GrpcConfigKeys.setUseEpoll(p, true);
    // In-flight appends per follower, including heartbeats; large enough never to limit our window
    // of four entries.
    GrpcConfigKeys.Server.setLeaderOutstandingAppendsMax(p, 16);
    // Heartbeats have their own stream, so that none waits behind a large append.
    GrpcConfigKeys.Server.setHeartbeatChannel(p, true);
    GrpcConfigKeys.Server.setInstallSnapshotRequestElementLimit(p, 4);
    GrpcConfigKeys.Server.setInstallSnapshotRequestTimeout(p, millis(RpcTimeouts.INSTALL_TIMEOUT));
    GrpcConfigKeys.Server.setLogMessageBatchDuration(p, millis(Duration.ofSeconds(5)));
    // One connection per pair of nodes, shared by all groups.
    GrpcConfigKeys.Server.setStubPoolSize(p, 1);
    // One acceptor and two I/O threads are plenty for a few peers. The default is two per core for
    // each.
    GrpcConfigKeys.Server.setBossGroupSize(p, 1);
    GrpcConfigKeys.Server.setWorkerGroupSize(p, 2);
    GrpcConfigKeys.Client.setWorkerGroupSize(p, 2);
    // Serves Ratis clients of other processes; there are none.
    GrpcConfigKeys.Server.setAsyncRequestThreadPoolCached(p, true);
    GrpcConfigKeys.Server.setAsyncRequestThreadPoolSize(p, 1);
  }

  private static TimeDuration millis(Duration d) {
    return TimeDuration.valueOf(d.toMillis(), TimeUnit.MILLISECONDS);
  }
}
