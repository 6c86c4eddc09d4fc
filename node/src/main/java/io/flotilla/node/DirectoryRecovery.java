package io.flotilla.node;

import io.flotilla.node.admin.GrpcLinks;
import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.Keys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.config.RaftTransport;
import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.NodeLinks;
import io.flotilla.node.metadata.RecoveredVersions;
import io.flotilla.node.metadata.Views;
import io.flotilla.node.migration.RecoveredSlots;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.LogPosition;
import io.flotilla.node.raft.Peer;
import io.flotilla.node.raft.SurvivingReplica;
import io.flotilla.node.replicas.Groups;
import io.flotilla.node.tls.NodeTls;
import io.flotilla.proto.identity.HeldGroup;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.apply.ShardMachine;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.metadata.MetadataMachine;
import io.flotilla.statemachine.metadata.MetadataSnapshot;
import io.flotilla.statemachine.metadata.Steps;
import io.flotilla.statemachine.metadata.Verdict;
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
 * {@code flotilla unsafe-recover}: a cluster that has lost its majority for good lives on from the
 * one directory that is left.
 *
 * <pre>
 *   lock the directory · inspect the logs · ask all other nodes            nothing was changed
 *   say what may be lost                                                   without --yes: the end
 *   node.identity: a new cluster id, who is given up, "recovering"         the node does not start
 *   the metadata log skips the indexes that shards have seen
 *   each group: this node is the only voter
 *   node.identity: done                                                    the node starts, and serves
 * </pre>
 *
 * <p><b>The dead must not come back.</b> They know the cluster by its old id, so they cannot speak
 * with this node, nor with those that take their places; and who asks this node hears that its id
 * is retired. The new id comes first: with the old one a node that is its groups' only voter, and
 * two that remember three, would be two clusters in one.
 *
 * <p>Killed between any two steps, the same command does it again.
 */
final class DirectoryRecovery {
  private static final Duration GREETING_TIMEOUT = Duration.ofSeconds(5);
  private static final String IDENTITY = "node.identity";
  private static final int ID_BYTES = 20;

  /** Why there is no recovery; nothing was changed. */
  private static final class Refused extends Exception {
    private static final long serialVersionUID = 1L;

    Refused(String why) {
      super(why);
    }
  }

  private final NodeConfig config;
  private final boolean yes;
  private final PrintStream out;

  DirectoryRecovery(NodeConfig config, boolean yes, PrintStream out) {
    this.config = config;
    this.yes = yes;
    this.out = out;
  }

  /** Does it, or says why not. */
  ExitCode run(PrintStream err) {
    Path path = config.of(Keys.NODE_DIRECTORY);
    try {
      if (!Files.exists(path.resolve(IDENTITY))) {
        throw new Refused(path + " is no node's data directory");
      }
      try (DataDirectory directory = DataDirectory.open(path, config.of(Keys.NODE_NAME))) {
        return recover(directory);
      }
    } catch (Refused | IOException | ConfigException e) {
      err.println("flotilla: " + e.getMessage() + ". Nothing was changed.");
      return ExitCode.DIRECTORY_UNUSABLE;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return ExitCode.HALTED;
    }
  }

