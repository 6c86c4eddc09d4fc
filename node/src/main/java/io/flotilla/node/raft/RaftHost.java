package io.flotilla.node.raft;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.LogPosition;
import io.flotilla.node.proposal.ShardLog;
import io.flotilla.node.proposal.ShardLoop;
import io.flotilla.statemachine.metadata.NodeId;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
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
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.StateMachine;
import org.apache.ratis.util.ExitUtils;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node's Raft server: one Ratis server with a replica per group, shards and metadata alike.
 *
 * <p>Life: {@link #open} inspects what is on disk ({@link LogPreflight}), opens every group that it
 * finds and begins to take part in Raft; {@link #createGroup} makes a group's first replicas,
 * {@link #joinEmpty} an empty one that a leader will fill once it was added by {@link
 * #changeMembers}; {@link #close} ends all in order. Nothing else ever makes a group: an empty
 * directory stays empty until somebody who knows the cluster says otherwise.
 *
 * <p>Changes of members and of leaders answer by futures, which fail with {@link
 * MembershipException}; they may complete on threads of Ratis, so whoever goes on from them must
 * not block there. All methods may be called from any thread.
 */
public final class RaftHost implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(RaftHost.class);

  /** How long Ratis' apply thread may take to notice that a snapshot is durable. */
  private static final Duration SNAPSHOT_REPORT_TIMEOUT = Duration.ofSeconds(30);

  /** How long the log's thread may take to delete the segments that a snapshot made superfluous. */
  private static final Duration PURGE_PATIENCE = Duration.ofSeconds(10);

  /** Between two files whose room is given back, each some ten milliseconds of work. */
  private static final Duration REST_BETWEEN_FILES = Duration.ofMillis(50);

  /** How long closing waits for a snapshot that is being written. */
  private static final Duration SNAPSHOT_CLOSE_WAIT = Duration.ofSeconds(5);

  /** Ratis applies what is committed before it closes, which takes seconds on a busy machine. */
  private static final Duration RATIS_CLOSE_WAIT = Duration.ofSeconds(30);

  private final NodeId self;
  private final RaftSettings settings;
  private final MachineFactory machines;
  private final Halt halt;
  private final RaftCounters counters = new RaftCounters();
  private final Map<GroupId, Replica> replicas = new ConcurrentHashMap<>();
  private final GroupFolders folders;
  private final ExecutorService snapshotWriter;
  private final ExecutorService chores;
  private final RatisRequests requests;
  private final FirstElections firstElections;
  private final RaftServer server;
  private final GroupChanges changes;
  private final Watchdog watchdog;
  private volatile boolean closing;

  /**
   * Opens the server with all groups that its directory holds.
   *
   * @throws UntrustedDataException if a replica's files are not what this node once acknowledged
   * @throws IOException if the directory or the address cannot be used
   */
  public static RaftHost open(RaftHostOptions options, MachineFactory machines, Halt halt)
      throws IOException {
    RaftHost opened = new RaftHost(options, machines, halt);
    try {
      RatisQuietMetrics.timeFsyncs(opened.self, opened.counters.fsyncs);
      opened.start(options);
      return opened;
    } catch (IOException | RuntimeException | Error e) {
      opened.close();
      throw e;
    }
  }

  private RaftHost(RaftHostOptions options, MachineFactory machines, Halt halt) throws IOException {
    this.self = options.self();
    this.settings = options.settings();
    this.machines = machines;
    this.halt = halt;
    RaftLinks links = options.links();
    InetSocketAddress address = new InetSocketAddress(options.host(), options.port());
    if (links == null) {
      probe(options);
    }
    this.folders = new GroupFolders(options.dir(), change -> {});
    for (GroupId leaving : options.leaving()) {
      folders.takeAway(leaving);
    }
    folders.inspect(settings.entryBytesMax());
    folders.keepVotes(links != null);
    this.snapshotWriter =
        Executors.newSingleThreadExecutor(threads("flotilla-snapshots-" + self.brief()));
    this.chores = Executors.newCachedThreadPool(threads("flotilla-raft-chores-" + self.brief()));
    this.requests = new RatisRequests(RaftPeerId.valueOf(self.hex()), chores);
    this.firstElections =
        new FirstElections(settings, self, options.firstLeaders(), folders.isEmpty());
    this.server =
        RaftServer.newBuilder()
            .setServerId(requests.peerId())
            .setParameters(
                links == null
                    ? GrpcProof.install(options.secret())
                    : LinkedTransport.parameters(links, address))
            .setProperties(
                RatisSettings.properties(
                    settings, options.host(), options.port(), options.dir().toAbsolutePath()))
            .setStateMachineRegistry(this::machine)
            .setOption(RaftStorage.StartupOption.RECOVER)
            .build();
    this.changes = new GroupChanges(this, server, requests, folders, settings);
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
   * Fails with the plain words of the platform if the address cannot be had, before anything is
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
      RaftHostOptions options, @Nullable Object why, Throwable cause) {
    return new IOException(
        "the Raft server cannot listen on " + options.host() + ":" + options.port() + ": " + why,
        cause);
  }

  private void start(RaftHostOptions options) throws IOException {
    // Else Ratis ends the process without a word of ours if it cannot listen.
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
    watchdog.start();
    RaftLinks links = options.links();
    if (links != null) {
      links.onLost(
          node -> replicas.values().forEach(replica -> EarlyElection.maybeBegin(replica, node)));
    }
    chores.execute(this::finishRemovals);
    log.info("node {}: {} groups open", self.brief(), replicas.size());
  }

  /** Deletes what was taken away of removed groups; takes as long as its files are large. */
  void finishRemovals() {
    try {
      folders.finishRemovals();
    } catch (IOException e) {
      log.warn("node {}: what is left of removed groups stays for a while", self.brief(), e);
    }
  }

  /** What first went wrong. */
  public static Throwable rootOf(Throwable e) {
    Throwable root = e;
    while (root.getCause() != null) {
      root = root.getCause();
    }
    return root;
  }

  /** Ratis opens a group: makes its replica. */
  private StateMachine machine(RaftGroupId id) {
    GroupId group = new GroupId(id.getUuid());
    GroupFolder folder = folders.of(group);
    Replica replica =
        new Replica(
            group,
            self,
            requests,
            settings,
            machines,
            new Reporter(),
            folder.snapshots(),
            counters,
            halt);
    replicas.put(group, replica);
    return new RatisMachine(replica, folder, folder.snapshots(), firstElections);
  }

  // ------------------------------------------------------------------------------------------------------------------- reading

  /** The longest message that links must carry. */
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

  /** What the groups of this node have done since it was opened. */
  public RaftCounters counters() {
    return counters;
  }

  /** What a group has on this node's disk, which is asked: it may block. */
  public GroupFiles files(GroupId group) {
    return replicas.containsKey(group) ? GroupFiles.of(folders.of(group)) : GroupFiles.NONE;
  }

  /**
   * How a group stands on this node, or null if it holds no replica of it, or one that is being
   * closed: of a closed log Ratis says nothing.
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
      return null; // Its log was closed since.
    }
  }

  /**
   * For how long entries of a group that this node leads have waited while none was committed, in
   * milliseconds; 0 if none waits, or another leads. A majority takes them in a moment, so seconds
   * mean that there is none, or that something is wrong.
   */
  public long waitsMillis(GroupId group) {
    Replica replica = replicas.get(group);
    return replica == null ? 0 : watchdog.waitsMillis(replica);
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
        watchdog.waitsMillis(replica),
        folders.of(group).snapshots().latestIndex(),
        peers(members, RaftPeerRole.FOLLOWER),
        peers(members, RaftPeerRole.LISTENER),
        followers);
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

  // ----------------------------------------------------------------------------------------------------------- groups come and go

  /**
   * Makes the first replica of a new group here; every first member must be told the same.
   *
   * @param voters the members that vote, this node among the members
   * @param listeners the members that only follow
   */
  public CompletableFuture<Void> createGroup(
      GroupId group, Collection<Peer> voters, Collection<Peer> listeners) {
    return changes.create(group, voters, listeners);
  }

  /**
   * Makes an empty replica of an existing group here, which votes for nobody until the group's
   * leader has made it a member.
   */
  public CompletableFuture<Void> joinEmpty(GroupId group) {
    return changes.joinEmpty(group);
  }

  /**
   * The same where this node may have been a member before, behind a {@link Floor}. A replica that
   * is still here is opened anew, with all that it has.
   */
  public CompletableFuture<Void> joinAgain(GroupId group, LogPosition floor) {
    return changes.joinAgain(group, floor);
  }

  /**
   * Restarts a replica, with its data, if it has shut down on learning that it is no member. Until
   * then no leader can add it again.
   */
  public CompletableFuture<Void> reopenIfRemoved(GroupId group) {
    return changes.reopenIfRemoved(group);
  }

  /** Whether the replica has its {@link Floor} on disk, and so outlives a restart. */
  public boolean isFilled(GroupId group) throws IOException {
    GroupStatus status = status(group);
    return status != null
        && folders.of(group).floor().isReachedBy(Math.max(status.flushed(), status.snapshot()));
  }

  /**
   * Closes this node's replica of a group, after the group has committed that this node is no
   * member any more.
   *
   * @param wipe whether its data is deleted; else it is moved to the folder of removed groups
   */
  public CompletableFuture<Void> removeGroup(GroupId group, boolean wipe) {
    return changes.remove(group, wipe);
  }

  // -------------------------------------------------------------------------------------------------------------------- members

  /** The members of a group: those that vote, and those that only follow. */
  public record Members(List<Peer> voters, List<Peer> listeners) {
    public Members {
      voters = List.copyOf(voters);
      listeners = List.copyOf(listeners);
    }

    /** These and more; whoever is a member already gets the part that is given here. */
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
   * Adds members, on the leader only. A new member must have joined empty; the change waits until
   * it has caught up.
   *
   * @param voters members to add that vote; a listener among them becomes a voter
   * @param listeners members to add that only follow
   */
  public CompletableFuture<Void> addMembers(
      GroupId group, Collection<Peer> voters, Collection<Peer> listeners) {
    return changes.addMembers(group, voters, listeners);
  }

  /**
   * Changes the members if they are those that the caller knows, on the leader only. One change at
   * a time; the leader itself must stay a voter: transfer the leadership first. Voters come and go
   * one by one, so a change that fails may be half done.
   */
  public CompletableFuture<Void> changeMembers(GroupId group, Members expected, Members wanted) {
    return changes.changeMembers(group, expected, wanted);
  }

  /** Hands leadership over to a voter, on the leader only; completes when it leads. */
  public CompletableFuture<Void> transferLeadership(GroupId group, NodeId target) {
    return changes.transferLeadership(group, target);
  }

  /** Makes the local replica step down if it leads. */
  public CompletableFuture<Void> stepDown(GroupId group) {
    return changes.stepDown(group);
  }

  /**
   * Takes a snapshot of the local replica now.
   *
   * @return its position, when it is durable
   */
  public CompletableFuture<LogPosition> takeSnapshot(GroupId group) {
    Replica replica = replicas.get(group);
    return replica == null ? GroupChanges.noReplica(group) : replica.snapshots().request();
  }

  /**
   * Appoints a snapshot of this node's replica that begins at exactly one entry to come.
   *
   * @param due whether the entry that was applied last is that one; asked on the replica's loop
   * @param patience how long it may be until the entry comes
   */
  public SnapshotAppointment appointSnapshot(
      GroupId group, BooleanSupplier due, Duration patience) {
    SnapshotAppointment appointment =
        new SnapshotAppointment(due, System.nanoTime() + patience.toNanos());
    Replica replica = replicas.get(group);
    if (replica == null) {
      appointment.fail(new IOException("this node has no replica of group " + group));
    } else {
      replica.snapshots().appoint(appointment);
    }
    return appointment;
  }

  // ---------------------------------------------------------------------------------------------------- for watchdog and replicas

  Collection<Replica> replicas() {
    return replicas.values();
  }

  @Nullable Replica replica(GroupId group) {
    return replicas.get(group);
  }

  /** The replica is no longer this node's; returns it, if there was one. */
  @Nullable Replica forget(GroupId group) {
    return replicas.remove(group);
  }

  DurabilityMarker marker(Replica replica) {
    return folders.of(replica.group()).marker();
  }

  Path logFolder(Replica replica) {
    return folders.of(replica.group()).log();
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

  Executor chores() {
    return chores;
  }

  private final class Reporter implements Snapshots.Reporter {
    @Override
    public void snapshotWritten(Replica replica, long index) {
      if (closing || replica.isClosing()) {
        return;
      }
      RaftServer.Division division = replica.division();
      if (division != null && division.getInfo().getLifeCycleState() == LifeCycle.State.STARTING) {
        removeSpent(replica); // Ratis purges no log of a replica that it takes for being filled.
        return;
      }
      keepSpentSegments(replica, index);
      CompletableFuture<Void> told =
          RatisRequests.answer(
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
        told.join();
      } catch (CompletionException e) {
        // The snapshot is whole and is told with the next one; only the log stays longer.
        log.warn("group {}: Ratis was not told of a snapshot", replica.group(), e.getCause());
      }
      removeSpent(replica);
    }

    @Override
    public void removeSpent(Replica replica) {
      try {
        chores.execute(() -> removeSpentFiles(replica));
      } catch (RejectedExecutionException e) {
        return; // the node closes: the next one to open the group does it
      }
    }

    private void keepSpentSegments(Replica replica, long index) {
      RaftServer.Division division = replica.division();
      if (division == null) {
        return;
      }
      long lastSpent =
          Math.min(index, division.getRaftLog().getNextIndex() - 1 - settings.preservedEntries());
      try {
        folders.of(replica.group()).spentSegments().keep(lastSpent);
      } catch (IOException e) {
        log.warn("group {}: spent log segments get no second name", replica.group(), e);
      }
    }

    private void removeSpentFiles(Replica replica) {
      GroupFolder folder = folders.of(replica.group());
      try {
        folder.snapshots().removeOld();
        folder
            .spentSegments()
            .remove(
                PURGE_PATIENCE,
                REST_BETWEEN_FILES,
                () -> closing || replica.isClosing(),
                Thread::sleep);
      } catch (IOException e) {
        log.warn("group {}: spent files stay for a while", replica.group(), e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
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
          "group {}: steps down at term {}: {}", replica.group(), replica.currentTerm(), reason);
      CompletableFuture<Void> down = RaftHost.this.stepDown(replica.group());
      var unused =
          down.exceptionally(e -> {
            log.warn("group {}: could not step down", replica.group(), e);
            return null;
          });
    }
  }

  // ---------------------------------------------------------------------------------------------------------------------- close

  /**
   * Ends all replicas: no more proposals; snapshots under way are finished or dropped; Ratis
   * applies what is committed and closes its logs; the durability markers are raised to their ends;
   * the loops run what is queued.
   */
  @Override
  public void close() {
    if (closing) {
      return;
    }
    closing = true;
    RatisQuietMetrics.forget(self);
    replicas.values().forEach(Replica::closing);
    watchdog.close();
    snapshotWriter.shutdown();
    awaitQuietly(snapshotWriter, SNAPSHOT_CLOSE_WAIT);
    if (closeRatis()) {
      replicas.values().forEach(watchdog::raiseMarker);
    }
    replicas.values().forEach(Replica::close);
    chores.shutdown();
    awaitQuietly(chores, SNAPSHOT_CLOSE_WAIT);
    log.info("node {}: closed", self.brief());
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
                log.warn("node {}: closing Ratis", self.brief(), e);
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
          "node {}: Ratis has not closed within {} s and is left to itself",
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
