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
 * The machine of the metadata group: the only authority on which nodes and shards there are, and
 * which shard owns which slot.
 *
 * <p>It keeps the law of all machines here (ARCHITECTURE §2): the verdict on entry <i>i</i> and the
 * state after it are a pure function of the state before and the bytes of the entry. It reads no
 * clock and no dice; ids and group names are chosen by who proposes, and checked here for not
 * having been used before.
 *
 * <pre>
 *   cluster id, feature level
 *   epoch ────────── grows by one with every change of an owner or of a recorded leader
 *   nodes            id → names and endpoints          retired: ids that never come back
 *   shards           number → id, group, replicas, preferred and recorded leader, epoch
 *   owner[16384]     slot → shard number               ownerEpoch[16384]: since when
 *   migrations       id → slots, from, to, COPY | COMMITTED | ABORTED
 *   operations, settings, users, libraries
 * </pre>
 *
 * <p><b>Change.</b> An entry is one change. It is checked wholly, then done wholly, and answers a
 * {@link Verdict}. Every change is idempotent: asked again it is {@code Already}; where two
 * proposers may want different things it is a compare-and-set, on the object (owner = from, phase =
 * COPY, replica = old) or on the whole state ({@code if_version}).
 *
 * <p><b>Invariants</b> are in {@link MetadataInvariants}, and are asserted after every step in
 * tests.
 *
 * <p>One thread: the metadata group's loop.
 */
public final class MetadataMachine {
  /** The highest feature level that this program knows. */
  public static final int FEATURE_LEVEL = FeatureLevel.NEWEST;

  /** Hears what CHECK entries find, while they are applied. */
  @FunctionalInterface
  public interface Checks {
    /**
     * The digest of the state after exactly this entry.
     *
     * @param digest hexadecimal digits, equal on replicas whose states are equal
     */
    void found(long checkId, long index, String digest);
  }

  private final Checks checks;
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
  private final Reshapings reshapings = new Reshapings(this, operations);

  /** A machine before the cluster is formed, whose checks nobody hears. */
  public MetadataMachine() {
    this((checkId, index, digest) -> {});
  }

  /** A machine before the cluster is formed. */
  public MetadataMachine(Checks checks) {
    this.checks = checks;
  }

