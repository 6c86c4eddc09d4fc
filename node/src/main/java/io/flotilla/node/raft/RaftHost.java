package io.flotilla.node.raft;

import static io.flotilla.node.raft.transport.Causes.rootOf;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.KnownCommits;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLoop;
import io.flotilla.node.heap.HeapGauge;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
import io.flotilla.node.raft.storage.GroupDirectories;
import io.flotilla.node.raft.storage.GroupDirectory;
import io.flotilla.node.raft.storage.GroupDiskUsage;
import io.flotilla.node.raft.storage.Journal;
import io.flotilla.node.raft.storage.Quarantine;
import io.flotilla.node.raft.storage.RetentionBudget;
import io.flotilla.node.raft.storage.SnapshotFiles;
import io.flotilla.node.raft.transport.FollowerSelector;
import io.flotilla.node.raft.transport.GrpcListener;
import io.flotilla.node.raft.transport.LinkedTransport;
import io.flotilla.node.raft.transport.RaftLinks;
import io.flotilla.node.timing.Activity;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SnapshotManagementRequest;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.segmented.SegmentedRaftLog;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.StateMachine;
import org.apache.ratis.util.ExitUtils;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node's Raft server: one Ratis server with a replica per group, for shards and metadata alike.
 *
 * <p>Life cycle: {@link #open} validates the files on disk ({@code LogPreflight}), opens every
 * group that it finds and starts participating in Raft. {@link #createGroup} creates a group's
 * initial replicas, and {@link #joinEmpty} an empty replica that the leader brings up to date once
 * {@link #changeMembers} adds it. {@link #close} shuts everything down in order. Groups are never
 * created implicitly: an empty directory stays empty until a caller that knows the cluster creates
 * one.
 *
 * <p>Membership and leadership changes return futures, which fail with {@link MembershipException}.
 * They may complete on Ratis threads, so callbacks must not block. Thread-safe.
 */
public final class RaftHost implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(RaftHost.class);

  /** How long Ratis's apply thread may take to notice that a snapshot is durable. */
  private static final Duration SNAPSHOT_REPORT_TIMEOUT = Duration.ofSeconds(30);

  /** How long the log's thread may take to delete the segments that a snapshot made obsolete. */
  private static final Duration PURGE_TIMEOUT = Duration.ofSeconds(10);

  /** Pause between file deletions, each of which takes tens of milliseconds. */
  private static final Duration PAUSE_BETWEEN_FILES = Duration.ofMillis(50);

  /** How long closing waits for a snapshot that is being written. */
  private static final Duration SNAPSHOT_CLOSE_WAIT = Duration.ofSeconds(5);

  private static final Duration STOP_POLL = Duration.ofMillis(100);

  /** Ratis applies committed entries before it closes, which takes seconds on a busy host. */
  private static final Duration RATIS_CLOSE_WAIT = Duration.ofSeconds(30);

  private final NodeId self;
  private final RaftSettings settings;
  private final StateMachineFactory machines;
  private final KnownCommits knownCommits;
  private final ToLongFunction<GroupId> retainedFrom;
  private final Set<GroupId> purging = ConcurrentHashMap.newKeySet();
  private final Halt halt;
  private final ReplayTurns turns;
  private final RetentionBudget retentionBudget;
  private final RaftCounters counters = new RaftCounters();
  private final Map<GroupId, Replica> replicas = new ConcurrentHashMap<>();
  private final GroupDirectories directories;
  private final Journal journal;
  private final StorageScrubber scrubber;
  private final ExecutorService snapshotWriter;
  private final ExecutorService backgroundExecutor;
  private final RatisRequests requests;
  private final StartupElectionTimeouts firstElections;
  private final FollowerSelector followerSelector;
  private final @Nullable RaftEventLoop eventLoop;
  private final RaftServer server;
  private final RaftGroupOperations changes;
  private final LeaderYield leaderYield;
  private final Watchdog watchdog;
  private volatile boolean closing;

  /**
   * Opens the server with all groups in its directory.
   *
   * @throws CorruptStorageException if a replica's files do not match what this node acknowledged
   * @throws IOException if the directory or the address cannot be used
   */
  public static RaftHost open(RaftHostOptions options, StateMachineFactory machines, Halt halt)
      throws IOException {
    RaftHost opened = new RaftHost(options, machines, halt);
    try {
      FsyncOnlyRatisMetrics.timeLogs(opened.self, opened.counters);
      opened.start(options);
      return opened;
    } catch (IOException | RuntimeException | Error e) {
      opened.close();
      throw e;
    }
  }

  private RaftHost(RaftHostOptions options, StateMachineFactory machines, Halt halt)
      throws IOException {
    this.self = options.self();
    this.settings = options.settings();
    this.machines = machines;
    HeapGauge heap = machines.heap();
    this.turns = new ReplayTurns(heap, System::nanoTime);
    this.retentionBudget =
        new RetentionBudget(
            new HeapPlan(heap.heapBytes()).bytes(HeapShare.FOLLOWER_INDEX), replicas.keySet());
    this.knownCommits = options.knownCommits();
    this.retainedFrom = options.retainedFrom();
    this.halt = halt;
    RaftLinks links = options.links();
    InetSocketAddress address = new InetSocketAddress(options.host(), options.port());
    if (links == null) {
      probe(options);
    }
    this.directories = new GroupDirectories(options.dir(), change -> {});
    for (GroupId leaving : options.leaving()) {
      directories.markForDeletion(leaving);
      directories.quarantine().release(leaving);
    }
    if (options.quarantineDamaged()) {
      directories.quarantineMissing(options.held());
    }
    options.progress().beginVerifying(directories::snapshots);
    directories.inspect(settings.entryBytesMax(), options.quarantineDamaged(), knownCommits);

    options.progress().beginLoading(directories.snapshots());
    this.journal =
        new Journal(
            options.dir(),
            self.brief(),
            links == null ? Runnable::run : task -> links.schedule(task, 0),
            counters.fsyncs::record,
            cause -> halt.halt("the Raft log cannot be written", cause));
    this.scrubber = new StorageScrubber(this);
    this.snapshotWriter =
        Executors.newSingleThreadExecutor(threads("flotilla-snapshots-" + self.brief()));
    this.backgroundExecutor =
        Executors.newCachedThreadPool(threads("flotilla-raft-tasks-" + self.brief()));
    this.requests = new RatisRequests(RaftPeerId.valueOf(self.hex()), backgroundExecutor);
    this.firstElections =
        new StartupElectionTimeouts(settings, self, options.firstLeaders(), directories.isEmpty());
    this.followerSelector =
        links == null
            ? FollowerSelector.disabled(self)
            : new FollowerSelector(self, settings.spareLag(), System::nanoTime, links::schedule);
    this.eventLoop =
        links == null ? null : new RaftEventLoop(task -> links.schedule(task, 0), halt);
    this.leaderYield = new LeaderYield(this, settings);
    // build() calls machine() on other threads, so every field that it reads must be set by now.
    this.server =
        RaftServer.newBuilder()
            .setServerId(requests.peerId())
            .setParameters(
                links == null
                    ? GrpcListener.parameters(options.secret(), options.connections())
                    : LinkedTransport.parameters(links, address))
            .setProperties(
                RatisSettings.properties(
                    settings, options.host(), options.port(), options.dir().toAbsolutePath()))
            .setStateMachineRegistry(this::machine)
            .setOption(RaftStorage.StartupOption.RECOVER)
            .build();
    this.changes = new RaftGroupOperations(this, server, requests, directories, settings);
    this.watchdog = new Watchdog(this, settings);
  }

  private static ThreadFactory threads(String name) {
    return task -> {
      Thread t = new Thread(task, name);
      t.setDaemon(true);
      return t;
    };
  }

  /**
   * Fails with the operating system's message if the address cannot be bound, before anything is
   * opened.
   */
  private static void probe(RaftHostOptions options) throws IOException {
    try (ServerSocket socket = new ServerSocket()) {
      socket.bind(new InetSocketAddress(options.host(), options.port()));
    } catch (IOException | IllegalArgumentException e) {
      throw cannotListen(options, e.getMessage(), e);
    }
  }

  private static IOException cannotListen(
      RaftHostOptions options, @Nullable Object reason, Throwable cause) {
    return new IOException(
        "the Raft server cannot listen on " + options.host() + ":" + options.port() + ": " + reason,
        cause);
  }

  private void start(RaftHostOptions options) throws IOException {
    // Otherwise Ratis exits the process, without a message from Flotilla, if it cannot listen.
    ExitUtils.disableSystemExit();
    try {
      server.start();
    } catch (ExitUtils.ExitException e) {
      throw cannotListen(options, rootOf(e), e);
    } catch (CompletionException e) {
      throw new IOException("the Raft server did not start: " + rootOf(e), e);
    }
    for (Replica replica : replicas.values()) {
      replica.attach(server.getDivision(RatisRequests.id(replica.group())));
    }
    options.progress().end();
    watchdog.start();
    RaftLinks links = options.links();
    if (links != null) {
      links.onLost(node ->
          replicas.values().forEach(replica -> ElectionOnDisconnect.maybeStart(replica, node)));
    }
    backgroundExecutor.execute(this::finishRemovals);
    log.info("opened the Raft groups: node={} groups={}", self.brief(), replicas.size());
  }

  /**
   * Lets all groups share one fsync from now on. Idempotent, and does not block. After a crash,
   * only a version that has the journal can open the directory.
   *
   * @return whether the journal is in use; the node also works without it
   */
  public CompletableFuture<Boolean> startJournal() {
    return journal.start();
  }

  /** Deletes the files of removed groups; takes time proportional to their size. */
  public void finishRemovals() {
    try {
      directories.finishRemovals();
    } catch (IOException e) {
      log.warn(
          "cannot delete the files of removed replicas, retrying at the next removal or"
              + " start: node={}",
          self.brief(),
          e);
    }
  }

  /** Creates the replica when Ratis opens a group. */
  private StateMachine machine(RaftGroupId id) {
    GroupId group = new GroupId(id.getUuid());
    GroupDirectory directory = directories.of(group);
    Replica replica =
        new Replica(
            group,
            self,
            requests,
            settings,
            machines,
            turns,
            new Reporter(),
            directory.snapshots(),
            followerSelector,
            eventLoop,
            counters,
            () -> retainedFrom.applyAsLong(group),
            retentionBudget,
            halt);
    replicas.put(group, replica);
    return new RatisStateMachine(
        replica,
        directory,
        directory.snapshots(),
        journal,
        knownCommits,
        firstElections,
        leaderYield);
  }

  // ------------------------------------------------------------ queries

  /** The largest message that the links must carry. */
  public static int messageBytesMax(RaftSettings settings) {
    return RatisSettings.messageBytesMax(settings);
  }

  /** This node. */
  public NodeId self() {
    return self;
  }

  /** The groups of which this node holds a replica. */
  public Set<GroupId> groups() {
    return Set.copyOf(replicas.keySet());
  }

  /** The log of a group, or null if this node holds no replica of it. */
  public @Nullable ShardLog log(GroupId group) {
    return replicas.get(group);
  }

  /** The loop of a group, or null if this node holds no replica of it. */
  public @Nullable ShardLoop loop(GroupId group) {
    Replica replica = replicas.get(group);
    return replica == null ? null : replica.loop();
  }

  /** The replicas that were damaged at startup and have not been rebuilt. */
  public Quarantine quarantine() {
    return directories.quarantine();
  }

  public boolean isQuarantined(GroupId group) {
    return quarantine().contains(group);
  }

  /** The scrub of this node's files. */
  public StorageScrubber scrubber() {
    return scrubber;
  }

  /** Counters for this node's groups since it was opened. */
  public RaftCounters counters() {
    return counters;
  }

  /**
   * Drops the closed log segments that no replica needs any more from the heap. Ratis alone keeps
   * one per group for ever. Returns their number. May block.
   */
  public int evictConsumedSegments() {
    return openLogs().stream().mapToInt(SegmentedRaftLog::evictConsumedSegments).sum();
  }

  /** Sizes the segments of all logs by their number, so that their caches fit in the heap. */
  public void resizeSegments() {
    long segmentBytes = settings.segmentBytes(replicas.size());
    openLogs().forEach(each -> each.setSegmentMaxSize(segmentBytes));
  }

  private List<SegmentedRaftLog> openLogs() {
    List<SegmentedRaftLog> logs = new ArrayList<>();
    for (Replica replica : replicas.values()) {
      RaftServer.Division d = replica.division();
      if (d != null && !replica.isClosing() && d.getRaftLog() instanceof SegmentedRaftLog raftLog) {
        logs.add(raftLog);
      }
    }
    return logs;
  }

  /** A group's disk usage on this node. Accesses the file system, so it may block. */
  public GroupDiskUsage files(GroupId group) {
    return replicas.containsKey(group)
        ? GroupDiskUsage.of(directories.of(group))
        : GroupDiskUsage.NONE;
  }

  /**
   * A group's status on this node, or null if it has no replica or the replica is closing (Ratis
   * cannot query a closed log).
   */
  public @Nullable GroupStatus status(GroupId group) {
    Replica replica = replicas.get(group);
    RaftServer.Division d = replica == null ? null : replica.division();
    if (replica == null || d == null || replica.isClosing()) {
      return null;
    }
    try {
      return status(replica, d);
    } catch (IllegalStateException e) {
      return null; // The log was closed in the meantime.
    }
  }

  /**
   * How long entries of a group led by this node have been pending without any commit, in
   * milliseconds; 0 if none is pending or this node is not the leader. A quorum commits almost
   * immediately, so seconds indicate a lost quorum or another fault.
   */
  public long pendingMillis(GroupId group) {
    Replica replica = replicas.get(group);
    return replica == null ? 0 : watchdog.pendingMillis(replica);
  }

  private GroupStatus status(Replica replica, RaftServer.Division d) {
    GroupId group = replica.group();
    RaftLog raftLog = d.getRaftLog();
    RaftConfiguration members = d.getRaftConf();
    RoleInfoProto role = d.getInfo().getRoleInfoProto();
    List<GroupStatus.Follower> followers = Replica.followers(d, role);
    return new GroupStatus(
        group,
        switch (role.getRole()) {
          case LEADER -> GroupStatus.Role.LEADER;
          case CANDIDATE -> GroupStatus.Role.CANDIDATE;
          case LISTENER -> GroupStatus.Role.LISTENER;
          case FOLLOWER, UNRECOGNIZED -> GroupStatus.Role.FOLLOWER;
        },
        role.getRoleElapsedTimeMs(),
        replica.currentTerm(),
        replica.leader(),
        replica.committedIndex(),
        replica.lastApplied(),
        raftLog.getStartIndex(),
        raftLog.getNextIndex() - 1,
        raftLog.getFlushIndex(),
        watchdog.pendingMillis(replica),
        directories.of(group).snapshots().latestIndex(),
        peers(members, RaftPeerRole.FOLLOWER),
        peers(members, RaftPeerRole.LISTENER),
        followers);
  }

  /** Describes a replica's configuration at an applied entry; empty if it has changed since. */
  public String membersAt(GroupId group, long index) {
    Replica replica = replicas.get(group);
    RaftServer.Division d = replica == null ? null : replica.division();
    RaftConfiguration members = d == null ? null : d.getRaftConf();
    return members == null || members.getLogEntryIndex() > index
        ? ""
        : "voters "
            + sortedIds(members, RaftPeerRole.FOLLOWER)
            + ", listeners "
            + sortedIds(members, RaftPeerRole.LISTENER);
  }

  private static List<String> sortedIds(RaftConfiguration members, RaftPeerRole role) {
    return members.getAllPeers(role).stream().map(p -> p.getId().toString()).sorted().toList();
  }

  private static List<Peer> peers(RaftConfiguration members, RaftPeerRole role) {
    return members.getCurrentPeers(role).stream().map(RaftHost::peer).toList();
  }

  private static Peer peer(RaftPeer p) {
    String address = p.getAddress();
    int colon = address.lastIndexOf(':');
    return new Peer(
        new NodeId(p.getId().toString()),
        address.substring(0, colon),
        Integer.parseInt(address.substring(colon + 1)));
  }

  // ------------------------------------------------------------ creation and removal

  /**
   * Creates this node's replica of a new group; all initial members must pass the same arguments.
   *
   * @param voters the voting members; this node must be a voter or a listener
   * @param listeners the non-voting members
   */
  public CompletableFuture<Void> createGroup(
      GroupId group, Collection<Peer> voters, Collection<Peer> listeners) {
    return changes.create(group, voters, listeners);
  }

  /**
   * Creates an empty replica of an existing group. It does not vote until the leader has made it a
   * member.
   */
  public CompletableFuture<Void> joinEmpty(GroupId group) {
    return changes.joinEmpty(group);
  }

  /**
   * Like {@link #joinEmpty}, but with a {@code RejoinFence}, for a node that may have been a member
   * before. An existing replica is reopened with all its data.
   */
  public CompletableFuture<Void> rejoin(GroupId group, LogPosition fence) {
    return changes.rejoin(group, fence);
  }

  /**
   * Restarts a replica, with its data, if it shut down on learning that it is not a member. No
   * leader can add it again until then.
   */
  public CompletableFuture<Void> reopenIfRemoved(GroupId group) {
    return changes.reopenIfRemoved(group);
  }

  /**
   * Whether the replica's durable state has reached its {@code RejoinFence}, so that it survives a
   * restart.
   */
  public boolean hasReachedFence(GroupId group) throws IOException {
    GroupStatus status = status(group);
    return status != null
        && directories
            .of(group)
            .rejoinFence()
            .isReachedBy(Math.max(status.flushed(), status.snapshot()));
  }

  /** Whether the group's replica cannot catch up because the heap is too small. */
  public boolean lacksMemory(GroupId group) {
    Replica replica = replicas.get(group);
    return replica != null && replica.lacksMemory();
  }

  /** Whether a restarted or rebuilt replica has yet to regain a state that this node once had. */
  public boolean isReplaying(GroupId group) throws IOException {
    Replica replica = replicas.get(group);
    KnownCommits.Commit known = knownCommits.latest(group);
    return replica == null
        || replica.lastApplied().index()
            < Math.max(
                directory(replica).rejoinFence().index(),
                known == null ? -1 : known.entry().index());
  }

  /**
   * Closes this node's replica of a group, after the group has committed this node's removal.
   *
   * @param wipe whether to delete its data; otherwise it is moved to the directory of removed
   *     groups
   */
  public CompletableFuture<Void> removeGroup(GroupId group, boolean wipe) {
    return changes.remove(group, wipe);
  }

  // -------------------------------------------------------------------------------------------------------------------- members

  /** The voting and non-voting members of a group. */
  public record Members(List<Peer> voters, List<Peer> listeners) {
    public Members {
      voters = List.copyOf(voters);
      listeners = List.copyOf(listeners);
    }

    /** Returns these members plus the given ones; an existing member takes the role given here. */
    public Members with(Collection<Peer> moreVoters, Collection<Peer> moreListeners) {
      Set<NodeId> given =
          Stream.concat(moreVoters.stream(), moreListeners.stream())
              .map(Peer::node)
              .collect(Collectors.toSet());
      return new Members(
          joined(voters, given, moreVoters), joined(listeners, given, moreListeners));
    }

    private static List<Peer> joined(List<Peer> before, Set<NodeId> given, Collection<Peer> more) {
      return Stream.concat(before.stream().filter(p -> !given.contains(p.node())), more.stream())
          .toList();
    }
  }

  /**
   * Adds members; leader only. A new member must have joined empty, and the change waits until it
   * has caught up.
   *
   * @param voters voting members to add; a listener among them is promoted
   * @param listeners non-voting members to add
   */
  public CompletableFuture<Void> addMembers(
      GroupId group, Collection<Peer> voters, Collection<Peer> listeners) {
    return changes.addMembers(group, voters, listeners);
  }

  /**
   * Changes the members if they match {@code expected}; leader only, one change at a time. The
   * leader must remain a voter, so transfer leadership before removing it. Voters are added and
   * removed one at a time, so a failed change may be partially applied.
   */
  public CompletableFuture<Void> changeMembers(GroupId group, Members expected, Members wanted) {
    return changes.changeMembers(group, expected, wanted);
  }

  /** The check that the target of every leadership transfer must pass. */
  public TransferTargets transferTargets() {
    return changes.transferTargets();
  }

  /** Transfers leadership to a voter; leader only. Completes when the target is the leader. */
  public CompletableFuture<Void> transferLeadership(GroupId group, NodeId target) {
    return changes.transferLeadership(group, target);
  }

  RaftGroupOperations operations() {
    return changes;
  }

  /** Deletes the files that this state of the disk does not allow. Call periodically; may block. */
  public void setDiskSpace(DiskSpace space) {
    Reporter reporter = new Reporter();
    for (Replica replica : replicas()) {
      replica.setDiskSpace(space);
      if (space != DiskSpace.AMPLE && replica.retainsForFollowers() && reporter.purge(replica)) {
        reporter.deleteObsolete(replica);
      }
    }
  }

  /**
   * Takes the snapshots that are smaller than the files that they replace, and fit in the usable
   * space. They run in turn, because each needs space before it frees any. Blocks.
   */
  public void snapshotToFreeSpace(LongSupplier usableBytes) {
    for (Replica replica : replicas()) {
      // The replica logs a failure.
      replica.snapshots().requestIfSmaller(usableBytes).handle((written, failure) -> true).join();
    }
  }

  /** Lets the periodic checks slow down while the node is idle. */
  public void follow(Activity activity) {
    watchdog.follow(activity);
  }

  /** Returns a reader of a replica's log; throws if there is no running replica. */
  public LocalLog localLog(GroupId group) throws IOException {
    Replica replica = replicas.get(group);
    RaftServer.Division d = replica == null || replica.isClosing() ? null : replica.division();
    if (replica == null || d == null) {
      throw new IOException("this node has no running replica of group " + group);
    }
    return new LocalLog(d.getRaftLog(), directories.of(group), () -> scrubber.suspect(replica));
  }

  /**
   * Starts to purge the entries that {@link RaftHostOptions#retainedFrom} has released since the
   * last snapshot. An idle shard takes no further one that would do so.
   */
  public void purgeReleased(GroupId group) {
    Replica replica = replicas.get(group);
    if (replica != null && !closing && replica.hasReleasedEntries() && purging.add(group)) {
      backgroundExecutor.execute(() -> {
        try {
          Reporter reporter = new Reporter();
          if (reporter.purge(replica)) {
            reporter.deleteObsoleteFiles(replica);
          }
        } finally {
          purging.remove(group);
        }
      });
    }
  }

  /** The operations for a node whose disk or links are faulty. */
  public LeaderYield leaderYield() {
    return leaderYield;
  }

  /** Makes the local replica step down if it leads. */
  public CompletableFuture<Void> stepDown(GroupId group) {
    return changes.stepDown(group);
  }

  /**
   * Takes a snapshot of the local replica now. If the latest one is current, it is verified
   * instead.
   *
   * @return its position, once it is durable
   */
  public CompletableFuture<LogPosition> takeSnapshot(GroupId group) {
    Replica replica = replicas.get(group);
    if (replica == null) {
      return RaftGroupOperations.noReplica(group);
    }
    SnapshotManager snapshots = replica.snapshots();
    return snapshots.files().covers(replica.lastApplied().index())
        ? scrubber.verifyNow(replica).thenCompose(verified -> snapshots.request())
        : snapshots.request();
  }

  /**
   * Takes snapshots of the replicas with a long log, so that the next start replays little. They
   * run in turn, because one that waits for the writer must buffer old values. A failure is
   * harmless, since the logs hold the data.
   *
   * @param mayContinue is polled; once it is false, the snapshot in progress is abandoned
   */
  public void snapshotBeforeStop(BooleanSupplier mayContinue) {
    replicas.values().forEach(each -> each.snapshots().hurry()); // They share the writer.
    for (Replica replica : replicas.values()) {
      if (!mayContinue.getAsBoolean()) {
        abandonSnapshots();
        return;
      }
      CompletableFuture<LogPosition> snapshot = replica.snapshots().prepareStop();
      while (!snapshot.isDone()) {
        if (!mayContinue.getAsBoolean()) {
          log.info(
              "stopping without waiting longer for snapshots, so the next start may replay more"
                  + " log: node={}. To wait longer, raise stop.snapshot-millis",
              self.brief());
          abandonSnapshots();
          return;
        }
        snapshot
            .handle((written, failure) -> true)
            .completeOnTimeout(false, STOP_POLL.toMillis(), TimeUnit.MILLISECONDS)
            .join();
      }
    }
  }

  private void abandonSnapshots() {
    replicas.values().forEach(each -> each.snapshots().abandon());
  }

  /**
   * Schedules a snapshot of this node's replica at exactly one future entry.
   *
   * @param due whether the last applied entry is that entry; called on the replica's loop
   * @param timeout how long to wait for the entry
   */
  public ScheduledSnapshot scheduleSnapshot(GroupId group, BooleanSupplier due, Duration timeout) {
    ScheduledSnapshot scheduled = new ScheduledSnapshot(due, System.nanoTime() + timeout.toNanos());
    Replica replica = replicas.get(group);
    if (replica == null) {
      scheduled.fail(new IOException("this node has no replica of group " + group));
    } else {
      replica.snapshots().schedule(scheduled);
    }
    return scheduled;
  }

  // ---------------------------------------------------------------------------------------------------- for watchdog and replicas

  Collection<Replica> replicas() {
    return replicas.values();
  }

  @Nullable Replica replica(GroupId group) {
    return replicas.get(group);
  }

  /** Unregisters the replica and returns it, if there was one. */
  @Nullable Replica forget(GroupId group) {
    return replicas.remove(group);
  }

  GroupDirectory directory(Replica replica) {
    return directories.of(replica.group());
  }

  Journal journal() {
    return journal;
  }

  LifeCycle.State serverState() {
    return server.getLifeCycleState();
  }

  boolean isClosing() {
    return closing;
  }

  Halt halt() {
    return halt;
  }

  private final class Reporter implements SnapshotManager.Reporter {
    @Override
    public void snapshotWritten(Replica replica, long index) {
      if (closing || replica.isClosing()) {
        return;
      }
      RaftServer.Division division = replica.division();
      if (division != null && division.getInfo().getLifeCycleState() == LifeCycle.State.STARTING) {
        // Ratis accepts no report from a replica that it regards as bootstrapping. A listener
        // remains one until it restarts.
        replica.snapshots().files().adopt();
        boolean unused = purge(replica);
        deleteObsolete(replica);
        return;
      }
      linkObsoleteSegments(replica, index);
      CompletableFuture<Void> reported =
          RatisRequests.outcome(
              replica.group(),
              server.snapshotManagementAsync(
                  SnapshotManagementRequest.newCreate(
                      requests.client(),
                      requests.peerId(),
                      RatisRequests.id(replica.group()),
                      requests.nextCallId(),
                      SNAPSHOT_REPORT_TIMEOUT.toMillis(),
                      1)));
      try {
        reported.join();
      } catch (CompletionException e) {
        // The snapshot is intact and the next report covers it; only the purge is delayed.
        log.warn(
            "cannot report a new snapshot to Ratis; the snapshot is intact, but log"
                + " compaction waits for the next one: group={}",
            replica.group(),
            e.getCause());
      }
      deleteObsolete(replica);
    }

    @Override
    public void deleteObsolete(Replica replica) {
      try {
        backgroundExecutor.execute(() -> deleteObsoleteFiles(replica));
      } catch (RejectedExecutionException e) {
        return; // the node is closing; the files are deleted when the group is next opened
      }
    }

    /** Starts to purge the log up to the current limit. Returns false if it must wait. */
    private boolean purge(Replica replica) {
      RaftServer.Division d = replica.division();
      if (d == null
          || replica.isClosing()
          || replica.lastApplied().index() < 0 // An unloaded state lacks the archive's position.
          || !LifeCycle.States.STARTING_OR_RUNNING.contains(d.getInfo().getLifeCycleState())
          || replica.snapshots().files().isInstalling()) {
        return false;
      }
      long index =
          Math.min(replica.snapshots().files().latestIndex(), replica.lastApplied().index());
      try {
        if (!replica.isNearlyLowOnDisk()) { // There, space matters more than a pause.
          linkObsoleteSegments(replica, index);
        }
        long limit = replica.purgeLimit(directories.of(replica.group()).log(), index);
        var unused = d.getRaftLog().purge(limit); // Ratis logs a failure.
      } catch (IllegalStateException e) {
        log.debug("the log closed before it was purged: group={}", replica.group(), e);
      }
      return true;
    }

    private void linkObsoleteSegments(Replica replica, long index) {
      long lastObsolete = replica.purgeLimit(directories.of(replica.group()).log(), index);
      try {
        directories.of(replica.group()).fileDeleter().linkUpTo(lastObsolete);
      } catch (IOException e) {
        log.warn(
            "cannot hard-link compacted log segments for background deletion; Ratis deletes"
                + " them directly, which may briefly delay writes: group={}",
            replica.group(),
            e);
      }
    }

    private void deleteObsoleteFiles(Replica replica) {
      GroupDirectory directory = directories.of(replica.group());
      try {
        directory
            .snapshots()
            .removeOld(
                replica.isNearlyLowOnDisk() ? 1 : SnapshotFiles.RETAINED,
                replica.snapshotsBeingSent());
        directory
            .fileDeleter()
            .deleteLinks(
                PURGE_TIMEOUT,
                PAUSE_BETWEEN_FILES,
                () -> closing || replica.isClosing(),
                Thread::sleep);
      } catch (IOException e) {
        log.warn(
            "cannot delete old snapshots or compacted log segments, retrying after the next"
                + " snapshot: group={}",
            replica.group(),
            e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    @Override
    public void suspectDamagedFiles(Replica replica) {
      scrubber.suspect(replica);
    }

    @Override
    public CompletableFuture<LogPosition> takeVerified(Replica replica) {
      return takeSnapshot(replica.group());
    }

    @Override
    public Executor writer() {
      return snapshotWriter;
    }

    @Override
    public void stepDown(Replica replica, String reason) {
      if (closing || !replica.isLeader()) {
        return;
      }
      log.info(
          "stepping down as leader: group={} term={} reason={}",
          replica.group(),
          replica.currentTerm(),
          reason);
      CompletableFuture<Void> down = RaftHost.this.stepDown(replica.group());
      var unused =
          down.exceptionally(e -> {
            log.warn(
                "cannot step down as leader: group={}. If the group stays unavailable, restart"
                    + " this node",
                replica.group(),
                e);
            return null;
          });
    }
  }

  // ---------------------------------------------------------------------------------------------------------------------- close

  /**
   * Closes all replicas: stops proposals, finishes or drops snapshots in progress, lets Ratis apply
   * committed entries and close its logs, raises the durability markers to the log ends, and drains
   * the loops.
   */
  @Override
  public void close() {
    if (closing) {
      return;
    }
    closing = true;
    FsyncOnlyRatisMetrics.forget(self);
    replicas.values().forEach(Replica::closing);
    watchdog.close();
    scrubber.close();
    snapshotWriter.shutdown();
    awaitQuietly(snapshotWriter, SNAPSHOT_CLOSE_WAIT);
    if (closeRatis()) {
      replicas.values().forEach(watchdog::raiseMarker);
    }
    journal.close();
    replicas.values().forEach(Replica::close);
    backgroundExecutor.shutdown();
    awaitQuietly(backgroundExecutor, SNAPSHOT_CLOSE_WAIT);
    log.info("closed the Raft server: node={}", self.brief());
  }

  /**
   * Whether Ratis has closed in time. If not, it is safe to continue: acknowledged entries are on
   * disk, and the process is exiting. The durability markers then keep their last values.
   */
  private boolean closeRatis() {
    Thread closer =
        new Thread(
            () -> {
              try {
                server.close();
              } catch (IOException e) {
                log.warn(
                    "cannot close Ratis cleanly, continuing shutdown; acknowledged writes"
                        + " are on disk: node={}",
                    self.brief(),
                    e);
              }
            },
            "flotilla-raft-close-" + self.brief());
    closer.setDaemon(true);
    closer.start();
    try {
      if (closer.join(RATIS_CLOSE_WAIT)) {
        return true;
      }
      log.error(
          "Ratis did not close in time, continuing shutdown; acknowledged writes are on"
              + " disk: node={} timeoutSeconds={}",
          self.brief(),
          RATIS_CLOSE_WAIT.toSeconds());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return false;
  }

  private static void awaitQuietly(ExecutorService executor, Duration wait) {
    try {
      if (!executor.awaitTermination(wait.toMillis(), TimeUnit.MILLISECONDS)) {
        executor.shutdownNow();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public String toString() {
    return "RaftHost of " + self.brief() + " with " + Objects.toString(replicas.keySet());
  }
}
