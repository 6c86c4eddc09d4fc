package io.flotilla.statemachine.metadata;

import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.proto.metadata.BeginOperation;
import io.flotilla.proto.metadata.FormCluster;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Migration;
import io.flotilla.proto.metadata.MoveSlots;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.RaiseFeatureLevel;
import io.flotilla.proto.metadata.ReplaceLibraries;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.metadata.Step;
import io.flotilla.proto.metadata.StopOperation;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.FeatureLevel;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.NavigableMap;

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
 *   operations, settings, users, libraries, search indexes, the named master, the live migration
 * </pre>
 *
 * <p>This class dispatches entries and owns the cluster's identity and feature level. Every other
 * kind of state belongs to a class that validates and applies its changes: {@link NodeRegistry},
 * {@link ShardRegistry}, {@link MigrationRegistry}, {@link SettingRegistry}, {@link UserRegistry},
 * {@link LibraryRegistry}, {@link SearchIndexRegistry}, and {@link Operations} with {@link
 * TopologyChanges}.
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
public final class MetadataStateMachine {
  /** The newest feature level that this version can apply. */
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
  private int featureLevel;
  private boolean smallEntries;
  private long hashKey0;
  private long hashKey1;
  private final ApplyResultFactory results = new ApplyResultFactory();
  private final Operations operations = new Operations();
  private final NodeRegistry nodes = new NodeRegistry(results, operations);
  private final ShardRegistry shards = new ShardRegistry(results, nodes);
  private final MigrationRegistry migrations = new MigrationRegistry(results, shards, operations);
  private final SettingRegistry settings = new SettingRegistry(results);
  private final LiveMigrationRegistry liveMigration = new LiveMigrationRegistry(results, settings);
  private final ArchiveRegistry archive = new ArchiveRegistry(results);
  private final UserRegistry users = new UserRegistry(results);
  private final LibraryRegistry libraries = new LibraryRegistry(results);
  private final SearchIndexRegistry searchIndexes = new SearchIndexRegistry(results);
  private final TopologyChanges topologyChanges = new TopologyChanges(this, shards, operations);

  /** Creates the state machine of an unformed cluster, ignoring check results. */
  public MetadataStateMachine() {
    this((checkId, index, digest) -> {});
  }

