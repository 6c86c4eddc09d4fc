package io.flotilla.node.recovery;

import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.config.RaftTransport;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterJoin;
import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.metadata.CopiedMetadata;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.metadata.HistoryFile;
import io.flotilla.node.metadata.UnusableDirectoryException;
import io.flotilla.node.raft.SurvivingReplica;
import io.flotilla.node.raft.storage.GroupDirectory;
import io.flotilla.node.raft.storage.SurvivorStorage;
import io.flotilla.node.replicas.ReplicaRegistry;
import io.flotilla.node.server.NodeExitCode;
import io.flotilla.node.server.SettingsMapping;
import io.flotilla.proto.history.StoredHistory;
import io.flotilla.proto.identity.DetachedCopy;
import io.flotilla.proto.identity.HeldGroup;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Endpoint;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.Step;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Implements {@code flotilla detach-copy} for one data directory of a cold copy.
 *
 * <pre>
 *   node.identity: new cluster ID and addresses, "incomplete"     the node cannot start
 *   node.history: new cluster ID                                  copies from different times are still detected
 *   node.identity: complete
 * </pre>
 *
 * <p>The ID is derived from the original's and a name, so the nodes agree without communicating,
 * and the command can be repeated after a crash. The new ID turns the archive off; {@link
 * CopiedMetadata} handles the rest.
 */
public final class CopyDetachment {
  private static final int ID_BYTES = 20;

  private final NodeConfig config;
  private final Path path;
  private final String name;
  private final boolean sameAddresses;

  /**
   * Creates the command.
   *
   * @param sameAddresses whether the copy may use the original's addresses
   */
  public CopyDetachment(NodeConfig config, String name, boolean sameAddresses) {
    this.config = config;
    this.path = config.of(ConfigKeys.NODE_DIRECTORY);
    this.name = name;
    this.sameAddresses = sameAddresses;
  }

  /** Detaches the directory, or prints why that is not possible. */
  public NodeExitCode run(PrintStream out, PrintStream err) {
    try {
      require(DataDirectory.hasIdentity(path), "no node has used it");
      require(
          config.of(ConfigKeys.RAFT_TRANSPORT) == RaftTransport.LINKS,
          "raft.transport must be links, because other transports cannot change addresses");
      try (DataDirectory directory = DataDirectory.open(path, config.of(ConfigKeys.NODE_NAME))) {
        out.println(detach(directory));
        return NodeExitCode.STOPPED;
      }
    } catch (IOException e) {
      err.println("flotilla: " + e.getMessage() + ".");
      return NodeExitCode.DIRECTORY_UNUSABLE;
    }
  }

  private void require(boolean condition, String problem) throws UnusableDirectoryException {
    if (!condition) {
      throw new UnusableDirectoryException(path, problem);
    }
  }

  private String detach(DataDirectory directory) throws IOException {
    Membership membership = directory.membership();
    if (membership == null || directory.groups().containsValue(HeldGroup.State.STATE_CREATING)) {
      throw new UnusableDirectoryException(path, "its node has not finished joining a cluster");
    }
    boolean repeated = membership.hasDetached() && membership.getDetached().getName().equals(name);
    if (!repeated) {
      directory.requireComplete();
    }
    StoredHistory history = HistoryFile.read(path);
    require(
        history == null
            || history.getRejection().isEmpty()
            || !history.getClusterId().equals(membership.getClusterId()),
        "it was found to be out of date. Copy it again, and detach the copy before it starts");
    MetadataState state = readMetadata(directory, membership);
    List<Node> nodes =
        Stream.concat(state.getNodesList().stream(), membership.getKnownNodesList().stream())
            .distinct()
            .toList();
    DetachedCopy.Builder builder =
        repeated
            ? membership.getDetached().toBuilder()
            : DetachedCopy.newBuilder()
                .setName(name)
                .setOriginalClusterId(membership.getClusterId())
                .setMetadataVersion(state.getVersion())
                .addAllOriginalNodes(nodes)
                .setLiveMigrationId(state.getLiveMigration().getId());
    DetachedCopy copy =
        builder.clearIncomplete().clearAdmins().putAllAdmins(admins(directory, nodes)).build();
    requireOwnAddresses(copy);
    String id = repeated ? membership.getClusterId() : clusterId(copy);
    List<Node> known =
        membership.getKnownNodesList().stream()
            .map(node -> CopiedMetadata.relocated(node, copy))
            .toList();

    directory.updateMembership(next ->
        next.setClusterId(id)
            .clearPlan()
            .setSmallEntries(state.getSmallEntries())
            .clearKnownNodes()
            .addAllKnownNodes(known)
            .setDetached(copy.toBuilder().setIncomplete(true)));
    if (history != null && history.getClusterId().equals(copy.getOriginalClusterId())) {
      HistoryFile.write(path, history.toBuilder().setClusterId(clusterId(copy)).build());
    }
    directory.updateMembership(next -> next.setDetached(copy));
    return path
        + (repeated ? " already" : " now")
        + " belongs to cluster "
        + id
        + ", the copy \""
        + name
        + "\" of cluster "
        + copy.getOriginalClusterId()
        + ".";
  }

