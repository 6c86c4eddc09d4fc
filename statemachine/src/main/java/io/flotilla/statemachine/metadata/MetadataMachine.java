package io.flotilla.statemachine.metadata;

import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.proto.metadata.AddShard;
import io.flotilla.proto.metadata.BeginMigration;
import io.flotilla.proto.metadata.BeginOperation;
import io.flotilla.proto.metadata.ChangeMetadataVoter;
import io.flotilla.proto.metadata.DecideMigration;
import io.flotilla.proto.metadata.EndMigration;
import io.flotilla.proto.metadata.FormCluster;
import io.flotilla.proto.metadata.Library;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Migration;
import io.flotilla.proto.metadata.MigrationPhase;
import io.flotilla.proto.metadata.MoveSlots;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.PreferLeaders;
import io.flotilla.proto.metadata.PutLibrary;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.proto.metadata.PutUser;
import io.flotilla.proto.metadata.RaiseFeatureLevel;
import io.flotilla.proto.metadata.RecordLeader;
import io.flotilla.proto.metadata.RegisterNode;
import io.flotilla.proto.metadata.ReplaceLibraries;
import io.flotilla.proto.metadata.ReplaceReplica;
import io.flotilla.proto.metadata.RetireNode;
import io.flotilla.proto.metadata.Setting;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.SlotRange;
import io.flotilla.proto.metadata.Step;
import io.flotilla.proto.metadata.StopOperation;
import io.flotilla.proto.metadata.UpdateNode;
import io.flotilla.proto.metadata.User;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.FeatureLevel;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * State machine of the metadata group: the only authority on which nodes and shards exist, and
 * which shard owns which slot.
 *
 * <p>Like the shard state machine it is deterministic (docs/architecture.md#determinism): the
 * result of entry <i>i</i> and the state after it are a pure function of the previous state and the
 * bytes of the entry. It uses no clock and no randomness; the proposer chooses ids and group names,
 * and this class checks that they have not been used before.
 *
 * <pre>
 *   cluster id, feature level
 *   epoch ────────── incremented on every change of an owner or of a recorded leader
 *   nodes            id → names and endpoints          retired: ids that are never reused
 *   shards           number → id, group, replicas, preferred and recorded leader, epoch
 *   owner[16384]     slot → shard number               ownerEpoch[16384]: epoch of the assignment
 *   migrations       id → slots, from, to, COPY | COMMITTED | ABORTED
 *   operations, settings, users, libraries
 * </pre>
 *
 * <p><b>Changes.</b> An entry is one change. It is fully validated, then applied atomically, and
 * returns an {@link ApplyResult}. Every change is idempotent: a repeat returns {@code Already}.
 * Where two proposers may conflict, it is a compare-and-set on the object (owner = from, phase =
 * COPY, replica = old) or on the whole state ({@code if_version}).
 *
 * <p><b>Rejection messages</b> of RegisterNode and AddShard must not change: a failed topology
 * change stores them in the replicated state.
 *
 * <p><b>Invariants</b> are in {@link MetadataInvariants}, and are asserted after every step in
 * tests.
 *
 * <p>Confined to the metadata group's loop.
 */
public final class MetadataMachine {
  /** The highest feature level that this version supports. */
  public static final int FEATURE_LEVEL = FeatureLevel.NEWEST;

  /** Receives the results of CHECK entries while they are applied. */
  @FunctionalInterface
  public interface CheckListener {
    /**
     * Reports the digest of the state after exactly this entry.
     *
     * @param digest hexadecimal digits, equal on replicas whose states are equal
     */
    void onDigest(long checkId, long index, String digest);
  }

  private final CheckListener checks;
  private String clusterId = "";
  private long version;
  private long epoch;
  private int featureLevel;
  private boolean smallEntries;
  private long hashKey0;
  private long hashKey1;
  private final NavigableMap<String, Node> nodes = new TreeMap<>();
  private final SortedSet<String> retiredNodes = new TreeSet<>();
  private final NavigableMap<Integer, Shard> shards = new TreeMap<>();
  private final SlotOwners slots = new SlotOwners();
  private final NavigableMap<String, Migration> migrations = new TreeMap<>();
  private final LinkedHashSet<String> endedMigrations = new LinkedHashSet<>();
  private final NavigableMap<String, String> settings = new TreeMap<>();
  private long settingsVersion;
  private final NavigableMap<String, User> users = new TreeMap<>();
  private final LibraryTexts libraries = new LibraryTexts();
  private final Operations operations = new Operations();
  private final List<Shard> removedShards = new ArrayList<>();
  private final TopologyChanges topologyChanges = new TopologyChanges(this, operations);

  /** Creates the state machine of an unformed cluster, ignoring check results. */
  public MetadataMachine() {
    this((checkId, index, digest) -> {});
  }

  /** Creates the state machine of an unformed cluster. */
  public MetadataMachine(CheckListener checks) {
    this.checks = checks;
  }

  /**
   * Applies the entry at this index.
   *
   * @throws IllegalStateException if this version does not support the entry's type; the feature
   *     level should have kept it out of the log, so this replica must stop
   */
  public ApplyResult apply(long index, ByteBuffer entry) {
    MetadataEntry decoded;
    try {
      decoded = MetadataEntry.parseFrom(entry);
    } catch (InvalidProtocolBufferException e) {
      throw new IllegalStateException(
          "metadata entry " + index + " cannot be read: " + e.getMessage(), e);
    }
    return apply(index, decoded);
  }

  /** Applies a decoded entry; see {@link #apply(long, ByteBuffer)}. */
  public ApplyResult apply(long index, MetadataEntry entry) {
    if (entry.getIfVersion() != 0 && entry.getIfVersion() != version) {
      return conflict(
          "the metadata has changed: version is " + version + ", expected " + entry.getIfVersion());
    }
    return switch (entry.getChangeCase()) {
      case BARRIER -> already();
      case CHECK -> check(index, entry.getCheck().getId());
      case FORM_CLUSTER -> form(index, entry.getFormCluster());
      case REGISTER_NODE -> formed() ? register(index, entry.getRegisterNode()) : unformed();
      case UPDATE_NODE -> formed() ? update(index, entry.getUpdateNode()) : unformed();
      case REPLACE_REPLICA ->
          formed() ? replaceReplica(index, entry.getReplaceReplica()) : unformed();
      case CHANGE_METADATA_VOTER ->
          formed() ? changeVoter(index, entry.getChangeMetadataVoter()) : unformed();
      case RETIRE_NODE -> formed() ? retire(index, entry.getRetireNode()) : unformed();
      case ADD_SHARD -> formed() ? addShard(index, entry.getAddShard()) : unformed();
      case RECORD_LEADER -> formed() ? recordLeader(index, entry.getRecordLeader()) : unformed();
      case PREFER_LEADERS -> formed() ? preferLeaders(index, entry.getPreferLeaders()) : unformed();
      case PUT_SETTING -> formed() ? putSetting(index, entry.getPutSetting()) : unformed();
      case RAISE_FEATURE_LEVEL ->
          formed() ? raiseLevel(index, entry.getRaiseFeatureLevel()) : unformed();
      case BEGIN_MIGRATION ->
          formed() ? beginMigration(index, entry.getBeginMigration()) : unformed();
      case DECIDE_MIGRATION ->
          formed() ? decideMigration(index, entry.getDecideMigration()) : unformed();
      case END_MIGRATION -> formed() ? endMigration(index, entry.getEndMigration()) : unformed();
      case BEGIN_OPERATION ->
          formed() ? beginOperation(index, entry.getBeginOperation()) : unformed();
      case STOP_OPERATION -> formed() ? stopOperation(index, entry.getStopOperation()) : unformed();
      case END_STEP -> appliedUnless(topologyChanges.endStep(entry.getEndStep()), index);
      case PUT_USER -> formed() ? putUser(index, entry.getPutUser()) : unformed();
      case PUT_LIBRARY -> formed() ? putLibrary(index, entry.getPutLibrary()) : unformed();
      case REPLACE_LIBRARIES ->
          formed() ? replaceLibraries(index, entry.getReplaceLibraries()) : unformed();
      case CHANGE_NOT_SET ->
          throw new IllegalStateException(
              "metadata entry "
                  + index
                  + " has a type that feature level "
                  + FEATURE_LEVEL
                  + " does not support");
    };
  }

  private ApplyResult check(long index, long checkId) {
    checks.onDigest(checkId, index, MetadataSnapshot.digest(state()));
    return already();
  }

  // Formation

  private ApplyResult form(long index, FormCluster request) {
    if (formed()) {
      return clusterId.equals(request.getClusterId())
          ? already()
          : conflict(
              "the cluster is already formed with id "
                  + clusterId
                  + ", not "
                  + request.getClusterId());
    }
    String error = MetadataRules.validateFormation(request);
    if (error != null) {
      return invalid(error);
    }
    clusterId = request.getClusterId();
    epoch = 1;
    featureLevel = request.getFeatureLevel();
    smallEntries = featureLevel > FeatureLevel.FIRST;
    hashKey0 = request.getHashKey0();
    hashKey1 = request.getHashKey1();
    request.getNodesList().forEach(n -> nodes.put(n.getId(), n));
    request
        .getShardsList()
        .forEach(s ->
            shards.put(
                s.getNumber(), s.toBuilder().setEpoch(1).clearLeader().clearLeaderTerm().build()));
    request.getSlotsList().forEach(o -> slots.assign(o.getRange(), o.getShardNumber(), 1));
    return applied(index);
  }

  // Nodes

  private ApplyResult register(long index, RegisterNode request) {
    Node node = request.getNode().toBuilder().setMetadataVoter(false).build();
    String error = MetadataRules.validateNode(node);
    if (error != null) {
      return invalid(error);
    }
    if (retiredNodes.contains(node.getId())) {
      return conflict("node id " + node.getId() + " is retired and never used again");
    }
    Node existing = nodes.get(node.getId());
    if (existing != null) {
      return existing.toBuilder().setMetadataVoter(false).build().equals(node)
          ? already()
          : conflict("node " + node.getId() + " is registered with other names or endpoints");
    }
    Optional<Operation> topologyChange = TopologySteps.running(operations.all());
    if (!node.getReplaces().isEmpty() && topologyChange.isPresent()) {
      return conflict(TopologySteps.inProgressMessage(topologyChange.get()));
    }
    String sameNameNode = nodeNamed(node.getName());
    if (!node.getReplaces().isEmpty() && !nodes.containsKey(node.getReplaces())) {
      return conflict("no node " + node.getReplaces() + " to replace");
    }
    for (Node other : nodes.values()) {
      if (!node.getReplaces().isEmpty() && other.getReplaces().equals(node.getReplaces())) {
        return conflict("node " + other.getName() + " replaces " + node.getReplaces() + " already");
      }
    }
    if (sameNameNode != null && !sameNameNode.equals(node.getReplaces())) {
      return conflict("the name " + node.getName() + " is taken by node " + sameNameNode);
    }
    if (nodes.size() >= MetadataLimits.MAX_NODES) {
      return conflict("a cluster has at most " + MetadataLimits.MAX_NODES + " nodes");
    }
    if (node.getFeatureLevel() < featureLevel) {
      return conflict(
          "the node knows feature level "
              + node.getFeatureLevel()
              + ", the cluster is at "
              + featureLevel);
    }
    if (sameNameNode != null) {
      Node old = requireNode(sameNameNode);
      String name = old.getName() + "~" + old.getId().substring(0, 8);
      nodes.put(old.getId(), old.toBuilder().setName(name).build());
    }
    nodes.put(node.getId(), node);
    return applied(index);
  }

  private ApplyResult update(long index, UpdateNode request) {
    Node node = request.getNode();
    String error = MetadataRules.validateNode(node);
    if (error != null) {
      return invalid(error);
    }
    Node existing = nodes.get(node.getId());
    if (existing == null) {
      return conflict("no node " + node.getId());
    }
    Node next =
        node.toBuilder()
            .setMetadataVoter(existing.getMetadataVoter())
            .setReplaces(existing.getReplaces())
            .build();
    if (next.equals(existing)) {
      return already();
    }
    String holder = nodeNamed(node.getName());
    if (holder != null && !holder.equals(node.getId())) {
      return conflict("the name " + node.getName() + " is taken by node " + holder);
    }
    if (node.getFeatureLevel() < featureLevel) {
      return conflict(
          "the node only supports feature level "
              + node.getFeatureLevel()
              + ", but the cluster is at "
              + featureLevel);
    }
    nodes.put(node.getId(), next);
    return applied(index);
  }

  private ApplyResult changeVoter(long index, ChangeMetadataVoter request) {
    Node existing = nodes.get(request.getNode());
    if (existing == null) {
      return conflict("no node " + request.getNode());
    }
    if (existing.getMetadataVoter() == request.getVoter()) {
      return already();
    }
    long voters = nodes.values().stream().filter(Node::getMetadataVoter).count();
    if (request.getVoter() && voters >= MetadataLimits.MAX_METADATA_VOTERS) {
      return conflict("the metadata group already has " + voters + " voters");
    }
    if (!request.getVoter() && voters == 1) {
      return conflict("the metadata group cannot lose its last voter");
    }
    nodes.put(existing.getId(), existing.toBuilder().setMetadataVoter(request.getVoter()).build());
    return applied(index);
  }

  private ApplyResult retire(long index, RetireNode request) {
    if (retiredNodes.contains(request.getNode())) {
      return already();
    }
    Node existing = nodes.get(request.getNode());
    if (existing == null) {
      return conflict("no node " + request.getNode());
    }
    if (existing.getMetadataVoter()) {
      return conflict("node " + existing.getName() + " is a voter in the metadata group");
    }
    for (Shard shard : shards.values()) {
      if (shard.getReplicasList().contains(existing.getId())) {
        return conflict(
            "node " + existing.getName() + " is a replica of shard " + shard.getNumber());
      }
    }
    nodes.remove(existing.getId());
    retiredNodes.add(existing.getId());
    return applied(index);
  }

  // Shards

  private ApplyResult addShard(long index, AddShard request) {
    Shard shard =
        request.getShard().toBuilder().clearLeader().clearLeaderTerm().clearEpoch().build();
    String error = MetadataRules.validateShard(shard, nodes.keySet());
    if (error != null) {
      return invalid(error);
    }
    for (Shard existing :
        Stream.concat(shards.values().stream(), removedShards.stream()).toList()) {
      boolean sameId = existing.getId().equals(shard.getId());
      boolean sameGroup = existing.getGroupId().equals(shard.getGroupId());
      boolean sameNumber = existing.getNumber() == shard.getNumber();
      if (sameId && sameGroup && sameNumber && shards.containsKey(existing.getNumber())) {
        return already();
      }
      if (sameId || sameGroup || sameNumber) {
        return conflict("shard " + existing.getNumber() + " has that id, number or group");
      }
    }
    if (shards.size() >= MetadataLimits.MAX_SHARDS) {
      return conflict("a cluster has at most " + MetadataLimits.MAX_SHARDS + " shards");
    }
    putShard(shard.toBuilder());
    return applied(index);
  }

  void putShard(Shard.Builder shard) {
    shards.put(shard.getNumber(), shard.setEpoch(++epoch).build());
  }

  void removeShard(Shard shard) {
    epoch++;
    shards.remove(shard.getNumber());
    removedShards.add(
        Shard.newBuilder()
            .setId(shard.getId())
            .setNumber(shard.getNumber())
            .setGroupId(shard.getGroupId())
            .build());
  }

  private ApplyResult replaceReplica(long index, ReplaceReplica request) {
    Shard shard = shardOfId(request.getShard());
    if (shard == null) {
      return conflict("no shard " + request.getShard());
    }
    if (!nodes.containsKey(request.getNewNode())) {
      return conflict("no node " + request.getNewNode());
    }
    boolean hasOld = shard.getReplicasList().contains(request.getOldNode());
    boolean hasNew = shard.getReplicasList().contains(request.getNewNode());
    if (!hasOld && hasNew) {
      return already();
    }
    if (!hasOld || hasNew) {
      return conflict(
          "shard " + shard.getNumber() + " must have the old replica and not the new one");
    }
    Shard.Builder next = shard.toBuilder();
    next.setReplicas(shard.getReplicasList().indexOf(request.getOldNode()), request.getNewNode());
    if (shard.getPreferredLeader().equals(request.getOldNode())) {
      next.setPreferredLeader(request.getNewNode());
    }
    if (shard.getLeader().equals(request.getOldNode())) {
      epoch++;
      next.clearLeader().setEpoch(epoch);
    }
    shards.put(shard.getNumber(), next.build());
    return applied(index);
  }

  private ApplyResult recordLeader(long index, RecordLeader request) {
    Shard shard = shardOfId(request.getShard());
    if (shard == null) {
      return conflict("no shard " + request.getShard());
    }
    if (!shard.getReplicasList().contains(request.getNode())) {
      return conflict(
          "node " + request.getNode() + " is not a replica of shard " + shard.getNumber());
    }
    if (request.getTerm() < shard.getLeaderTerm()) {
      return conflict("term " + shard.getLeaderTerm() + " is already recorded");
    }
    if (request.getTerm() == shard.getLeaderTerm() && !shard.getLeader().isEmpty()) {
      return request.getNode().equals(shard.getLeader())
          ? already()
          : conflict("another leader is recorded for term " + request.getTerm());
    }
    Shard.Builder next =
        shard.toBuilder().setLeader(request.getNode()).setLeaderTerm(request.getTerm());
    if (!request.getNode().equals(shard.getLeader())) {
      epoch++;
      next.setEpoch(epoch);
    }
    shards.put(shard.getNumber(), next.build());
    return applied(index);
  }

  private ApplyResult preferLeaders(long index, PreferLeaders request) {
    List<Shard> next = new ArrayList<>();
    Set<String> seen = new LinkedHashSet<>();
    for (PreferLeaders.Preference preference : request.getPreferencesList()) {
      Shard shard = shardOfId(preference.getShard());
      if (shard == null) {
        return conflict("no shard " + preference.getShard());
      }
      if (!shard.getReplicasList().contains(preference.getNode())) {
        return conflict(
            "node " + preference.getNode() + " is not a replica of shard " + shard.getNumber());
      }
      if (!seen.add(shard.getId())) {
        return invalid("shard " + shard.getNumber() + " is listed twice");
      }
      if (!shard.getPreferredLeader().equals(preference.getNode())) {
        next.add(shard.toBuilder().setPreferredLeader(preference.getNode()).build());
      }
    }
    if (next.isEmpty()) {
      return already();
    }
    next.forEach(s -> shards.put(s.getNumber(), s));
    return applied(index);
  }

  // Settings, level, users, libraries

  private ApplyResult putSetting(long index, PutSetting request) {
    List<PutSetting> changes = new ArrayList<>();
    changes.add(request);
    changes.addAll(request.getMoreList());
    boolean same = true;
    int added = 0;
    for (PutSetting change : changes) {
      String error = MetadataRules.validateSetting(change);
      if (error != null) {
        return invalid(error);
      }
      String current = settings.get(change.getName());
      same &= change.hasValue() ? change.getValue().equals(current) : current == null;
      added += change.hasValue() && current == null ? 1 : 0;
    }
    if (same) {
      return already();
    }
    if (request.getIfSettingsVersion() != 0 && request.getIfSettingsVersion() != settingsVersion) {
      return conflict(
          "the settings have changed: version is "
              + settingsVersion
              + ", expected "
              + request.getIfSettingsVersion());
    }
    if (added > 0 && settings.size() + added > MetadataLimits.MAX_OBJECTS) {
      return conflict("too many settings: " + settings.size() + " already exist");
    }
    for (PutSetting change : changes) {
      if (change.hasValue()) {
        settings.put(change.getName(), change.getValue());
      } else {
        settings.remove(change.getName());
      }
    }
    settingsVersion = index;
    return applied(index);
  }

  private ApplyResult raiseLevel(long index, RaiseFeatureLevel request) {
    if (request.getLevel() <= featureLevel) {
      return already();
    }
    for (Node node : nodes.values()) {
      if (node.getFeatureLevel() < request.getLevel()) {
        return conflict(
            "node " + node.getName() + " only supports feature level " + node.getFeatureLevel());
      }
    }
    if (request.getLevel() > FEATURE_LEVEL) {
      throw new IllegalStateException(
          "the cluster was raised to feature level "
              + request.getLevel()
              + ", but this version only supports up to "
              + FEATURE_LEVEL);
    }
    featureLevel = request.getLevel();
    return applied(index);
  }

  private ApplyResult putUser(long index, PutUser request) {
    String error = MetadataRules.validateUser(request);
    if (error != null) {
      return invalid(error);
    }
    User current = users.get(request.getName());
    boolean same =
        request.hasRules()
            ? current != null && current.getRules().equals(request.getRules())
            : current == null;
    if (same) {
      return already();
    }
    if (request.getIfUserVersion() != 0
        && (current == null || request.getIfUserVersion() != current.getVersion())) {
      return conflict("the user has changed since version " + request.getIfUserVersion());
    }
    if (current == null && users.size() >= MetadataLimits.MAX_OBJECTS) {
      return conflict("too many users: " + users.size() + " already exist");
    }
    if (request.hasRules()) {
      users.put(
          request.getName(),
          User.newBuilder()
              .setName(request.getName())
              .setRules(request.getRules())
              .setVersion(index)
              .build());
    } else {
      users.remove(request.getName());
    }
    return applied(index);
  }

  private ApplyResult putLibrary(long index, PutLibrary request) {
    String error = MetadataRules.validateLibrary(request);
    if (error != null) {
      return invalid(error);
    }
    Library current = libraries.byName.get(request.getName());
    boolean same =
        request.hasCode()
            ? current != null && current.getCode().equals(request.getCode())
            : current == null;
    if (same) {
      return already();
    }
    if (request.getIfLibraryVersion() != 0
        && (current == null || request.getIfLibraryVersion() != current.getVersion())) {
      return conflict("the library has changed since version " + request.getIfLibraryVersion());
    }
    if (current == null && libraries.byName.size() >= MetadataLimits.MAX_OBJECTS) {
      return conflict("too many libraries: " + libraries.byName.size() + " already exist");
    }
    if (request.hasCode()) {
      libraries.byName.put(
          request.getName(),
          Library.newBuilder()
              .setName(request.getName())
              .setCode(request.getCode())
              .setVersion(index)
              .build());
    } else {
      libraries.byName.remove(request.getName());
    }
    return applied(index);
  }

  private ApplyResult replaceLibraries(long index, ReplaceLibraries request) {
    String error = MetadataRules.validateLibraries(request.getLibrariesList());
    if (error != null) {
      return invalid(error);
    }
    if (libraries.matches(request.getLibrariesList())) {
      return already();
    }
    if (request.getIfLibrariesVersion() != libraries.version()) {
      return conflict(
          "the libraries have changed since version " + request.getIfLibrariesVersion());
    }
    libraries.replace(index, request.getLibrariesList());
    return applied(index);
  }

  // Operations and their migrations (docs/architecture.md#slot-migration)

  private ApplyResult beginOperation(long index, BeginOperation request) {
    if (operations.hasRequest(request.getRequest())) {
      return already();
    }
    if (request.hasReshaping()) {
      return request.getRequest().isEmpty() || request.getReshaping().getStepsDone() != 0
          ? invalid("a topology change must have a request id and start at its first step")
          : appliedUnless(topologyChanges.begin(request), index);
    }
    MoveSlots move = request.getMoveSlots();
    if (request.getRequest().isEmpty()
        || move.getSlotsCount() == 0
        || move.getSlotsList().stream().anyMatch(MetadataRules::isInvalidRange)) {
      return invalid(
          "a slot move requires a request id and slots from 0 to " + (MetadataLimits.SLOTS - 1));
    }

    Shard to = shardOfId(move.getToShard());
    if (to == null) {
      return conflict("no shard " + move.getToShard());
    }
    SlotSet requested = SlotRanges.slots(move.getSlotsList());
    String blocker = operations.blocker(Step.newBuilder().setMoveSlots(move).build());
    if (blocker != null) {
      return conflict(blocker);
    }
    operations.begin(request, requested.where(slot -> slots.owner(slot) != to.getNumber()));
    return applied(index);
  }

  private ApplyResult stopOperation(long index, StopOperation request) {
    Operation operation = operations.running(request.getNumber());
    if (operation == null) {
      return operations.has(request.getNumber())
          ? already()
          : conflict("no operation " + request.getNumber());
    }
    if (operation.hasReshaping()) {
      topologyChanges.stop(operation, request);
    } else {
      operations.stop(operation, request);
    }
    migrations.replaceAll((id, batch) ->
        batch.getOperation() == request.getNumber()
                && batch.getPhase() == MigrationPhase.MIGRATION_PHASE_COPY
            ? batch.toBuilder().setPhase(MigrationPhase.MIGRATION_PHASE_ABORTED).build()
            : batch);
    return applied(index);
  }

  private ApplyResult beginMigration(long index, BeginMigration request) {
    String error = MetadataRules.validateMigrationId(request.getId());
    if (error != null) {
      return invalid(error);
    }
    Migration existing = migrations.get(request.getId());
    if (existing != null) {
      boolean same =
          existing.getSlotsList().equals(request.getSlotsList())
              && existing.getFromShard().equals(request.getFromShard())
              && existing.getToShard().equals(request.getToShard());
      return same
          ? already()
          : conflict(
              "migration " + request.getId() + " already exists with different slots or shards");
    }
    if (endedMigrations.contains(request.getId())) {
      return conflict("migration " + request.getId() + " has ended; its id cannot be reused");
    }
    Shard from = shardOfId(request.getFromShard());
    Shard to = shardOfId(request.getToShard());
    if (from == null || to == null) {
      return conflict("no shard " + (from == null ? request.getFromShard() : request.getToShard()));
    }
    if (from.getNumber() == to.getNumber() || request.getSlotsCount() == 0) {
      return invalid("a migration must move at least one slot to another shard");
    }
    boolean[] named = new boolean[MetadataLimits.SLOTS];
    for (SlotRange range : request.getSlotsList()) {
      if (MetadataRules.isInvalidRange(range)) {
        return invalid("invalid slot range: " + range.getFirst() + " to " + range.getLast());
      }
      for (int slot = range.getFirst(); slot <= range.getLast(); slot++) {
        if (named[slot]) {
          return invalid("slot " + slot + " is listed twice");
        }
        named[slot] = true;
        if (slots.owner(slot) != from.getNumber()) {
          return conflict("slot " + slot + " is not owned by shard " + from.getNumber());
        }
      }
    }
    for (Migration other : migrations.values()) {
      for (SlotRange range : other.getSlotsList()) {
        for (int slot = range.getFirst(); slot <= range.getLast(); slot++) {
          if (named[slot]) {
            return conflict("slot " + slot + " is in migration " + other.getId());
          }
        }
      }
    }
    String blocker =
        request.getOperation() == 0 ? null : operations.blocker(request, migrations.values());
    if (blocker != null) {
      return conflict(blocker);
    }
    if (migrations.size() >= MetadataLimits.MAX_MIGRATIONS) {
      return conflict(migrations.size() + " migrations are already in progress");
    }
    migrations.put(
        request.getId(),
        Migration.newBuilder()
            .setId(request.getId())
            .addAllSlots(request.getSlotsList())
            .setFromShard(request.getFromShard())
            .setToShard(request.getToShard())
            .setPhase(MigrationPhase.MIGRATION_PHASE_COPY)
            .setOperation(request.getOperation())
            .setNumber(request.getOperation() == 0 ? 0 : index)
            .setEpoch(epoch)
            .build());
    return applied(index);
  }

  private ApplyResult decideMigration(long index, DecideMigration request) {
    Migration existing = migrations.get(request.getId());
    if (existing == null) {
      return conflict("no migration " + request.getId() + " is in progress");
    }
    MigrationPhase requested =
        request.getCommit()
            ? MigrationPhase.MIGRATION_PHASE_COMMITTED
            : MigrationPhase.MIGRATION_PHASE_ABORTED;
    if (existing.getPhase() == requested) {
      return already();
    }
    if (existing.getPhase() != MigrationPhase.MIGRATION_PHASE_COPY) {
      return conflict("migration " + request.getId() + " already has the opposite decision");
    }
    if (request.getCommit()) {
      Shard from = requireShard(existing.getFromShard());
      Shard to = requireShard(existing.getToShard());
      epoch++;
      for (SlotRange range : existing.getSlotsList()) {
        slots.assign(range, to.getNumber(), epoch);
      }
      shards.put(from.getNumber(), from.toBuilder().setEpoch(epoch).build());
      shards.put(to.getNumber(), to.toBuilder().setEpoch(epoch).build());
    }
    operations.decided(existing, request);
    migrations.put(
        request.getId(), existing.toBuilder().setPhase(requested).setEpoch(epoch).build());
    return applied(index);
  }

  private ApplyResult endMigration(long index, EndMigration request) {
    if (endedMigrations.contains(request.getId())) {
      return already();
    }
    Migration existing = migrations.get(request.getId());
    if (existing == null) {
      return conflict("no migration " + request.getId() + " is in progress");
    }
    if (existing.getPhase() == MigrationPhase.MIGRATION_PHASE_COPY) {
      return conflict("migration " + request.getId() + " is neither committed nor aborted yet");
    }
    migrations.remove(request.getId());
    operations.ended(existing);
    endedMigrations.add(request.getId());
    if (endedMigrations.size() > MetadataLimits.MAX_ENDED_MIGRATIONS) {
      endedMigrations.removeFirst();
    }
    return applied(index);
  }

  // Accessors

  /** Whether a cluster has been formed. */
  public boolean formed() {
    return !clusterId.isEmpty();
  }

  /** The cluster's id; empty before it is formed. */
  public String clusterId() {
    return clusterId;
  }

  /** The index of the last entry that changed anything. */
  public long version() {
    return version;
  }

  /** The cluster's current epoch. */
  public long epoch() {
    return epoch;
  }

  /** The feature level that the cluster has switched to. */
  public int featureLevel() {
    return featureLevel;
  }

  /** The keyed hash that all shards use for their keys; fixed at formation. */
  public SipHash hash() {
    return new SipHash(hashKey0, hashKey1);
  }

  /** Nodes by id. */
  public NavigableMap<String, Node> nodes() {
    return Collections.unmodifiableNavigableMap(nodes);
  }

  /** The node ids that may never be reused. */
  public SortedSet<String> retiredNodes() {
    return Collections.unmodifiableSortedSet(retiredNodes);
  }

  /** Shards by number. */
  public NavigableMap<Integer, Shard> shards() {
    return Collections.unmodifiableNavigableMap(shards);
  }

  /** The owner of each slot. */
  public SlotOwners slots() {
    return slots;
  }

  /** Migrations in progress, by id. */
  public NavigableMap<String, Migration> migrations() {
    return Collections.unmodifiableNavigableMap(migrations);
  }

  /** Settings by name. */
  public NavigableMap<String, String> settings() {
    return Collections.unmodifiableNavigableMap(settings);
  }

  /** The index of the last entry that changed a setting. */
  public long settingsVersion() {
    return settingsVersion;
  }

  /** Users by name. */
  public NavigableMap<String, User> users() {
    return Collections.unmodifiableNavigableMap(users);
  }

  /** Function libraries by name. */
  public NavigableMap<String, Library> libraries() {
    return Collections.unmodifiableNavigableMap(libraries.byName);
  }

  // Snapshots

  /** The whole state as one message. Equal states serialize to equal bytes. */
  public MetadataState state() {
    MetadataState.Builder b =
        MetadataState.newBuilder()
            .setClusterId(clusterId)
            .setVersion(version)
            .setEpoch(epoch)
            .setFeatureLevel(featureLevel)
            .setSmallEntries(smallEntries)
            .setHashKey0(hashKey0)
            .setHashKey1(hashKey1)
            .addAllNodes(nodes.values())
            .addAllShards(shards.values())
            .addAllRemovedShards(removedShards)
            .addAllSlots(slots.ranges())
            .addAllMigrations(migrations.values())
            .addAllOperations(operations.all())
            .setSettingsVersion(settingsVersion)
            .addAllUsers(users.values())
            .addAllRetiredNodes(retiredNodes)
            .addAllEndedMigrations(endedMigrations);
    libraries.save(b);
    settings.forEach(
        (name, value) -> b.addSettings(Setting.newBuilder().setName(name).setValue(value)));
    return b.build();
  }

  /** Creates a state machine from a state returned by {@link #state}. */
  public static MetadataMachine of(MetadataState state) {
    return of(state, (checkId, index, digest) -> {});
  }

  /** Creates a state machine from this state, with a listener for check results. */
  public static MetadataMachine of(MetadataState state, CheckListener checks) {
    MetadataMachine m = new MetadataMachine(checks);
    m.clusterId = state.getClusterId();
    m.version = state.getVersion();
    m.epoch = state.getEpoch();
    m.smallEntries = state.getSmallEntries();
    m.featureLevel = state.getFeatureLevel();
    m.hashKey0 = state.getHashKey0();
    m.hashKey1 = state.getHashKey1();
    state.getNodesList().forEach(n -> m.nodes.put(n.getId(), n));
    state.getShardsList().forEach(s -> m.shards.put(s.getNumber(), s));
    state
        .getSlotsList()
        .forEach(o -> m.slots.assign(o.getRange(), o.getShardNumber(), o.getEpoch()));
    state.getMigrationsList().forEach(x -> m.migrations.put(x.getId(), x));
    state.getSettingsList().forEach(s -> m.settings.put(s.getName(), s.getValue()));
    m.settingsVersion = state.getSettingsVersion();
    state.getUsersList().forEach(u -> m.users.put(u.getName(), u));
    m.libraries.restore(state);
    m.removedShards.addAll(state.getRemovedShardsList());
    state.getOperationsList().forEach(m.operations::put);
    m.retiredNodes.addAll(state.getRetiredNodesList());
    m.endedMigrations.addAll(state.getEndedMigrationsList());
    return m;
  }

  // Helpers

  private ApplyResult applied(long index) {
    version = index;
    return new ApplyResult.Applied(version);
  }

  private ApplyResult appliedUnless(@Nullable String blocker, long index) {
    return blocker == null ? applied(index) : conflict(blocker);
  }

  private ApplyResult already() {
    return new ApplyResult.Already(version);
  }

  private ApplyResult conflict(String reason) {
    return new ApplyResult.Conflict(version, reason);
  }

  private ApplyResult invalid(String reason) {
    return new ApplyResult.Invalid(version, reason);
  }

  private ApplyResult unformed() {
    return conflict("no cluster has been formed yet");
  }

  @Nullable Shard shardOfId(String id) {
    for (Shard shard : shards.values()) {
      if (shard.getId().equals(id)) {
        return shard;
      }
    }
    return null;
  }

  Shard requireShard(String id) {
    Shard shard = shardOfId(id);
    if (shard == null) {
      throw new AssertionError("an operation names shard " + id + ", which does not exist");
    }
    return shard;
  }

  private Node requireNode(String id) {
    Node node = nodes.get(id);
    if (node == null) {
      throw new AssertionError("node " + id + " does not exist");
    }
    return node;
  }

  private @Nullable String nodeNamed(String name) {
    for (Node node : nodes.values()) {
      if (node.getName().equals(name)) {
        return node.getId();
      }
    }
    return null;
  }
}
