package io.flotilla.node.recovery;

import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.LogEntryId;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.config.RaftTransport;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.HistoryFile;
import io.flotilla.node.metadata.MetadataRpc;
import io.flotilla.node.metadata.UnsafeRecoveryVersions;
import io.flotilla.node.migration.UnsafeRecoverySlotCheck;
import io.flotilla.node.raft.Peer;
import io.flotilla.node.raft.SurvivingReplica;
import io.flotilla.node.raft.storage.GroupDirectory;
import io.flotilla.node.raft.storage.SurvivorStorage;
import io.flotilla.node.replicas.ReplicaRegistry;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.server.NodeExitCode;
import io.flotilla.node.server.SettingsMapping;
import io.flotilla.node.tls.NodeTls;
import io.flotilla.proto.history.GroupProgress;
import io.flotilla.proto.history.StoredHistory;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.statemachine.metadata.MetadataSnapshot;
import io.flotilla.statemachine.metadata.MetadataStateMachine;
import io.flotilla.statemachine.metadata.TopologySteps;
import io.flotilla.statemachine.snapshot.ChunkReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;

/**
 * Implements {@code flotilla unsafe-recover}: recovers a cluster that has permanently lost its
 * quorum from one surviving data directory.
 *
 * <pre>
 *   lock the directory · inspect the logs · probe all other nodes          repairs logs as startup does
 *   report what may be lost                                                stops here without --yes
 *   node.identity: new cluster id, abandoned nodes, "recovering"           the node cannot start
 *   the metadata log skips the indexes that shards have seen
 *   each group: this node is the only voter
 *   node.identity: done                                                    the node starts and serves
 * </pre>
 *
 * <p><b>Lost nodes must not rejoin.</b> They have the old cluster id, so they cannot communicate
 * with this node or with their replacements, and this node responds to their probes that their id
 * is retired. The new id is written first: under the old id, a node that is the only voter of its
 * groups and two nodes that still have the three-voter configuration would cause split brain.
 *
 * <p>If the process is killed between any two steps, the same command can be run again.
 */