  private ExitCode recover(DataDirectory directory)
      throws Refused, IOException, InterruptedException, ConfigException {
    Membership membership = directory.membership();
    if (membership == null) {
      throw new Refused("the node belongs to no cluster yet");
    }
    String distrust = directory.distrust();
    if (distrust != null) {
      throw new Refused("the data must not be served: " + distrust);
    }
    if (config.of(Keys.RAFT_TRANSPORT) != RaftTransport.LINKS) {
      throw new Refused(
          Keys.RAFT_TRANSPORT
              + " is not links, and without them lost nodes that come back cannot be told from others");
    }
    List<SurvivingReplica> replicas =
        SurvivingReplica.inspect(directory.raft(), SettingsMapping.raftSettings(config));
    Map<GroupId, SurvivingReplica> held = new HashMap<>();
    for (SurvivingReplica replica : replicas) {
      if (directory.groups().get(replica.group()) == HeldGroup.State.STATE_HELD) {
        held.put(replica.group(), replica);
      }
    }
    SurvivingReplica metadata = held.get(Groups.groupId(membership.getMetadataGroupId()));
    if (metadata == null) {
      throw new Refused("the node has no whole replica of the metadata group: restore a backup");
    }
    MetadataState state = metadata(metadata);
    for (Shard shard : state.getShardsList()) {
      boolean counts =
          shard.getReplicasList().contains(directory.nodeId().hex())
              || Steps.successor(state.getNodesList()).isPresent();
      if (!counts || !held.containsKey(Groups.groupId(shard.getGroupId()))) {
        throw new Refused(
            "the node has no whole replica of shard "
                + shard.getNumber()
                + ": look for a node that has one of every shard, or restore a backup");
      }
    }
    String self = directory.nodeId().hex();
    List<Node> others =
        state.getNodesList().stream().filter(node -> !node.getId().equals(self)).toList();
    if (others.isEmpty()) {
      throw new Refused("the node is the only one of its cluster: start it");
    }
    refuseIfAnyLives(membership, others);
    RecoveredVersions versions = RecoveredVersions.NONE;
    for (Shard shard : state.getShardsList()) {
      SurvivingReplica replica = Objects.requireNonNull(held.get(Views.group(shard)));
      ShardMachine machine = slotsOf(replica);
      versions = versions.including(machine);
      refuseIfLogsDisagree(state, shard, replica, machine);
    }
    tell(state, others, held);
    for (String what : versions.newerThan(state)) {
      out.println("The latest changes of the " + what + " are lost: check them after the start.");
    }
    if (!yes) {
      out.println("Nothing was changed. To do it, give the command again with --yes.");
      return ExitCode.USAGE;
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
            config.advertised(Keys.LISTEN_RAFT, Keys.ADVERTISE_RAFT).host(),
            config.advertised(Keys.LISTEN_RAFT, Keys.ADVERTISE_RAFT).port());
    for (SurvivingReplica replica : held.values()) {
      replica.becomeOnlyVoter(me);
    }
    directory.endRecovery();
    out.println(
        "Done. Start this node: it serves alone. Then put an empty node in each lost one's place:");
    others.forEach(node -> out.println("  flotilla node replace " + node.getName()));
    return ExitCode.STOPPED;
  }

  private static String newId() {
    byte[] id = new byte[ID_BYTES];
    new SecureRandom().nextBytes(id);
    return HexFormat.of().formatHex(id);
  }

  /** The metadata as of the last entry, committed or not: from now on all of it is. */
  private static MetadataState metadata(SurvivingReplica replica) throws IOException {
    LogPosition snapshot = replica.snapshot();
    MetadataMachine machine = new MetadataMachine();
    if (snapshot.index() >= 0) {
      try (InputStream in = replica.openSnapshot()) {
        machine =
            MetadataMachine.of(MetadataSnapshot.decode(in.readNBytes(MetadataSnapshot.MAX_BYTES)));
      } catch (MetadataSnapshot.Corrupt e) {
        throw new IOException("the snapshot of the metadata cannot be read: " + e.getMessage(), e);
      }
    }
    MetadataMachine replayed = machine;
    replica.read((position, entry) -> {
      if (entry != null && position.index() > snapshot.index()) {
        Verdict unused = replayed.apply(position.index(), entry);
      }
    });
    return replayed.state();
  }

  private static void refuseIfLogsDisagree(
      MetadataState state, Shard shard, SurvivingReplica replica, ShardMachine machine)
      throws Refused {
    if (replica.last().index() < shard.getSettledIndex()
        || replica.last().term() < shard.getSettledTerm()) {
      throw new Refused(
          "the log of shard "
              + shard.getNumber()
              + " ends before the last move of its replicas: look for another node, or restore a backup");
    }
    SlotSet disputed = RecoveredSlots.disputed(state, shard, machine);
    if (!disputed.isEmpty()) {
      throw new Refused(
          "slots "
              + disputed
              + " were moving, and the log of shard "
              + shard.getNumber()
              + " ends at another step than that of the metadata: look for another node, or restore a backup");
    }
  }