  /** Creates the state machine of an unformed cluster. */
  public MetadataStateMachine(CheckListener checks) {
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
          "metadata log entry " + index + " is corrupt: " + e.getMessage(), e);
    }
    return apply(index, decoded);
  }

  /** Applies a decoded entry; see {@link #apply(long, ByteBuffer)}. */
  public ApplyResult apply(long index, MetadataEntry entry) {
    long version = results.version();
    if (entry.getIfVersion() != 0 && entry.getIfVersion() != version) {
      return results.conflict(
          "the metadata has changed: version is " + version + ", expected " + entry.getIfVersion());
    }
    return switch (entry.getChangeCase()) {
      case BARRIER -> results.already();
      case CHECK -> check(index, entry.getCheck().getId());
      case FORM_CLUSTER -> form(index, entry.getFormCluster());
      case REGISTER_NODE ->
          formed() ? nodes.register(index, entry.getRegisterNode(), featureLevel) : unformed();
      case UPDATE_NODE ->
          formed() ? nodes.update(index, entry.getUpdateNode(), featureLevel) : unformed();
      case REPLACE_REPLICA ->
          formed() ? shards.replaceReplica(index, entry.getReplaceReplica()) : unformed();
      case CHANGE_METADATA_VOTER ->
          formed() ? nodes.changeVoter(index, entry.getChangeMetadataVoter()) : unformed();
      case RETIRE_NODE ->
          formed() ? nodes.retire(index, entry.getRetireNode(), shards().values()) : unformed();
      case ADD_SHARD -> formed() ? shards.add(index, entry.getAddShard()) : unformed();
      case RECORD_LEADER ->
          formed() ? shards.recordLeader(index, entry.getRecordLeader()) : unformed();
      case PREFER_LEADERS ->
          formed() ? shards.preferLeaders(index, entry.getPreferLeaders()) : unformed();
      case PUT_SETTING -> formed() ? settings.put(index, entry.getPutSetting()) : unformed();
      case RAISE_FEATURE_LEVEL ->
          formed() ? raiseLevel(index, entry.getRaiseFeatureLevel()) : unformed();
      case BEGIN_MIGRATION ->
          formed() ? migrations.begin(index, entry.getBeginMigration()) : unformed();
      case DECIDE_MIGRATION ->
          formed() ? migrations.decide(index, entry.getDecideMigration()) : unformed();
      case END_MIGRATION -> formed() ? migrations.end(index, entry.getEndMigration()) : unformed();
      case BEGIN_OPERATION ->
          formed() ? beginOperation(index, entry.getBeginOperation()) : unformed();
      case STOP_OPERATION -> formed() ? stopOperation(index, entry.getStopOperation()) : unformed();
      case END_STEP -> results.appliedUnless(topologyChanges.endStep(entry.getEndStep()), index);
      case PUT_USER -> formed() ? users.put(index, entry.getPutUser()) : unformed();
      case PUT_LIBRARY -> formed() ? libraries.put(index, entry.getPutLibrary()) : unformed();
      case REPLACE_LIBRARIES ->
          formed() ? replaceLibraries(index, entry.getReplaceLibraries()) : unformed();
      case NAME_MASTER -> nodes.nameMaster(index, entry.getNameMaster(), featureLevel);
      case PUT_LIVE_MIGRATION ->
          liveMigration.put(index, entry.getPutLiveMigration(), featureLevel);
      case PUT_ARCHIVE -> archive.put(index, entry.getPutArchive(), featureLevel);
      case REPLACE_SEARCH_INDEXES ->
          searchIndexes.replaceAll(
              index, entry.getReplaceSearchIndexes(), featureLevel, liveMigration.fence().run());
      case CHANGE_NOT_SET ->
          throw new IllegalStateException(
              "metadata entry "
                  + index
                  + " has a type that feature level "
                  + FEATURE_LEVEL
                  + " does not support: upgrade this node");
    };
  }

  private ApplyResult check(long index, long checkId) {
    checks.onDigest(checkId, index, MetadataSnapshot.digest(state()));
    return results.already();
  }

  private ApplyResult replaceLibraries(long index, ReplaceLibraries request) {
    return request.getMigrationRun() == liveMigration.fence().run()
        ? libraries.replaceAll(index, request)
        : results.conflict("a live migration has started or ended");
  }

  // Formation

  private ApplyResult form(long index, FormCluster request) {
    if (formed()) {
      return clusterId.equals(request.getClusterId())
          ? results.already()
          : results.conflict(
              "the cluster is already formed with id "
                  + clusterId
                  + ", not "
                  + request.getClusterId());
    }
    String error = MetadataRules.validateFormation(request);
    if (error != null) {
      return results.invalid(error);
    }
    clusterId = request.getClusterId();
    featureLevel = request.getFeatureLevel();
    smallEntries = featureLevel >= FeatureLevel.CHUNKED_COMMANDS;
    hashKey0 = request.getHashKey0();
    hashKey1 = request.getHashKey1();
    nodes.form(request);
    shards.form(request);
    if (featureLevel >= FeatureLevel.INITIAL_SETTINGS_VERSION) {
      settings.advanceVersion(index);
    }
    return results.applied(index);
  }

  // Feature level

  private ApplyResult raiseLevel(long index, RaiseFeatureLevel request) {
    if (request.getLevel() <= featureLevel) {
      return results.already();
    }
    for (Node node : nodes().values()) {
      if (node.getFeatureLevel() < request.getLevel()) {
        return results.conflict(
            "node "
                + node.getName()
                + " only supports feature level "
                + node.getFeatureLevel()
                + ": upgrade it first");
      }
    }
    if (request.getLevel() > FEATURE_LEVEL) {
      throw new IllegalStateException(
          "the cluster was raised to feature level "
              + request.getLevel()
              + ", but this version only supports up to "
              + FEATURE_LEVEL
              + ": upgrade this node");
    }
    featureLevel = request.getLevel();
    return results.applied(index);
  }

  // Operations (docs/internals/cluster.md#slot-migration)

  private ApplyResult beginOperation(long index, BeginOperation request) {
    if (operations.hasRequest(request.getRequest())) {
      return results.already();
    }
    if (request.hasReshaping()) {
      return request.getRequest().isEmpty() || request.getReshaping().getStepsDone() != 0
          ? results.invalid("a topology change must have a request id and start at its first step")
          : results.appliedUnless(topologyChanges.begin(request), index);
    }
    MoveSlots move = request.getMoveSlots();
    if (request.getRequest().isEmpty()
        || move.getSlotsCount() == 0
        || move.getSlotsList().stream().anyMatch(MetadataRules::isInvalidRange)) {
      return results.invalid(
          "a slot move requires a request id and slots from 0 to " + (MetadataLimits.SLOTS - 1));
    }

    Shard to = shards.find(move.getToShard());
    if (to == null) {
      return results.conflict("shard " + move.getToShard() + " not found");
    }
    SlotSet requested = SlotRanges.slots(move.getSlotsList());
    Step step = Step.newBuilder().setMoveSlots(move).build();
    String blocker = operations.blocker(step);
    blocker = blocker == null ? PlainSplit.blocker(state(), List.of(step)) : blocker;
    if (blocker != null) {
      return results.conflict(blocker);
    }
    operations.begin(request, requested.where(slot -> slots().owner(slot) != to.getNumber()));
    return results.applied(index);
  }

  private ApplyResult stopOperation(long index, StopOperation request) {
    Operation operation = operations.running(request.getNumber());
    if (operation == null) {
      return operations.has(request.getNumber())
          ? results.already()
          : results.conflict("operation " + request.getNumber() + " not found");
    }
    if (operation.hasReshaping()) {
      topologyChanges.stop(operation, request);
    } else {
      operations.stop(operation, request);
    }
    migrations.abortUndecided(request.getNumber());
    return results.applied(index);
  }

  // Accessors

  /** Whether a cluster has been formed. */
  public boolean formed() {
    return !clusterId.isEmpty();
  }

  /** The index of the last entry that changed anything. */
  public long version() {
    return results.version();
  }

  /** The cluster's current epoch. */
  public long epoch() {
    return shards.epoch();
  }

  /** Nodes by id. */
  public NavigableMap<String, Node> nodes() {
    return nodes.byId();
  }

  /** Shards by number. */
  public NavigableMap<Integer, Shard> shards() {
    return shards.byNumber();
  }

  /** The owner of each slot. */
  public SlotOwners slots() {
    return shards.slots();
  }

  /** Migrations in progress, by id. */
  public NavigableMap<String, Migration> migrations() {
    return migrations.byId();
  }

  /** Settings by name. */
  public NavigableMap<String, String> settings() {
    return settings.byName();
  }

  /** The index of the last entry that changed a setting. */
  public long settingsVersion() {
    return settings.version();
  }

  // Snapshots

  /** The whole state as one message. Equal states serialize to equal bytes. */
  public MetadataState state() {
    MetadataState.Builder b =
        MetadataState.newBuilder()
            .setClusterId(clusterId)
            .setFeatureLevel(featureLevel)
            .setSmallEntries(smallEntries)
            .setHashKey0(hashKey0)
            .setHashKey1(hashKey1)
            .addAllOperations(operations.all());
    results.save(b);
    nodes.save(b);
    shards.save(b);
    migrations.save(b);
    settings.save(b);
    liveMigration.save(b);
    archive.save(b);
    users.save(b);
    libraries.save(b);
    searchIndexes.save(b);
    return b.build();
  }

  /** Creates a state machine from a state returned by {@link #state}. */
  public static MetadataStateMachine of(MetadataState state) {
    return of(state, (checkId, index, digest) -> {});
  }

  /** Creates a state machine from this state, with a listener for check results. */
  public static MetadataStateMachine of(MetadataState state, CheckListener checks) {
    MetadataStateMachine m = new MetadataStateMachine(checks);
    m.clusterId = state.getClusterId();
    m.smallEntries = state.getSmallEntries();
    m.featureLevel = state.getFeatureLevel();
    m.hashKey0 = state.getHashKey0();
    m.hashKey1 = state.getHashKey1();
    state.getOperationsList().forEach(m.operations::put);
    m.results.restore(state);
    m.nodes.restore(state);
    m.shards.restore(state);
    m.migrations.restore(state);
    m.settings.restore(state);
    m.liveMigration.restore(state);
    m.archive.restore(state);
    m.users.restore(state);
    m.libraries.restore(state);
    m.searchIndexes.restore(state);
    return m;
  }

  private ApplyResult unformed() {
    return results.conflict("no cluster has been formed yet");
  }
}