public final class DirectoryRecovery {
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);
  private static final String IDENTITY = "node.identity";
  private static final int ID_BYTES = 20;

  /** Thrown when recovery is not possible, before it has begun. */
  private static final class RecoveryRejectedException extends Exception {
    private static final long serialVersionUID = 1L;

    RecoveryRejectedException(String reason) {
      super(reason);
    }
  }

  private final NodeConfig config;
  private final boolean confirmed;
  private final PrintStream out;
  private boolean logsInspected;

  public DirectoryRecovery(NodeConfig config, boolean confirmed, PrintStream out) {
    this.config = config;
    this.confirmed = confirmed;
    this.out = out;
  }

  /** Runs the recovery, or prints why it is not possible. */
  public NodeExitCode run(PrintStream err) {
    Path path = config.of(ConfigKeys.NODE_DIRECTORY);
    try {
      if (!Files.exists(path.resolve(IDENTITY))) {
        throw new RecoveryRejectedException(path + " is not a node's data directory");
      }
      try (DataDirectory directory = DataDirectory.open(path, config.of(ConfigKeys.NODE_NAME))) {
        return recover(directory);
      }
    } catch (RecoveryRejectedException | IOException | ConfigException e) {
      err.println("flotilla: " + e.getMessage() + ". " + unchanged());
      return NodeExitCode.DIRECTORY_UNUSABLE;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return NodeExitCode.HALTED;
    }
  }

  /** Inspecting the logs replays the journal into them and truncates torn writes. */
  private String unchanged() {
    return logsInspected
        ? "Nothing was changed, except for any log repairs that a normal start also makes."
        : "Nothing was changed.";
  }

  private NodeExitCode recover(DataDirectory directory)
      throws RecoveryRejectedException, IOException, InterruptedException, ConfigException {
    Membership membership = directory.membership();
    if (membership == null) {
      throw new RecoveryRejectedException("the node does not belong to a cluster yet");
    }
    String divergence = directory.divergenceReason();
    if (divergence != null) {
      throw new RecoveryRejectedException("the data must not be served: " + divergence);
    }
    if (config.of(ConfigKeys.RAFT_TRANSPORT) != RaftTransport.LINKS) {
      throw new RecoveryRejectedException(
          ConfigKeys.RAFT_TRANSPORT
              + " must be links: other transports cannot identify lost nodes that return");
    }
    logsInspected = true;
    try (SurvivorStorage storage =
        new SurvivorStorage(
            directory.raft(), SettingsMapping.raftSettings(config).entryBytesMax())) {
      return recover(directory, membership, storage);
    }
  }

  private NodeExitCode recover(
      DataDirectory directory, Membership membership, SurvivorStorage storage)
      throws RecoveryRejectedException, IOException, InterruptedException, ConfigException {
    Map<GroupId, SurvivingReplica> held = new HashMap<>();
    for (GroupId group : ReplicaRegistry.counted(directory)) {
      GroupDirectory files = storage.open(group);
      if (files != null) {
        held.put(group, SurvivingReplica.of(files));
      }
    }
    SurvivingReplica metadata = held.get(ReplicaRegistry.groupId(membership.getMetadataGroupId()));
    if (metadata == null
        || (storage.isSalvaged(metadata.group()) && !hasAppliedEntries(directory, metadata))) {
      throw new RecoveryRejectedException(
          "the node has no complete replica of the metadata group: restore a backup");
    }
    MetadataState state = metadata(metadata);
    printDamage(storage, metadata, "the metadata group");
    for (Shard shard : state.getShardsList()) {
      boolean isMember =
          shard.getReplicasList().contains(directory.nodeId().hex())
              || TopologySteps.successor(state.getNodesList()).isPresent();
      if (!isMember || !held.containsKey(ReplicaRegistry.groupId(shard.getGroupId()))) {
        throw new RecoveryRejectedException(
            "the node has no complete replica of shard "
                + shard.getNumber()
                + ": run unsafe-recover on a node that has a replica of every shard, or"
                + " restore a backup");
      }
    }
    String self = directory.nodeId().hex();
    List<Node> others =
        state.getNodesList().stream().filter(node -> !node.getId().equals(self)).toList();
    if (others.isEmpty()) {
      throw new RecoveryRejectedException(
          "the node is the only member of its cluster: start it normally");
    }
    rejectIfAnyAlive(membership, others);
    UnsafeRecoveryVersions versions = UnsafeRecoveryVersions.NONE;
    for (Shard shard : state.getShardsList()) {
      SurvivingReplica replica = Objects.requireNonNull(held.get(ClusterViewBuilder.group(shard)));
      printDamage(storage, replica, "shard " + shard.getNumber());
      ShardStateMachine machine = slotsOf(replica, state.getFeatureLevel());
      versions = versions.including(machine);
      rejectIfLogsDisagree(state, shard, replica, machine);
    }
    printSummary(state, others, held);
    for (String what : versions.newerThan(state)) {
      out.println("The latest changes to the " + what + " are lost: check them after startup.");
    }
    if (!confirmed) {
      out.println(unchanged() + " To proceed, run the command again with --yes.");
      return NodeExitCode.USAGE;
    }
    if (!membership.getRecovering()) {
      directory.beginRecovery(newId(), others.stream().map(Node::getId).toList());
    }
    Optional<MetadataState> renumbered = versions.renumber(state, metadata.last().index());
    if (renumbered.isPresent()) {
      metadata.skipTo(renumbered.get().getVersion(), MetadataSnapshot.encode(renumbered.get()));
    }
    Peer me =
        new Peer(
            directory.nodeId(),
            config.advertised(ConfigKeys.LISTEN_RAFT, ConfigKeys.ADVERTISE_RAFT).host(),
            config.advertised(ConfigKeys.LISTEN_RAFT, ConfigKeys.ADVERTISE_RAFT).port());
    for (SurvivingReplica replica : held.values()) {
      replica.becomeOnlyVoter(me);
      storage.commit(replica.group());
    }
    directory.endRecovery();
    out.println(
        "Done. Start this node; it will serve alone. Then replace each lost node with"
            + " an empty one:");
    others.forEach(node -> out.println("  flotilla node replace " + node.getName()));
    return NodeExitCode.STOPPED;
  }

  /**
   * Older metadata could lack nodes to abandon, and shards whose replicas would then be deleted.
   */
  private static boolean hasAppliedEntries(DataDirectory directory, SurvivingReplica metadata)
      throws IOException {
    StoredHistory history = HistoryFile.read(directory.path());
    GroupProgress known =
        history == null ? null : history.getGroupsMap().get(metadata.group().toString());
    return known != null && metadata.last().index() >= known.getCommittedIndex();
  }

  private void printDamage(SurvivorStorage storage, SurvivingReplica replica, String name) {
    if (storage.isSalvaged(replica.group())) {
      out.println(
          "The replica of "
              + name
              + " is damaged. It is intact up to entry "
              + replica.last().index()
              + "; any later entries are lost, even if this node acknowledged them.");
    }
  }

  private static String newId() {
    byte[] id = new byte[ID_BYTES];
    new SecureRandom().nextBytes(id);
    return HexFormat.of().formatHex(id);
  }

  /**
   * Returns the metadata as of the last log entry, committed or not: recovery commits the whole
   * log.
   */
  static MetadataState metadata(SurvivingReplica replica) throws IOException {
    LogPosition snapshot = replica.snapshot();
    MetadataStateMachine machine = new MetadataStateMachine();
    if (snapshot.index() >= 0) {
      try (InputStream in = replica.openSnapshot()) {
        machine =
            MetadataStateMachine.of(
                MetadataSnapshot.decode(in.readNBytes(MetadataSnapshot.MAX_BYTES)));
      } catch (MetadataSnapshot.Corrupt e) {
        throw new IOException("cannot read the metadata snapshot: " + e.getMessage(), e);
      }
    }
    MetadataStateMachine replayed = machine;
    replica.read((position, entry) -> {
      if (entry != null && position.index() > snapshot.index()) {
        ApplyResult unused = replayed.apply(position.index(), entry);
      }
    });
    return replayed.state();
  }

  private static void rejectIfLogsDisagree(
      MetadataState state, Shard shard, SurvivingReplica replica, ShardStateMachine machine)
      throws RecoveryRejectedException {
    if (replica.last().index() < shard.getSettledIndex()
        || replica.last().term() < shard.getSettledTerm()) {
      throw new RecoveryRejectedException(
          "the log of shard "
              + shard.getNumber()
              + " ends before its last replica move: run unsafe-recover on another"
              + " surviving node, or restore a backup");
    }
    SlotSet disputed = UnsafeRecoverySlotCheck.disputed(state, shard, machine);
    if (!disputed.isEmpty()) {
      throw new RecoveryRejectedException(
          "slots "
              + disputed
              + " were migrating, and the log of shard "
              + shard.getNumber()
              + " ends at a different migration step than the metadata log: run"
              + " unsafe-recover on another surviving node, or restore"
              + " a backup");
    }
  }

  /**
   * Returns a state machine with the replica's slots and versions as of its last entry. Client
   * writes after the snapshot are skipped, unless a FREEZE follows: its outcome depends on the
   * locks of transactions across shards.
   */
  private ShardStateMachine slotsOf(SurvivingReplica replica, int featureLevel) throws IOException {
    long lastFreeze =
        featureLevel >= FeatureLevel.CROSS_SHARD_TRANSACTIONS ? lastFreeze(replica) : -1;
    ShardStateMachine machine =
        new ShardStateMachine(
            new CommandTable(CommandGroups.ALL), replica.group().randomSeed(), check -> {});
    machine.repliesNeeded(false);
    if (replica.snapshot().index() >= 0) {
      try (InputStream in = replica.openSnapshot()) {
        machine.restore(in);
      }
    }
    replica.read((position, bytes) -> {
      LogEntry entry =
          bytes == null || position.index() <= machine.appliedIndex()
              ? null
              : EntryCodec.decode(bytes);
      if (entry != null
          && (position.index() < lastFreeze || !(entry instanceof LogEntry.Batch))
          && !isSkipped(replica.group(), position)) {
        machine.apply(position.term(), position.index(), entry);
        machine.effects().release();
      }
    });
    return machine;
  }

  /** Returns the index of the last FREEZE in the log, or −1. */
  private static long lastFreeze(SurvivingReplica replica) throws IOException {
    long[] index = {-1};
    replica.read((position, bytes) -> {
      if (bytes != null
          && EntryCodec.decode(bytes) instanceof LogEntry.Move move
          && move.step().hasFreeze()) {
        index[0] = position.index();
      }
    });
    return index[0];
  }

  private boolean isSkipped(GroupId group, LogPosition position) {
    return config
        .of(ConfigKeys.RAFT_SKIP_ENTRIES)
        .contains(new LogEntryId(group.uuid(), position.term(), position.index()));
  }

  private void rejectIfAnyAlive(Membership membership, List<Node> others)
      throws RecoveryRejectedException, InterruptedException, ConfigException {
    ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
    try (GrpcNodeClient nodeClient =
        new GrpcNodeClient(
            config.secret(ConfigKeys.ADMIN_TOKEN_FILE),
            executor,
            new NodeTls(config, HeapPlan.ofProcess().pool()).admin())) {
      Map<Node, CompletableFuture<Greeting>> probes = new HashMap<>();
      for (Node other : others) {
        Endpoint admin = new Endpoint(other.getAdmin().getHost(), other.getAdmin().getPort());
        probes.put(
            other, nodeClient.greet(admin, GreetRequest.getDefaultInstance(), PROBE_TIMEOUT));
      }
      for (Map.Entry<Node, CompletableFuture<Greeting>> each : probes.entrySet()) {
        if (isAlive(membership, each.getValue())) {
          throw new RecoveryRejectedException(
              "node "
                  + each.getKey().getName()
                  + " is reachable: start this node to regain a quorum, or use \"flotilla node"
                  + " replace\" for the lost nodes. To abandon that node's data, stop it first");
        }
      }
    } finally {
      executor.shutdownNow();
    }
  }

  /** An empty node waiting to replace another is harmless, and so is a node of another cluster. */
  private static boolean isAlive(Membership membership, CompletableFuture<Greeting> response)
      throws InterruptedException {
    try {
      return response.get().getClusterId().equals(membership.getClusterId());
    } catch (ExecutionException e) {
      return e.getCause()
          instanceof
          MetadataRpc.RejectedException; // A node is running there and rejected the request.
    }
  }

  private void printSummary(
      MetadataState state, List<Node> others, Map<GroupId, SurvivingReplica> held)
      throws IOException {
    String names = others.stream().map(Node::getName).collect(Collectors.joining(" and "));
    out.println("This node will continue alone with the data it has:");
    for (Shard shard : state.getShardsList()) {
      SurvivingReplica replica = held.get(ReplicaRegistry.groupId(shard.getGroupId()));
      if (replica != null) {
        out.println(
            "  Shard "
                + shard.getNumber()
                + " ends at "
                + Instant.ofEpochMilli(lastMillis(replica))
                + ", entry "
                + replica.last().index()
                + ".");
      }
    }
    out.println(
        "Writes that "
            + names
            + " acknowledged later without this node are lost. Writes whose outcome was"
            + " reported as unknown may appear.");
    out.println(
        "Destroy the disks of "
            + names
            + ": they are permanently abandoned, and would serve stale data while this node"
            + " is unreachable.");
  }

  /** Returns the timestamp of the last entry, according to its leader's clock. */
  private static long lastMillis(SurvivingReplica replica) throws IOException {
    List<Long> timestamp = new ArrayList<>(List.of(0L));
    if (replica.snapshot().index() >= 0) {
      try (InputStream in = replica.openSnapshot()) {
        timestamp.set(0, ShardHead.parseFrom(ChunkReader.header(in)).getMachineTimeMillis());
      }
    }
    replica.read((position, entry) -> {
      if (entry != null) {
        timestamp.set(0, Math.max(timestamp.get(0), EntryCodec.decode(entry).timestampMillis()));
      }
    });
    return timestamp.get(0);
  }
}