  /**
   * Applies the entry at this index.
   *
   * @throws IllegalStateException if the entry is of a kind that this program does not know: the
   *     feature level should have kept it out of the log, so this replica must not go on
   */
  public Verdict apply(long index, ByteBuffer entry) {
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
  public Verdict apply(long index, MetadataEntry entry) {
    if (entry.getIfVersion() != 0 && entry.getIfVersion() != version) {
      return conflict(
          "the metadata has changed: version " + version + ", not " + entry.getIfVersion());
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
      case END_STEP -> appliedUnless(reshapings.endStep(entry.getEndStep()), index);
      case PUT_USER -> formed() ? putUser(index, entry.getPutUser()) : unformed();
      case PUT_LIBRARY -> formed() ? putLibrary(index, entry.getPutLibrary()) : unformed();
      case REPLACE_LIBRARIES ->
          formed() ? replaceLibraries(index, entry.getReplaceLibraries()) : unformed();
      case CHANGE_NOT_SET ->
          throw new IllegalStateException(
              "metadata entry "
                  + index
                  + " is of a kind that feature level "
                  + FEATURE_LEVEL
                  + " does not know");
    };
  }

  private Verdict check(long index, long checkId) {
    checks.found(checkId, index, MetadataSnapshot.digest(state()));
    return already();
  }

  // Formation

  private Verdict form(long index, FormCluster ask) {
    if (formed()) {
      return clusterId.equals(ask.getClusterId())
          ? already()
          : conflict("this is cluster " + clusterId + " already, not " + ask.getClusterId());
    }
    String bad = MetadataRules.badFormation(ask);
    if (bad != null) {
      return invalid(bad);
    }
    clusterId = ask.getClusterId();
    epoch = 1;
    featureLevel = ask.getFeatureLevel();
    smallEntries = featureLevel > FeatureLevel.FIRST;
    hashKey0 = ask.getHashKey0();
    hashKey1 = ask.getHashKey1();
    ask.getNodesList().forEach(n -> nodes.put(n.getId(), n));
    ask.getShardsList()
        .forEach(s ->
            shards.put(
                s.getNumber(), s.toBuilder().setEpoch(1).clearLeader().clearLeaderTerm().build()));
    ask.getSlotsList().forEach(o -> slots.assign(o.getRange(), o.getShardNumber(), 1));
    return applied(index);
  }

  // Nodes

  private Verdict register(long index, RegisterNode ask) {
    Node node = ask.getNode().toBuilder().setMetadataVoter(false).build();
    String bad = MetadataRules.badNode(node);
    if (bad != null) {
      return invalid(bad);
    }
    if (retiredNodes.contains(node.getId())) {
      return conflict("node id " + node.getId() + " is retired and never used again");
    }
    Node known = nodes.get(node.getId());
    if (known != null) {
      return known.toBuilder().setMetadataVoter(false).build().equals(node)
          ? already()
          : conflict("node " + node.getId() + " is registered with other names or endpoints");
    }
    Optional<Operation> reshaping = Steps.running(operations.all());
    if (!node.getReplaces().isEmpty() && reshaping.isPresent()) {
      return conflict(Steps.isUnderWay(reshaping.get()));
    }
    String namesake = nodeNamed(node.getName());
    if (!node.getReplaces().isEmpty() && !nodes.containsKey(node.getReplaces())) {
      return conflict("no node " + node.getReplaces() + " to replace");
    }
    for (Node other : nodes.values()) {
      if (!node.getReplaces().isEmpty() && other.getReplaces().equals(node.getReplaces())) {
        return conflict("node " + other.getName() + " replaces " + node.getReplaces() + " already");
      }
    }
    if (namesake != null && !namesake.equals(node.getReplaces())) {
      return conflict("the name " + node.getName() + " is taken by node " + namesake);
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
    if (namesake != null) {
      Node old = requireNode(namesake);
      String name = old.getName() + "~" + old.getId().substring(0, 8);
      nodes.put(old.getId(), old.toBuilder().setName(name).build());
    }
    nodes.put(node.getId(), node);
    return applied(index);
  }

  private Verdict update(long index, UpdateNode ask) {
    Node node = ask.getNode();
    String bad = MetadataRules.badNode(node);
    if (bad != null) {
      return invalid(bad);
    }
    Node known = nodes.get(node.getId());
    if (known == null) {
      return conflict("no node " + node.getId());
    }
    Node next =
        node.toBuilder()
            .setMetadataVoter(known.getMetadataVoter())
            .setReplaces(known.getReplaces())
            .build();
    if (next.equals(known)) {
      return already();
    }
    String holder = nodeNamed(node.getName());
    if (holder != null && !holder.equals(node.getId())) {
      return conflict("the name " + node.getName() + " is taken by node " + holder);
    }
    if (node.getFeatureLevel() < featureLevel) {
      return conflict(
          "the node knows feature level "
              + node.getFeatureLevel()
              + ", the cluster is at "
              + featureLevel);
    }
    nodes.put(node.getId(), next);
    return applied(index);
  }

  private Verdict changeVoter(long index, ChangeMetadataVoter ask) {
    Node known = nodes.get(ask.getNode());
    if (known == null) {
      return conflict("no node " + ask.getNode());
    }
    if (known.getMetadataVoter() == ask.getVoter()) {
      return already();
    }
    long voters = nodes.values().stream().filter(Node::getMetadataVoter).count();
    if (ask.getVoter() && voters >= MetadataLimits.MAX_METADATA_VOTERS) {
      return conflict("the metadata group has " + voters + " voters already");
    }
    if (!ask.getVoter() && voters == 1) {
      return conflict("the metadata group cannot lose its last voter");
    }
    nodes.put(known.getId(), known.toBuilder().setMetadataVoter(ask.getVoter()).build());
    return applied(index);
  }

  private Verdict retire(long index, RetireNode ask) {
    if (retiredNodes.contains(ask.getNode())) {
      return already();
    }
    Node known = nodes.get(ask.getNode());
    if (known == null) {
      return conflict("no node " + ask.getNode());
    }
    if (known.getMetadataVoter()) {
      return conflict("node " + known.getName() + " votes in the metadata group");
    }
    for (Shard shard : shards.values()) {
      if (shard.getReplicasList().contains(known.getId())) {
        return conflict("node " + known.getName() + " is a replica of shard " + shard.getNumber());
      }
    }
    nodes.remove(known.getId());
    retiredNodes.add(known.getId());
    return applied(index);
  }

  // Shards

  private Verdict addShard(long index, AddShard ask) {
    Shard shard = ask.getShard().toBuilder().clearLeader().clearLeaderTerm().clearEpoch().build();
    String bad = MetadataRules.badShard(shard, nodes.keySet());
    if (bad != null) {
      return invalid(bad);
    }
    for (Shard known : Stream.concat(shards.values().stream(), removedShards.stream()).toList()) {
      boolean sameId = known.getId().equals(shard.getId());
      boolean sameGroup = known.getGroupId().equals(shard.getGroupId());
      boolean sameNumber = known.getNumber() == shard.getNumber();
      if (sameId && sameGroup && sameNumber && shards.containsKey(known.getNumber())) {
        return already();
      }
      if (sameId || sameGroup || sameNumber) {
        return conflict("shard " + known.getNumber() + " has that id, number or group");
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

  private Verdict replaceReplica(long index, ReplaceReplica ask) {
    Shard shard = shardOfId(ask.getShard());
    if (shard == null) {
      return conflict("no shard " + ask.getShard());
    }
    if (!nodes.containsKey(ask.getNewNode())) {
      return conflict("no node " + ask.getNewNode());
    }
    boolean hasOld = shard.getReplicasList().contains(ask.getOldNode());
    boolean hasNew = shard.getReplicasList().contains(ask.getNewNode());
    if (!hasOld && hasNew) {
      return already();
    }
    if (!hasOld || hasNew) {
      return conflict("shard " + shard.getNumber() + " does not stand between these two replicas");
    }
    Shard.Builder next = shard.toBuilder();
    next.setReplicas(shard.getReplicasList().indexOf(ask.getOldNode()), ask.getNewNode());
    if (shard.getPreferredLeader().equals(ask.getOldNode())) {
      next.setPreferredLeader(ask.getNewNode());
    }
    if (shard.getLeader().equals(ask.getOldNode())) {
      epoch++;
      next.clearLeader().setEpoch(epoch);
    }
    shards.put(shard.getNumber(), next.build());
    return applied(index);
  }

  private Verdict recordLeader(long index, RecordLeader ask) {
    Shard shard = shardOfId(ask.getShard());
    if (shard == null) {
      return conflict("no shard " + ask.getShard());
    }
    if (!shard.getReplicasList().contains(ask.getNode())) {
      return conflict("node " + ask.getNode() + " is no replica of shard " + shard.getNumber());
    }
    if (ask.getTerm() < shard.getLeaderTerm()) {
      return conflict("term " + shard.getLeaderTerm() + " is recorded already");
    }
    if (ask.getTerm() == shard.getLeaderTerm() && !shard.getLeader().isEmpty()) {
      return ask.getNode().equals(shard.getLeader())
          ? already()
          : conflict("another leader is recorded for term " + ask.getTerm());
    }
    Shard.Builder next = shard.toBuilder().setLeader(ask.getNode()).setLeaderTerm(ask.getTerm());
    if (!ask.getNode().equals(shard.getLeader())) {
      epoch++;
      next.setEpoch(epoch);
    }
    shards.put(shard.getNumber(), next.build());
    return applied(index);
  }

  private Verdict preferLeaders(long index, PreferLeaders ask) {
    List<Shard> next = new ArrayList<>();
    Set<String> seen = new LinkedHashSet<>();
    for (PreferLeaders.Preference preference : ask.getPreferencesList()) {
      Shard shard = shardOfId(preference.getShard());
      if (shard == null) {
        return conflict("no shard " + preference.getShard());
      }
      if (!shard.getReplicasList().contains(preference.getNode())) {
        return conflict(
            "node " + preference.getNode() + " is no replica of shard " + shard.getNumber());
      }
      if (!seen.add(shard.getId())) {
        return invalid("shard " + shard.getNumber() + " is named twice");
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

  private Verdict putSetting(long index, PutSetting ask) {
    List<PutSetting> changes = new ArrayList<>();
    changes.add(ask);
    changes.addAll(ask.getMoreList());
    boolean same = true;
    int added = 0;
    for (PutSetting change : changes) {
      String bad = MetadataRules.badSetting(change);
      if (bad != null) {
        return invalid(bad);
      }
      String now = settings.get(change.getName());
      same &= change.hasValue() ? change.getValue().equals(now) : now == null;
      added += change.hasValue() && now == null ? 1 : 0;
    }
    if (same) {
      return already();
    }
    if (ask.getIfSettingsVersion() != 0 && ask.getIfSettingsVersion() != settingsVersion) {
      return conflict(
          "the settings have changed: version "
              + settingsVersion
              + ", not "
              + ask.getIfSettingsVersion());
    }
    if (added > 0 && settings.size() + added > MetadataLimits.MAX_OBJECTS) {
      return conflict("there are " + settings.size() + " settings already");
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

  private Verdict raiseLevel(long index, RaiseFeatureLevel ask) {
    if (ask.getLevel() <= featureLevel) {
      return already();
    }
    for (Node node : nodes.values()) {
      if (node.getFeatureLevel() < ask.getLevel()) {
        return conflict(
            "node " + node.getName() + " knows feature level " + node.getFeatureLevel() + " only");
      }
    }
    if (ask.getLevel() > FEATURE_LEVEL) {
      throw new IllegalStateException(
          "the cluster was raised to feature level "
              + ask.getLevel()
              + "; this program knows "
              + FEATURE_LEVEL);
    }
    featureLevel = ask.getLevel();
    return applied(index);
  }

  private Verdict putUser(long index, PutUser ask) {
    String bad = MetadataRules.badUser(ask);
    if (bad != null) {
      return invalid(bad);
    }
    User now = users.get(ask.getName());
    boolean same =
        ask.hasRules() ? now != null && now.getRules().equals(ask.getRules()) : now == null;
    if (same) {
      return already();
    }
    if (ask.getIfUserVersion() != 0
        && (now == null || ask.getIfUserVersion() != now.getVersion())) {
      return conflict("the user has changed since version " + ask.getIfUserVersion());
    }
    if (now == null && users.size() >= MetadataLimits.MAX_OBJECTS) {
      return conflict("there are " + users.size() + " users already");
    }
    if (ask.hasRules()) {
      users.put(
          ask.getName(),
          User.newBuilder()
              .setName(ask.getName())
              .setRules(ask.getRules())
              .setVersion(index)
              .build());
    } else {
      users.remove(ask.getName());
    }
    return applied(index);
  }

  private Verdict putLibrary(long index, PutLibrary ask) {
    String bad = MetadataRules.badLibrary(ask);
    if (bad != null) {
      return invalid(bad);
    }
    Library now = libraries.byName.get(ask.getName());
    boolean same = ask.hasCode() ? now != null && now.getCode().equals(ask.getCode()) : now == null;
    if (same) {
      return already();
    }
    if (ask.getIfLibraryVersion() != 0
        && (now == null || ask.getIfLibraryVersion() != now.getVersion())) {
      return conflict("the library has changed since version " + ask.getIfLibraryVersion());
    }
    if (now == null && libraries.byName.size() >= MetadataLimits.MAX_OBJECTS) {
      return conflict("there are " + libraries.byName.size() + " libraries already");
    }
    if (ask.hasCode()) {
      libraries.byName.put(
          ask.getName(),
          Library.newBuilder()
              .setName(ask.getName())
              .setCode(ask.getCode())
              .setVersion(index)
              .build());
    } else {
      libraries.byName.remove(ask.getName());
    }
    return applied(index);
  }

  private Verdict replaceLibraries(long index, ReplaceLibraries ask) {
    String bad = MetadataRules.badLibraries(ask.getLibrariesList());
    if (bad != null) {
      return invalid(bad);
    }
    if (libraries.are(ask.getLibrariesList())) {
      return already();
    }
    if (ask.getIfLibrariesVersion() != libraries.version()) {
      return conflict("the libraries have changed since version " + ask.getIfLibrariesVersion());
    }
    libraries.replace(index, ask.getLibrariesList());
    return applied(index);
  }

  // Operations and their migrations (ARCHITECTURE §9)

  private Verdict beginOperation(long index, BeginOperation ask) {
    if (operations.hasRequest(ask.getRequest())) {
      return already();
    }
    if (ask.hasReshaping()) {
      return ask.getRequest().isEmpty() || ask.getReshaping().getStepsDone() != 0
          ? invalid("a reshaping has a request, and begins with its first step")
          : appliedUnless(reshapings.begin(ask), index);
    }
    MoveSlots move = ask.getMoveSlots();
    if (ask.getRequest().isEmpty()
        || move.getSlotsCount() == 0
        || move.getSlotsList().stream().anyMatch(MetadataRules::badRange)) {
      return invalid("a move names slots from 0 to " + (MetadataLimits.SLOTS - 1));
    }

    Shard to = shardOfId(move.getToShard());
    if (to == null) {
      return conflict("no shard " + move.getToShard());
    }
    SlotSet asked = SlotRanges.slots(move.getSlotsList());
    String obstacle = operations.obstacle(Step.newBuilder().setMoveSlots(move).build());
    if (obstacle != null) {
      return conflict(obstacle);
    }
    operations.begin(ask, asked.where(slot -> slots.owner(slot) != to.getNumber()));
    return applied(index);
  }

  private Verdict stopOperation(long index, StopOperation ask) {
    Operation operation = operations.running(ask.getNumber());
    if (operation == null) {
      return operations.has(ask.getNumber())
          ? already()
          : conflict("no operation " + ask.getNumber());
    }
    if (operation.hasReshaping()) {
      reshapings.stop(operation, ask);
    } else {
      operations.stop(operation, ask);
    }
    migrations.replaceAll((id, batch) ->
        batch.getOperation() == ask.getNumber()
                && batch.getPhase() == MigrationPhase.MIGRATION_PHASE_COPY
            ? batch.toBuilder().setPhase(MigrationPhase.MIGRATION_PHASE_ABORTED).build()
            : batch);
    return applied(index);
  }

  private Verdict beginMigration(long index, BeginMigration ask) {
    String bad = MetadataRules.badMigrationId(ask.getId());
    if (bad != null) {
      return invalid(bad);
    }
    Migration known = migrations.get(ask.getId());
    if (known != null) {
      boolean same =
          known.getSlotsList().equals(ask.getSlotsList())
              && known.getFromShard().equals(ask.getFromShard())
              && known.getToShard().equals(ask.getToShard());
      return same ? already() : conflict("migration " + ask.getId() + " moves other slots");
    }
    if (endedMigrations.contains(ask.getId())) {
      return conflict("migration " + ask.getId() + " has ended; its id is not used again");
    }
    Shard from = shardOfId(ask.getFromShard());
    Shard to = shardOfId(ask.getToShard());
    if (from == null || to == null) {
      return conflict("no shard " + (from == null ? ask.getFromShard() : ask.getToShard()));
    }
    if (from.getNumber() == to.getNumber() || ask.getSlotsCount() == 0) {
      return invalid("a migration moves at least one slot to another shard");
    }
    boolean[] named = new boolean[MetadataLimits.SLOTS];
    for (SlotRange range : ask.getSlotsList()) {
      if (MetadataRules.badRange(range)) {
        return invalid("slots " + range.getFirst() + " to " + range.getLast() + " are no slots");
      }
      for (int slot = range.getFirst(); slot <= range.getLast(); slot++) {
        if (named[slot]) {
          return invalid("slot " + slot + " is named twice");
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
    String obstacle =
        ask.getOperation() == 0 ? null : operations.obstacle(ask, migrations.values());
    if (obstacle != null) {
      return conflict(obstacle);
    }
    if (migrations.size() >= MetadataLimits.MAX_MIGRATIONS) {
      return conflict(migrations.size() + " migrations are under way");
    }
    migrations.put(
        ask.getId(),
        Migration.newBuilder()
            .setId(ask.getId())
            .addAllSlots(ask.getSlotsList())
            .setFromShard(ask.getFromShard())
            .setToShard(ask.getToShard())
            .setPhase(MigrationPhase.MIGRATION_PHASE_COPY)
            .setOperation(ask.getOperation())
            .setNumber(ask.getOperation() == 0 ? 0 : index)
            .setEpoch(epoch)
            .build());
    return applied(index);
  }

  private Verdict decideMigration(long index, DecideMigration ask) {
    Migration known = migrations.get(ask.getId());
    if (known == null) {
      return conflict("no migration " + ask.getId() + " is under way");
    }
    MigrationPhase asked =
        ask.getCommit()
            ? MigrationPhase.MIGRATION_PHASE_COMMITTED
            : MigrationPhase.MIGRATION_PHASE_ABORTED;
    if (known.getPhase() == asked) {
      return already();
    }
    if (known.getPhase() != MigrationPhase.MIGRATION_PHASE_COPY) {
      return conflict("migration " + ask.getId() + " is decided otherwise");
    }
    if (ask.getCommit()) {
      Shard from = requireShard(known.getFromShard());
      Shard to = requireShard(known.getToShard());
      epoch++;
      for (SlotRange range : known.getSlotsList()) {
        slots.assign(range, to.getNumber(), epoch);
      }
      shards.put(from.getNumber(), from.toBuilder().setEpoch(epoch).build());
      shards.put(to.getNumber(), to.toBuilder().setEpoch(epoch).build());
    }
    operations.decided(known, ask);
    migrations.put(ask.getId(), known.toBuilder().setPhase(asked).setEpoch(epoch).build());
    return applied(index);
  }

  private Verdict endMigration(long index, EndMigration ask) {
    if (endedMigrations.contains(ask.getId())) {
      return already();
    }
    Migration known = migrations.get(ask.getId());
    if (known == null) {
      return conflict("no migration " + ask.getId() + " is under way");
    }
    if (known.getPhase() == MigrationPhase.MIGRATION_PHASE_COPY) {
      return conflict("migration " + ask.getId() + " is not decided");
    }
    migrations.remove(ask.getId());
    operations.ended(known);
    endedMigrations.add(ask.getId());
    if (endedMigrations.size() > MetadataLimits.MAX_ENDED_MIGRATIONS) {
      endedMigrations.removeFirst();
    }
    return applied(index);
  }

  // What stands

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

  /** The key of the hash by which all shards place their keys; fixed at formation. */
  public SipHash hash() {
    return new SipHash(hashKey0, hashKey1);
  }

  /** Nodes by id. */
  public NavigableMap<String, Node> nodes() {
    return Collections.unmodifiableNavigableMap(nodes);
  }

  /** The ids that never come back. */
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

  /** Migrations under way, by id. */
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

  /** The whole state in one message, equal states in equal bytes. */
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

  /** A machine in this state; the state must be one that {@link #state} gave. */
  public static MetadataMachine of(MetadataState state) {
    return of(state, (checkId, index, digest) -> {});
  }

  /** A machine with this state. */
  public static MetadataMachine of(MetadataState state, Checks checks) {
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

  private Verdict applied(long index) {
    version = index;
    return new Verdict.Applied(version);
  }

  private Verdict appliedUnless(@Nullable String obstacle, long index) {
    return obstacle == null ? applied(index) : conflict(obstacle);
  }

  private Verdict already() {
    return new Verdict.Already(version);
  }

  private Verdict conflict(String why) {
    return new Verdict.Conflict(version, why);
  }

  private Verdict invalid(String why) {
    return new Verdict.Invalid(version, why);
  }

  private Verdict unformed() {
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
      throw new AssertionError("an operation names shard " + id + ", which is not there");
    }
    return shard;
  }

  private Node requireNode(String id) {
    Node node = nodes.get(id);
    if (node == null) {
      throw new AssertionError("node " + id + " is not there");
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
