package io.flotilla.node.metadata;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.proto.identity.DetachedCopy;
import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.identity.HeldGroup;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.identity.NodeIdentity;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.metadata.MetadataSnapshot;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.SecureRandom;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node's data directory, locked by one process. Records the node's identity, its cluster, and the
 * replicas it must hold.
 *
 * <pre>
 *   node.lock       locked while a process uses the directory; its first line is the process id
 *   node.identity   see {@link IdentityFile}
 *   node.distrust   exists only if a replica diverged from the majority; contains the reason
 *   node.history    see {@link HistoryFile}
 *   node.slots      the slots that the node has led recently, which its SCAN covers
 *   applying/       one file per group: the entry that is being applied
 *   raft/           one directory per group
 *   search/         search indexes, which are rebuilt if they are missing
 * </pre>
 *
 * <p><b>Why the node id is random, not configured.</b> A voter that forgot its vote can elect a
 * second leader and lose acknowledged writes. The id is generated when the directory is first used,
 * so a node that lost its directory returns with a new id that is not a member of any group. The
 * loss is visible to all nodes without operator action (docs/internals/cluster.md#metadata-group).
 *
 * <p><b>Why held groups are persisted.</b> For the same reason, a replica whose files have vanished
 * must not be recreated. A group is CREATING while its replica cannot have voted, and HELD from
 * then on; only a CREATING replica may be created.
 *
 * <p>Methods that write are synchronized and fsync. They may be called from any thread that is
 * allowed to block.
 */
public final class DataDirectory implements AutoCloseable {
  /** A scratch file for measuring the disk. */
  public static final String PROBE = "disk-probe";

  private static final Logger log = LoggerFactory.getLogger(DataDirectory.class);

  private static final String LOCK = "node.lock";
  private static final String RAFT = "raft";
  private static final String APPLYING = "applying";
  private static final String DISTRUST = "node.distrust";

  private static final String USERS = "users";

  private final Path directory;
  private final FileChannel lockFile;
  private final FileLock lock;

  /** Read without the monitor, which is held during an fsync. */
  private volatile NodeIdentity identity;

  /** What each file held when it was last read or written, for the scrub. Guarded by this. */
  private final Map<Path, byte[]> contents = new HashMap<>();

  private DataDirectory(
      Path directory, FileChannel lockFile, FileLock lock, NodeIdentity identity) {
    this.directory = directory;
    this.lockFile = lockFile;
    this.lock = lock;
    this.identity = identity;
  }

  /**
   * Opens and locks the directory. An empty directory gets a node id and mode 0700.
   *
   * @throws UnusableDirectoryException if another process uses it, or it belongs to another node
   */
  public static DataDirectory open(Path directory, String nodeName) throws IOException {
    FileChannel lockFile;
    try {
      Files.createDirectories(directory);
      lockFile =
          FileChannel.open(
              directory.resolve(LOCK),
              StandardOpenOption.CREATE,
              StandardOpenOption.READ,
              StandardOpenOption.WRITE);
    } catch (AccessDeniedException e) {
      throw new UnusableDirectoryException(
          directory,
          "it cannot be created or written: permission denied for "
              + e.getFile()
              + "; the directory must exist and belong to the user that runs the node");
    } catch (IOException e) {
      throw new UnusableDirectoryException(directory, "it cannot be created or written: " + e);
    }
    try {
      FileLock lock = lock(directory, lockFile);
      NodeIdentity identity = readOrCreate(directory, nodeName);
      if (PrivateFiles.isOpenToAll(directory)
          && PrivateFiles.isOpenToAll(directory.resolve(RAFT))) {
        log.warn(
            "other users of this host can read the data directory: directory={}. Run chmod 700 on it",
            directory);
      }
      DataDirectory opened = new DataDirectory(directory, lockFile, lock, identity);
      opened.remember(IdentityFile.NAME);
      opened.remember(USERS);
      return opened;
    } catch (UnusableDirectoryException | RuntimeException e) {
      lockFile.close();
      throw e;
    } catch (IOException e) {
      lockFile.close();
      throw new UnusableDirectoryException(directory, "it cannot be read or written: " + e);
    }
  }

  /** Whether a node has used the directory, which fixes the node's name. */
  public static boolean hasIdentity(Path directory) {
    return Files.exists(directory.resolve(IdentityFile.NAME));
  }

  private static FileLock lock(Path directory, FileChannel lockFile) throws IOException {
    FileLock lock;
    try {
      lock = lockFile.tryLock();
    } catch (OverlappingFileLockException e) {
      lock = null;
    }
    if (lock == null) {
      ByteBuffer holder = ByteBuffer.allocate(32);
      lockFile.read(holder, 0);
      String pid =
          new String(holder.array(), 0, holder.position(), StandardCharsets.US_ASCII).strip();
      throw new UnusableDirectoryException(
          directory, "another process uses it" + (pid.isEmpty() ? "" : ": pid " + pid));
    }
    lockFile.truncate(0);
    lockFile.write(
        ByteBuffer.wrap((ProcessHandle.current().pid() + "\n").getBytes(StandardCharsets.US_ASCII)),
        0);
    return lock;
  }

  /**
   * Throws if {@link #open} would reject the directory's content. Takes no lock, and only reads.
   */
  public static void check(Path directory, String nodeName) throws IOException {
    NodeIdentity unused = read(directory, nodeName);
  }

  /** Returns this node's identity, or null if the directory is unused. */
  private static @Nullable NodeIdentity read(Path directory, String nodeName) throws IOException {
    Path file = directory.resolve(IdentityFile.NAME);
    if (Files.exists(file)) {
      NodeIdentity identity = IdentityFile.decode(directory, Files.readAllBytes(file));
      if (!identity.getName().equals(nodeName)) {
        throw new UnusableDirectoryException(
            directory,
            "it belongs to node "
                + identity.getName()
                + " ("
                + identity.getNodeId()
                + "), but the configuration is for node "
                + nodeName
                + ": give each node its own directory");
      }
      return identity;
    }
    try (Stream<Path> found = Files.list(directory)) {
      List<String> unexpected =
          found
              .map(p -> String.valueOf(p.getFileName()))
              .filter(
                  n -> !List.of(LOCK, PROBE, "lost+found").contains(n) && !IdentityFile.isOwn(n))
              .sorted()
              .toList();
      if (!unexpected.isEmpty()) {
        throw new UnusableDirectoryException(
            directory,
            "it has no "
                + IdentityFile.NAME
                + " but contains "
                + String.join(", ", unexpected.subList(0, Math.min(5, unexpected.size())))
                + ": it is not a node's directory, or its identity was lost. Set"
                + " node.directory to an empty directory");
      }
    }
    return null;
  }

  private static NodeIdentity readOrCreate(Path directory, String nodeName) throws IOException {
    NodeIdentity existing = read(directory, nodeName);
    if (existing != null) {
      return existing;
    }
    byte[] id = new byte[20];
    new SecureRandom().nextBytes(id);
    NodeIdentity identity =
        NodeIdentity.newBuilder().setNodeId(HexFormat.of().formatHex(id)).setName(nodeName).build();
    boolean restricted = PrivateFiles.restrict(directory);
    IdentityFile.write(directory, identity);
    if (!restricted) {
      PrivateFiles.restrict(Files.createDirectories(directory.resolve(RAFT)));
    }
    return identity;
  }

  /** The node id, generated when the directory was first used. */
  public NodeId nodeId() {
    return new NodeId(identity.getNodeId());
  }

  /** The directory. */
  public Path path() {
    return directory;
  }

  /** The directory in which Raft stores its groups. */
  public Path raft() {
    return directory.resolve(RAFT);
  }

  /** Where replicas record the entry that they are applying. */
  public Path applyMarkers() {
    return directory.resolve(APPLYING);
  }

  /** The file with the slots that the node has led recently, which may not exist. */
  public Path ledSlots() {
    return directory.resolve("node.slots");
  }

  /** The directory of the search indexes, which may not exist. */
  public Path search() {
    return directory.resolve("search");
  }

  /** The cluster that the node belongs to, if any. */
  public @Nullable Membership membership() {
    return identity.hasMembership() ? identity.getMembership() : null;
  }

  /** Adopts the bootstrap plan, which makes the node a permanent member. */
  public synchronized void join(FormationPlan plan) throws IOException {
    Membership.Builder m =
        Membership.newBuilder()
            .setClusterId(plan.getCluster().getClusterId())
            .setMetadataGroupId(plan.getMetadataGroupId())
            .setPlan(plan)
            .setFeatureLevel(plan.getCluster().getFeatureLevel())
            .addAllKnownNodes(plan.getCluster().getNodesList());
    m.addGroups(creating(plan.getMetadataGroupId()));
    plan.getCluster().getShardsList().stream()
        .filter(s -> s.getReplicasList().contains(identity.getNodeId()))
        .forEach(s -> m.addGroups(creating(s.getGroupId())));
    setMembership(m.build());
  }

  /** Joins an existing cluster, whose metadata group the node will replicate. */
  public synchronized void join(
      String clusterId,
      String metadataGroup,
      List<Node> knownNodes,
      int featureLevel,
      boolean smallEntries)
      throws IOException {
    setMembership(
        Membership.newBuilder()
            .setClusterId(clusterId)
            .setMetadataGroupId(metadataGroup)
            .addAllKnownNodes(knownNodes)
            .setFeatureLevel(featureLevel)
            .setSmallEntries(smallEntries)
            .addGroups(creating(metadataGroup))
            .build());
  }

  private void setMembership(Membership membership) throws IOException {
    if (identity.hasMembership()) {
      String ownClusterId = identity.getMembership().getClusterId();
      if (ownClusterId.equals(membership.getClusterId())) {
        return;
      }
      throw new IllegalStateException("this node already belongs to cluster " + ownClusterId);
    }
    write(
        identity.toBuilder()
            .setMembership(membership.toBuilder().setJoinedMillis(System.currentTimeMillis()))
            .build());
  }

  /**
   * Starts a recovery from quorum loss: records the new cluster id by which nodes recognize each
   * other, and the abandoned nodes, which are no longer members.
   */
  public synchronized void beginRecovery(String clusterId, List<String> lostNodes)
      throws IOException {
    Membership.Builder m = identity.getMembership().toBuilder();
    lostNodes.stream().filter(id -> !m.getLostNodesList().contains(id)).forEach(m::addLostNodes);
    write(
        identity.toBuilder()
            .setMembership(m.setClusterId(clusterId).clearPlan().setRecovering(true))
            .build());
  }

  /** Marks the recovery as complete so that the node can start. */
  public synchronized void endRecovery() throws IOException {
    write(
        identity.toBuilder()
            .setMembership(identity.getMembership().toBuilder().setRecovering(false))
            .build());
  }

  /** Throws if a command that rewrites the directory was interrupted. */
  public void requireComplete() throws UnusableDirectoryException {
    if (identity.getMembership().getRecovering()) {
      throw new UnusableDirectoryException(
          directory,
          "a recovery was started but not completed: run \"flotilla unsafe-recover\" again");
    }
    if (detached().getIncomplete()) {
      throw new UnusableDirectoryException(
          directory,
          "it is only partly detached: run \"flotilla detach-copy "
              + detached().getName()
              + "\" again");
    }
  }

  /** The default instance unless the directory is a detached copy. */
  public DetachedCopy detached() {
    return identity.getMembership().getDetached();
  }

  /** Changes a member's membership atomically. */
  public synchronized void updateMembership(UnaryOperator<Membership.Builder> change)
      throws IOException {
    write(
        identity.toBuilder()
            .setMembership(change.apply(identity.getMembership().toBuilder()))
            .build());
  }

  /** Whether the node was abandoned in a recovery; authoritative. */
  public boolean isLost(String nodeId) {
    return identity.getMembership().getLostNodesList().contains(nodeId);
  }

  private static HeldGroup creating(String group) {
    return HeldGroup.newBuilder()
        .setGroupId(group)
        .setState(HeldGroup.State.STATE_CREATING)
        .build();
  }

  /** The groups that this directory knows, with their states. */
  public Map<GroupId, HeldGroup.State> groups() {
    Map<GroupId, HeldGroup.State> groups = new LinkedHashMap<>();
    for (HeldGroup held : identity.getMembership().getGroupsList()) {
      groups.put(new GroupId(UUID.fromString(held.getGroupId())), held.getState());
    }
    return groups;
  }

  /** Marks a newly created replica as held; does nothing if it is being removed. */
  public synchronized void markHeld(GroupId group) throws IOException {
    HeldGroup.State state = groups().get(group);
    if (state == HeldGroup.State.STATE_CREATING || state == HeldGroup.State.STATE_JOINING) {
      mark(group, HeldGroup.State.STATE_HELD);
    }
  }

  /**
   * Persists a group's state, or removes the group if the state is null. Skips the write if nothing
   * changes.
   */
  public synchronized void mark(GroupId group, HeldGroup.@Nullable State state) throws IOException {
    if (!identity.hasMembership()) {
      throw new IllegalStateException("this node does not belong to a cluster");
    }
    Membership.Builder m = identity.getMembership().toBuilder().clearGroups();
    boolean known = false;
    for (HeldGroup held : identity.getMembership().getGroupsList()) {
      if (!held.getGroupId().equals(group.toString())) {
        m.addGroups(held);
      } else if (held.getState() == state) {
        return;
      } else {
        known = true;
      }
    }
    if (state == null && !known) {
      return;
    }
    if (state != null) {
      m.addGroups(HeldGroup.newBuilder().setGroupId(group.toString()).setState(state));
    }
    write(identity.toBuilder().setMembership(m).build());
  }

  /**
   * Persists the other nodes' addresses for use after a restart. Skips the write if nothing
   * changes.
   */
  public synchronized void saveKnownNodes(List<Node> nodes) throws IOException {
    if (identity.hasMembership() && !identity.getMembership().getKnownNodesList().equals(nodes)) {
      Membership m =
          identity.getMembership().toBuilder().clearKnownNodes().addAllKnownNodes(nodes).build();
      write(identity.toBuilder().setMembership(m).build());
    }
  }

  /** Persists the cluster's feature level if it has increased. */
  public synchronized void saveFeatureLevel(int featureLevel) throws IOException {
    if (identity.hasMembership() && identity.getMembership().getFeatureLevel() < featureLevel) {
      write(
          identity.toBuilder()
              .setMembership(identity.getMembership().toBuilder().setFeatureLevel(featureLevel))
              .build());
    }
  }

  /** Permanently marks this directory's data as diverged, so that it is never served. */
  public synchronized void markDiverged(String reason) throws IOException {
    Path file = directory.resolve(DISTRUST);
    if (Files.exists(file)) {
      return;
    }
    IdentityFile.writeAtomically(
        file,
        directory.resolve(DISTRUST + ".new"),
        (reason + "\n").getBytes(StandardCharsets.UTF_8));
  }

  /**
   * Returns the reason why this data must not be served, or null if it is not marked as diverged.
   */
  public synchronized @Nullable String divergenceReason() throws IOException {
    Path file = directory.resolve(DISTRUST);
    // Only the file's existence counts, so damaged text must not fail the read.
    return Files.exists(file)
        ? new String(Files.readAllBytes(file), StandardCharsets.UTF_8).strip()
        : null;
  }

  /** Persists the metadata containing the ACL users that the node enforces. */
  public synchronized void saveUsers(MetadataState users) throws IOException {
    byte[] content = MetadataSnapshot.encode(users);
    rewrite(directory.resolve(USERS), content);
    contents.put(directory.resolve(USERS), content);
  }

  /** Returns the last persisted users; empty if the cluster never had any. */
  public synchronized MetadataState loadUsers() throws IOException {
    Path file = directory.resolve(USERS);
    try {
      return Files.exists(file)
          ? MetadataSnapshot.decode(Files.readAllBytes(file))
          : MetadataState.getDefaultInstance();
    } catch (MetadataSnapshot.Corrupt e) {
      throw new UnusableDirectoryException(
          directory,
          "its file " + USERS + " is corrupt (" + e.getMessage() + "): copy it from another node");
    }
  }

  private void write(NodeIdentity next) throws IOException {
    IdentityFile.write(directory, next);
    contents.put(directory.resolve(IdentityFile.NAME), IdentityFile.encode(next));
    identity = next;
  }

  private synchronized void remember(String name) throws IOException {
    Path file = directory.resolve(name);
    if (Files.exists(file)) {
      contents.put(file, Files.readAllBytes(file));
    }
  }

  /** Compares a file with what it must contain. */
  @FunctionalInterface
  public interface ContentCheck {
    void check(Path file, byte[] content) throws IOException;
  }

  /** Passes each file to the check, which may {@link #rewrite} it. Other writers wait meanwhile. */
  public synchronized void scrub(ContentCheck check) throws IOException {
    for (Map.Entry<Path, byte[]> each : contents.entrySet()) {
      check.check(each.getKey(), each.getValue());
    }
  }

  /** Atomically replaces a file with one that only this user can read. */
  public static void rewrite(Path file, byte[] content) throws IOException {
    Path temporary = file.resolveSibling(file.getFileName() + ".new");
    PrivateFiles.create(temporary);
    IdentityFile.writeAtomically(file, temporary, content);
  }

  /** Releases the directory lock. */
  @Override
  public synchronized void close() throws IOException {
    lock.release();
    lockFile.close();
  }
}