  private MetadataState readMetadata(DataDirectory directory, Membership membership)
      throws IOException {
    try (SurvivorStorage storage =
        new SurvivorStorage(
            directory.raft(), SettingsMapping.raftSettings(config).entryBytesMax())) {
      GroupId group = ReplicaRegistry.groupId(membership.getMetadataGroupId());
      GroupDirectory files = storage.open(group);
      if (files == null || storage.isSalvaged(group)) {
        throw new UnusableDirectoryException(
            path, "its replica of the metadata group is damaged. Copy it again");
      }
      MetadataState state = DirectoryRecovery.metadata(SurvivingReplica.of(files));
      require(!state.getClusterId().isEmpty(), "its node has not finished joining a cluster");
      require(
          state.getOperationsList().stream().noneMatch(CopyDetachment::addsNode),
          "the original was adding a node, which the copy would take. Copy it after that operation");
      return state;
    }
  }

  private static boolean addsNode(Operation operation) {
    return operation.getState() == Operation.State.STATE_RUNNING
        && operation.getReshaping().getStepsList().stream()
            .skip(operation.getReshaping().getStepsDone())
            .anyMatch(Step::hasJoin);
  }

  /** Returns the configured admin endpoints by node ID. */
  private Map<String, Endpoint> admins(DataDirectory directory, List<Node> nodes)
      throws UnusableDirectoryException {
    Map<String, Endpoint> admins = new HashMap<>();
    for (ClusterJoin.InitialMember member : SettingsMapping.bootstrapConfig(config).members()) {
      nodes.stream()
          .filter(node -> node.getName().equals(member.name()))
          .forEach(node -> admins.put(node.getId(), ClusterViewBuilder.message(member.admin())));
    }
    admins.put(
        directory.nodeId().hex(), SettingsMapping.self(config, directory.nodeId()).getAdmin());
    require(
        admins.size() > 1 || nodes.stream().map(Node::getId).allMatch(admins::containsKey),
        "cluster.members must list the nodes of the copy with their admin endpoints");
    return admins;
  }

  /** Also catches a command that was given the original's configuration by mistake. */
  private void requireOwnAddresses(DetachedCopy copy) throws UnusableDirectoryException {
    for (Node original : copy.getOriginalNodesList()) {
      require(
          sameAddresses || !copy.getAdminsMap().containsValue(original.getAdmin()),
          "the configuration names "
              + ClusterViewBuilder.endpoint(original.getAdmin())
              + ", the address of the original's node "
              + original.getName()
              + ". Use the copy's addresses, or pass --same-addresses if they cannot reach the original");
    }
  }

  /** Must never change: the nodes of one copy may run different versions. */
  private static String clusterId(DetachedCopy copy) {
    byte[] text = (copy.getOriginalClusterId() + copy.getName()).getBytes(StandardCharsets.UTF_8);
    try {
      return HexFormat.of()
          .formatHex(MessageDigest.getInstance("SHA-256").digest(text), 0, ID_BYTES);
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK has SHA-256", e);
    }
  }
}