  /**
   * A machine that has the replica's slots and versions as of its last entry; the writes of clients
   * since its snapshot are left out.
   */
  private static ShardMachine slotsOf(SurvivingReplica replica) throws IOException {
    ShardMachine machine = new ShardMachine(new CommandTable(Families.ALL), 0, check -> {});
    if (replica.snapshot().index() >= 0) {
      try (InputStream in = replica.openSnapshot()) {
        machine.restore(in);
      }
    }
    replica.read((position, bytes) -> {
      Entry entry =
          bytes == null || position.index() <= machine.appliedIndex()
              ? null
              : EntryCodec.decode(bytes);
      if (entry != null && !(entry instanceof Entry.Batch)) {
        machine.apply(position.term(), position.index(), entry);
      }
    });
    return machine;
  }

  private void refuseIfAnyLives(Membership membership, List<Node> others)
      throws Refused, InterruptedException, ConfigException {
    ExecutorService calls = Executors.newVirtualThreadPerTaskExecutor();
    try (GrpcLinks links =
        new GrpcLinks(config.secret(Keys.ADMIN_TOKEN_FILE), calls, new NodeTls(config).admin())) {
      Map<Node, CompletableFuture<Greeting>> asked = new HashMap<>();
      for (Node other : others) {
        Endpoint admin = new Endpoint(other.getAdmin().getHost(), other.getAdmin().getPort());
        asked.put(other, links.greet(admin, GreetRequest.getDefaultInstance(), GREETING_TIMEOUT));
      }
      for (Map.Entry<Node, CompletableFuture<Greeting>> each : asked.entrySet()) {
        if (lives(membership, each.getValue())) {
          throw new Refused(
              "node "
                  + each.getKey().getName()
                  + " answers: start this one, and they have a majority or \"flotilla node replace\" mends"
                  + " the rest. If its data is lost for you, stop it first");
        }
      }
    } finally {
      calls.shutdownNow();
    }
  }

  /** An empty node that waits to take a place is no danger, nor is one of another cluster. */
  private static boolean lives(Membership membership, CompletableFuture<Greeting> answer)
      throws InterruptedException {
    try {
      return answer.get().getClusterId().equals(membership.getClusterId());
    } catch (ExecutionException e) {
      return e.getCause() instanceof NodeLinks.Refused; // Somebody is there, and says no.
    }
  }

  private void tell(MetadataState state, List<Node> others, Map<GroupId, SurvivingReplica> held)
      throws IOException {
    String names = others.stream().map(Node::getName).collect(Collectors.joining(" and "));
    out.println("This node goes on alone, with what it has:");
    for (Shard shard : state.getShardsList()) {
      SurvivingReplica replica = held.get(Groups.groupId(shard.getGroupId()));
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
        "What "
            + names
            + " acknowledged later, without this node, is gone. Writes that clients heard were unknown may appear.");
    out.println(
        "Destroy the disks of "
            + names
            + ": they are given up for good, and while this node is out of reach they would serve old data.");
  }

  /** When the last entry was made, by its leader's clock. */
  private static long lastMillis(SurvivingReplica replica) throws IOException {
    List<Long> stamp = new ArrayList<>(List.of(0L));
    if (replica.snapshot().index() >= 0) {
      try (InputStream in = replica.openSnapshot()) {
        stamp.set(0, ShardHead.parseFrom(ChunkReader.head(in)).getMachineTimeMillis());
      }
    }
    replica.read((position, entry) -> {
      if (entry != null) {
        stamp.set(0, Math.max(stamp.get(0), EntryCodec.decode(entry).stampMillis()));
      }
    });
    return stamp.get(0);
  }
}
