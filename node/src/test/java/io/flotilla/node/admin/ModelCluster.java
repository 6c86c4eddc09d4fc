package io.flotilla.node.admin;

import io.flotilla.node.audit.Audit;
import io.flotilla.node.backup.LocalBackupSnapshots;
import io.flotilla.node.clusterwide.MetadataMemory;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consistency.ConsistencyCheckStats;
import io.flotilla.node.descriptors.TestDescriptors;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.BackupHandler;
import io.flotilla.node.rpc.ChangeHandler;
import io.flotilla.node.rpc.ClusterClients;
import io.flotilla.node.rpc.ConsistencyCheckHandler;
import io.flotilla.node.rpc.DivergenceReportHandler;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.rpc.ImportHandler;
import io.flotilla.node.rpc.LocalNode;
import io.flotilla.node.rpc.MembershipHandler;
import io.flotilla.node.rpc.MigrationHandler;
import io.flotilla.node.rpc.ReplicaHandler;
import io.flotilla.node.rpc.SettingsHandler;
import io.flotilla.node.rpc.StatusHandler;
import io.flotilla.node.rpc.TransactionHandler;
import io.flotilla.node.timing.MajorityClock;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.PortTls;
import io.flotilla.proto.admin.Diagnostics;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.ImportUsersResponse;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.ReplicaRole;
import io.flotilla.proto.admin.ReplicaStatus;
import io.flotilla.proto.admin.Setting;
import io.flotilla.proto.console.HistoryRequest;
import io.flotilla.proto.console.NodeHistory;
import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.metadata.FormCluster;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.MetadataVerdict;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.SlotRange;
import io.flotilla.proto.nodes.AdoptRequest;
import io.flotilla.proto.nodes.ChangeMembersRequest;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.proto.nodes.LocalStatusResponse;
import io.flotilla.proto.nodes.MoveStanding;
import io.flotilla.proto.nodes.SurveyResponse;
import io.flotilla.proto.nodes.WeighResponse;
import io.flotilla.proto.transactions.TransactionReport;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.statemachine.metadata.MetadataStateMachine;
import io.flotilla.statemachine.snapshot.Digest;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.testing.TestPorts;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Cluster model without Raft: real admin services on real ports, a real metadata state machine, and
 * groups reduced to voters, listeners and a leader.
 *
 * <p>It has three nodes, n1 to n3, and two shards replicated on all of them or on the first few; n1
 * leads every group. A {@link #fault} may throw before or after each mutating step.
 */
final class ModelCluster implements AutoCloseable {
  static final GroupId METADATA = new GroupId(new UUID(1, 1));
  static final String CLUSTER = "c".repeat(40);

  private static final ChangeHandler NO_CHANGES =
      (ChangeHandler)
          Proxy.newProxyInstance(
              ChangeHandler.class.getClassLoader(),
              new Class<?>[] {ChangeHandler.class},
              (proxy, method, arguments) -> {
                throw new UnsupportedOperationException("the model has no Redis replicas");
              });

  /** A group's state, shared by all its members. */
  static final class Group {
    final List<String> voters = new ArrayList<>();
    final List<String> listeners = new ArrayList<>();
    final Set<String> open = new HashSet<>();
    String leader = "";

    /** How long its leader's entries have been pending. */
    long waitsMillis;
  }

  final Map<GroupId, Group> groups = new LinkedHashMap<>();
  final Map<String, Process> processes = new LinkedHashMap<>();
  final MetadataStateMachine metadata = new MetadataStateMachine();
  final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
  final GrpcNodeClient nodeClient = new GrpcNodeClient(null, executor, PortTls.PLAIN);
  final LeaderHints hints = new LeaderHints();

  /** Called with the name of each step, and whether it is done yet. */
  volatile BiConsumer<String, Boolean> fault = (step, done) -> {};

  volatile boolean rejectsTransfers;

  private long index;

  ModelCluster() throws IOException {
    this(3);
  }

  /**
   * Creates the cluster.
   *
   * @param replicas number of replicas per shard
   */
  ModelCluster(int replicas) throws IOException {
    FormCluster.Builder form =
        FormCluster.newBuilder().setClusterId(CLUSTER).setFeatureLevel(1).setHashKey0(1);
    Group all = new Group();
    groups.put(METADATA, all);
    for (int i = 1; i <= 3; i++) {
      Process process = start(id(i), "n" + i, 0);
      process.member = true;
      form.addNodes(process.node.toBuilder().setMetadataVoter(true));
      all.voters.add(id(i));
      all.open.add(id(i));
    }
    all.leader = id(1);
    for (int s = 0; s < 2; s++) {
      GroupId group = new GroupId(new UUID(2, s));
      Group shard = new Group();
      shard.voters.addAll(all.voters.subList(0, replicas));
      shard.open.addAll(shard.voters);
      shard.leader = id(1);
      groups.put(group, shard);
      form.addShards(
          Shard.newBuilder()
              .setId(String.valueOf(s).repeat(40))
              .setNumber(s)
              .setGroupId(group.toString())
              .addAllReplicas(shard.voters));
      form.addSlots(
          OwnedSlots.newBuilder()
              .setShardNumber(s)
              .setRange(SlotRange.newBuilder().setFirst(8192 * s).setLast(8192 * s + 8191)));
    }
    apply(MetadataEntry.newBuilder().setFormCluster(form).build());
  }

  static String id(int number) {
    return String.format("%040x", number);
  }

  synchronized ApplyResult apply(MetadataEntry entry) {
    return metadata.apply(++index, entry);
  }

  synchronized MetadataState state() {
    return metadata.state();
  }

  /** Changes the metadata as the admin service does, including injected faults. */
  ApplyResult change(MetadataEntry entry) {
    String step = entry.getChangeCase().name();
    fault.accept(step, false);
    ApplyResult result = apply(entry);
    fault.accept(step, true);
    return switch (result) {
      case ApplyResult.Applied a -> a;
      case ApplyResult.Already a -> a;
      case ApplyResult.Conflict c -> throw new AdminException(Kind.ABORTED, "conflict", c.reason());
      case ApplyResult.Invalid i -> throw new AdminException(Kind.INVALID, "invalid", i.reason());
    };
  }

  Process process(String id) {
    return Objects.requireNonNull(processes.get(id), id);
  }

  Group group(GroupId id) {
    return Objects.requireNonNull(groups.get(id), id::toString);
  }

  /** Starts a process; port 0 selects a free port. */
  Process start(String id, String name, int port) throws IOException {
    Process process = new Process(id, name, port == 0 ? TestPorts.one() : port);
    processes.put(id, process);
    return process;
  }

  /** Kills a process and moves its leaderships to other nodes. */
  void kill(String id) {
    process(id).server.close();
    processes.remove(id);
    for (Group group : groups.values()) {
      if (group.leader.equals(id)) {
        group.leader = group.voters.stream().filter(processes::containsKey).findFirst().orElse("");
      }
    }
  }

  @Override
  public void close() {
    nodeClient.close();
    processes.values().forEach(p -> p.server.close());
    executor.shutdownNow();
  }

  /** A running node. */
  final class Process
      implements StatusHandler,
          MembershipHandler,
          ReplicaHandler,
          ConsistencyCheckHandler,
          DivergenceReportHandler,
          ImportHandler,
          BackupHandler,
          MigrationHandler,
          SettingsHandler,
          TransactionHandler {
    private volatile boolean drained;
    final ConsistencyCheckStats verified = new ConsistencyCheckStats();
    final Node node;
    final int port;
    final ClusterClients clients;
    private final AdminServer server;
    volatile boolean member;

    /** Log entries that it is configured to skip. */
    final List<String> skippedEntries = new ArrayList<>();

    volatile boolean loading;

    /** The value that {@link #digest} returns; null simulates no response. */
    volatile @Nullable String digest = "d1";

    /** The membership that it reports with a digest; an earlier version reports none. */
    volatile String members = "";

    /** The log index that it reports for its digest. */
    volatile long digestedAt = 99;

    /** Timeout of the most recent snapshot request. */
    volatile Duration snapshotTimeout = Duration.ZERO;

    /** How many CHECK entries it has committed. */
    final AtomicInteger checks = new AtomicInteger();

    /** Groups in which it was notified that it is outvoted. */
    final List<GroupId> suspicions = new CopyOnWriteArrayList<>();

    /** Its Flotilla version. */
    volatile String version = "1";

    Process(String id, String name, int port) throws IOException {
      this.port = port;
      var endpoint =
          io.flotilla.proto.metadata.Endpoint.newBuilder().setHost("127.0.0.1").setPort(port);
      this.node =
          Node.newBuilder()
              .setId(id)
              .setName(name)
              .setClient(endpoint)
              .setRaft(endpoint)
              .setPeer(endpoint)
              .setAdmin(endpoint)
              .setHttp(endpoint)
              .setFeatureLevel(1)
              .build();
      LocalNode local =
          new LocalNode(this, this, this, this, this, this, this, this, this, this, NO_CHANGES);
      this.clients =
          new ClusterClients(
              this,
              this,
              this,
              nodeClient,
              new MajorityClock(System::nanoTime, System::currentTimeMillis),
              new MetadataMemory(new MemoryPool(1 << 30)),
              executor);
      AdminService service =
          new AdminService(
              local,
              clients,
              executor,
              group -> verified,
              Diagnostics::getDefaultInstance,
              kind -> {});
      this.server =
          new AdminServer(
              new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
              ClusterSecret.NONE,
              Audit.NONE,
              caller -> Optional.empty(),
              local,
              clients,
              service,
              List.of(),
              executor,
              PortTls.PLAIN,
              HeapPlan.ofProcess(),
              TestDescriptors.ample().admin());
      server.start();
    }

    @Override
    public long spareHeapBytes() {
      return 0;
    }

    @Override
    public Identity identity() {
      return Identity.newBuilder()
          .setNodeId(node.getId())
          .setName(node.getName())
          .setVersion(version)
          .setPhase(drained ? NodePhase.NODE_PHASE_DRAINED : NodePhase.NODE_PHASE_SERVING)
          .build();
    }

    @Override
    public Greeting greet(GreetRequest request) {
      return Greeting.newBuilder().setNode(node).setClusterId(member ? CLUSTER : "").build();
    }

    @Override
    public String joinState() {
      return "waiting for member n3 to respond";
    }

    @Override
    public Node adopt(AdoptRequest request) {
      fault.accept("adopt", false);
      member = true;
      group(METADATA).open.add(node.getId());
      fault.accept("adopt", true);
      return node;
    }

    @Override
    public FormationPlan init(List<Endpoint> admins, int shards, int replicas) {
      throw new AssertionError("not here");
    }

    @Override
    public void stop(Duration snapshotTimeout) {}

    @Override
    public MetadataVerdict propose(MetadataEntry entry, Duration timeout) {
      return apply(entry).message();
    }

    @Override
    public NodeHistory history(HistoryRequest request) {
      return NodeHistory.getDefaultInstance();
    }

    @Override
    public LocalStatusResponse status() {
      if (loading) {
        throw new AdminException(Kind.FAILED_PRECONDITION, "unformed", "no replica is open yet");
      }
      LocalStatusResponse.Builder b = LocalStatusResponse.newBuilder();
      b.getNodeBuilder()
          .setNodeId(node.getId())
          .setName(node.getName())
          .setReachable(true)
          .setFeatureLevel(node.getFeatureLevel())
          .addAllPassEntries(skippedEntries);
      groups.forEach((id, group) -> {
        if (group.open.contains(node.getId())) {
          boolean leads = group.leader.equals(node.getId());
          b.addReplicas(
              LocalStatusResponse.LocalReplica.newBuilder()
                  .setGroupId(id.toString())
                  .setReady(leads)
                  .setLeaderId(group.leader)
                  .setLeaderTerm(1)
                  .addAllVoters(group.voters)
                  .addAllListeners(group.listeners)
                  .setStatus(
                      ReplicaStatus.newBuilder()
                          .setNodeId(node.getId())
                          .setReachable(true)
                          .setVoter(group.voters.contains(node.getId()))
                          .setWaitsMillis(leads ? group.waitsMillis : 0)
                          .setRole(
                              leads
                                  ? ReplicaRole.REPLICA_ROLE_LEADER
                                  : ReplicaRole.REPLICA_ROLE_FOLLOWER)));
        }
      });
      return b.build();
    }

    @Override
    public LogPosition check(GroupId id, long checkId, Duration timeout) {
      if (!group(id).leader.equals(node.getId())) {
        throw new AdminException(Kind.FAILED_PRECONDITION, "not-leader", "not here");
      }
      checks.incrementAndGet();
      return new LogPosition(1, 99);
    }

    @Override
    public Digest digest(GroupId id, long checkId, long checkIndex, Duration timeout) {
      String hex = digest;
      if (hex == null || !group(id).open.contains(node.getId())) {
        throw new AdminException(Kind.UNAVAILABLE, "busy", "no digest in time");
      }
      return new Digest(digestedAt, hex, members);
    }

    @Override
    public void verifySuspectedReplica(GroupId id, long checkId, long index) {
      suspicions.add(id);
    }

    @Override
    public long snapshot(GroupId id, Duration timeout) {
      if (!group(id).open.contains(node.getId())) {
        throw new AdminException(Kind.NOT_FOUND, "no-replica", "none here");
      }
      snapshotTimeout = timeout;
      return 77;
    }

    @Override
    public void transferLeadership(GroupId id, NodeId to, Duration timeout) {
      if (rejectsTransfers) {
        throw new AdminException(
            Kind.FAILED_PRECONDITION, "busy", "another transfer is in progress");
      }
      group(id).leader = to.hex();
    }

    @Override
    public void openReplica(GroupId id) {
      fault.accept("open", false);
      group(id).open.add(node.getId());
      fault.accept("open", true);
    }

    @Override
    public void closeReplica(GroupId id) {
      group(id).open.remove(node.getId());
    }

    @Override
    public LogPosition rebuild(GroupId id, String nodeId, boolean add) {
      throw new UnsupportedOperationException("the model has no files to damage");
    }

    @Override
    public void changeMembers(ChangeMembersRequest request, Duration timeout) {
      fault.accept("members", false);
      Group group = group(new GroupId(UUID.fromString(request.getGroupId())));
      List<String> wanted = request.getVotersList().stream().map(Node::getId).toList();
      if (!group.leader.equals(node.getId()) || !wanted.contains(node.getId())) {
        throw new AdminException(
            Kind.FAILED_PRECONDITION, "not-allowed", "not the leader, or itself");
      }
      if (!Set.copyOf(group.voters).equals(Set.copyOf(request.getExpectedVotersList()))
          || !Set.copyOf(group.listeners).equals(Set.copyOf(request.getExpectedListenersList()))) {
        throw new AdminException(Kind.ABORTED, "different-members", "other members");
      }
      // Mirrors the Raft server's rule: a majority of the new voters must be old voters.
      long added = wanted.stream().filter(w -> !group.voters.contains(w)).count();
      if (2 * added >= wanted.size() && !(group.voters.size() == 1 && wanted.size() == 2)) {
        throw new AdminException(
            Kind.FAILED_PRECONDITION, "not-allowed", "half would be new at once");
      }
      for (String each : wanted) {
        if (!group.open.contains(each) && !group.voters.contains(each)) {
          throw new AdminException(
              Kind.FAILED_PRECONDITION, "new-member-too-slow", "it is not open");
        }
      }
      group.voters.clear();
      group.voters.addAll(wanted);
      group.listeners.clear();
      request.getListenersList().forEach(l -> group.listeners.add(l.getId()));
      fault.accept("members", true);
    }

    @Override
    public LoadResponse load(LoadRequest request, Duration timeout) {
      throw new AdminException(Kind.FAILED_PRECONDITION, "no-keys", "a model holds no keys");
    }

    private static AdminException noSnapshot() {
      return new AdminException(Kind.FAILED_PRECONDITION, "no-cut", "a model holds no keys");
    }

    @Override
    public void scheduleBackupSnapshot(GroupId group, long snapshotId) {
      throw noSnapshot();
    }

    @Override
    public long holdWrites(GroupId group, long snapshotId, Duration maxDuration) {
      throw noSnapshot();
    }

    @Override
    public LogPosition commitBackupSnapshot(GroupId group, long snapshotId, Duration timeout) {
      throw noSnapshot();
    }

    @Override
    public TransactionReport report(boolean linearizable) {
      return TransactionReport.getDefaultInstance();
    }

    @Override
    public void applyStep(ShardId shard, TransactionStep step) {
      throw new UnsupportedOperationException();
    }

    @Override
    public LocalBackupSnapshots backupSnapshots() {
      throw noSnapshot();
    }

    @Override
    public MoveStanding commitMoveStep(GroupId group, MoveStep step, Duration timeout) {
      throw new UnsupportedOperationException();
    }

    @Override
    public WeighResponse weigh(SlotSet slots, Duration timeout) {
      throw new UnsupportedOperationException();
    }

    @Override
    public SurveyResponse survey(boolean load, Duration timeout) {
      throw new UnsupportedOperationException();
    }

    @Override
    public CommandTable commands() {
      throw new UnsupportedOperationException();
    }

    @Override
    public long maxMemoryBytes() {
      throw new UnsupportedOperationException();
    }

    @Override
    public int commandBytesMax() {
      return 8 << 20;
    }

    @Override
    public ImportUsersResponse importUsers(String file, boolean replaceAuthentication) {
      throw new UnsupportedOperationException();
    }

    @Override
    public int drain(boolean undrain) {
      drained = !undrain;
      return 0;
    }

    @Override
    public List<Setting> nodeSettings() {
      return List.of(Setting.newBuilder().setName("node.name").setValue(node.getName()).build());
    }
  }
}
