package io.flotilla.node.server;

import io.flotilla.node.backup.Persistence;
import io.flotilla.node.commands.NodeInfo;
import io.flotilla.node.commands.ProcessUsage;
import io.flotilla.node.commands.SettingsFailure;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.guards.NodeMemory;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.LeaderZone;
import io.flotilla.node.peer.PeerCounters;
import io.flotilla.node.psync.RedisReplicas;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.node.search.IndexReports;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.work.WorkQueue;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.SearchIndexStatus;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.statemachine.apply.ScriptCounts;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.ShardStats;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Provides information about the running node to the node commands. */
final class RunningNodeInfo implements NodeInfo {
  /** How long CONFIG SET waits for the metadata group; covers several elections. */
  private static final Duration CHANGE_TIMEOUT = Duration.ofSeconds(10);

  /**
   * How long CONFIG SET waits for eviction after lowering maxmemory. Remaining keys are evicted
   * after the reply.
   */
  private static final Duration EVICTION_TIMEOUT = Duration.ofMillis(500);

  /**
   * Delay between checks of whether a change has taken effect; well below a shard's commit latency.
   */
  private static final Executor POLL_EXECUTOR =
      CompletableFuture.delayedExecutor(5, TimeUnit.MILLISECONDS);

  /** Further concurrent requests get the previous reading. */
  private static final int MAX_QUEUED_USAGE_READS = 16;

  private final WorkQueue usageReads = new WorkQueue("usage", 1, MAX_QUEUED_USAGE_READS);

  private final NodeConfig config;
  private final NodeId self;
  private final NodeRuntimeState state;
  private final ClusterViews views;
  private final PeerLinks peers;
  private final NodeMemory memory;
  private final NodeShutdown shutdown;
  private final Persistence persistence;
  private final AtomicLong peakBytes = new AtomicLong();
  private final StorageUsage storageUsage = new StorageUsage();
  private volatile ProcessUsage processUsage = ProcessUsage.now();

  /**
   * Latest counts from the state machines. Every read triggers a refresh; callers that need exact
   * values refresh first.
   */
  private final Map<GroupId, Counts> counts = new ConcurrentHashMap<>();

  private record Counts(ScriptCounts scripts, ShardStats stats) {
    static Counts of(ShardStateMachine machine) {
      return new Counts(machine.scriptCounts(), machine.stats());
    }
  }

  private static final Counts ZERO_COUNTS = new Counts(ScriptCounts.NONE, ShardStats.NONE);

  RunningNodeInfo(
      NodeConfig config,
      NodeId self,
      NodeRuntimeState state,
      ClusterViews views,
      PeerLinks peers,
      NodeMemory memory,
      NodeShutdown shutdown,
      Persistence persistence) {
    this.config = config;
    this.self = self;
    this.state = state;
    this.views = views;
    this.peers = peers;
    this.memory = memory;
    this.shutdown = shutdown;
    this.persistence = persistence;
  }

  @Override
  public NodeId self() {
    return self;
  }

  @Override
  public String version() {
    return NodeRuntimeState.VERSION;
  }

  @Override
  public long startedMillis() {
    return state.startedMillis();
  }

  @Override
  public String configFile() {
    return config.source();
  }

  @Override
  public boolean isLoading() {
    return state.phase() == NodePhase.NODE_PHASE_LOADING;
  }

  @Override
  public boolean isInQuorumOfAllShards() {
    ClusterMember member = state.member();
    List<ClusterView.Shard> shards = views.get().shards();
    return member != null
        && !shards.isEmpty()
        && shards.stream()
            .map(shard -> member.raft().log(shard.group()))
            .allMatch(log ->
                log != null
                    && log.leader() != null
                    && ClusterMember.reachesQuorum(log, peers::isConnected));
  }

  @Override
  public Health health(NodeId other) {
    ClusterMember member = state.member();
    if (!peers.isAlive(other)) {
      return Health.FAIL;
    }
    if (member == null) {
      return Health.LOADING;
    }
    LocalShards shards = member.shards();
    boolean serves =
        other.equals(self())
            ? shards.shards().stream().allMatch(ShardReplica::hasCaughtUp)
            : views.get().shardsOn(other).stream()
                .allMatch(shard -> shards.progress().hasCaughtUp(other, shard.group()));
    return serves ? Health.ONLINE : Health.LOADING;
  }

  @Override
  public long offset(NodeId other) {
    ClusterMember member = state.member();
    if (member == null || other.equals(self())) {
      return replicas().stream().mapToLong(replica -> Math.max(0, replica.appliedIndex())).sum();
    }
    return views.get().shardsOn(other).stream()
        .mapToLong(shard -> Math.max(0, member.shards().progress().applied(other, shard.group())))
        .sum();
  }

  @Override
  public List<Follower> followers() {
    ClusterMember member = state.member();
    List<Follower> followers = new ArrayList<>();
    for (ClusterView.Shard shard : views.get().shards()) {
      GroupStatus status = member == null ? null : member.raft().status(shard.group());
      if (status != null) {
        for (GroupStatus.Follower each : status.followers()) {
          long missing = Math.max(0, status.applied().index() - each.matched());
          followers.add(new Follower(each.node(), missing, each.silentMillis()));
        }
      }
    }
    return followers;
  }

  @Override
  public long lastContactMillis(NodeId other) {
    return peers.lastContactMillis(other);
  }

  @Override
  public List<Link> links() {
    return peers.up();
  }

  @Override
  public long messagesSent() {
    return peers.count(PeerCounters::framesSent);
  }

  @Override
  public long messagesReceived() {
    return peers.count(PeerCounters::framesReceived);
  }

  @Override
  public List<Replica> replicas() {
    ClusterMember member = state.member();
    List<Replica> replicas = new ArrayList<>();
    if (member == null) {
      return replicas;
    }
    for (ClusterView.Shard shard : views.get().shards()) {
      ShardReplica replica = member.shards().shard(shard.group());
      ShardLog log = member.raft().log(shard.group());
      if (replica == null || log == null) {
        continue;
      }
      CompletableFuture<?> unused = refresh(shard, replica);
      Counts c = counts.getOrDefault(shard.group(), ZERO_COUNTS);
      replicas.add(
          new Replica(
              shard.id(),
              shard.number(),
              replica.isLeading(),
              log.currentTerm(),
              log.committedIndex(),
              log.lastApplied().index(),
              c.stats(),
              shard.slots().isEmpty() ? 0 : replica.size().bytes()));
    }
    return replicas;
  }

  private CompletableFuture<?> refresh(ClusterView.Shard shard, ShardReplica replica) {
    return replica
        .onLoop(Counts::of)
        .exceptionally(unloaded -> ZERO_COUNTS)
        .thenAccept(c -> counts.put(shard.group(), c));
  }

  @Override
  public CompletableFuture<?> refresh() {
    ClusterMember member = state.member();
    CompletableFuture<?> counted =
        CompletableFuture.allOf(
            forEachReplica(this::refresh),
            usageReads
                .submit(() -> processUsage = ProcessUsage.now())
                .exceptionally(rejected -> processUsage));
    return member == null
        ? counted
        : CompletableFuture.allOf(counted, storageUsage.refresh(member.raft()));
  }

  @Override
  public CompletableFuture<?> resetCounts() {
    return forEachReplica((shard, replica) ->
        replica
            .onLoop(machine -> {
              machine.resetCounts();
              return Counts.of(machine);
            })
            .exceptionally(unloaded -> ZERO_COUNTS)
            .thenAccept(c -> counts.put(shard.group(), c)));
  }

  /** Applies {@code each} to every replica of this node and completes when all results have. */
  private CompletableFuture<?> forEachReplica(
      BiFunction<ClusterView.Shard, ShardReplica, CompletableFuture<?>> each) {
    ClusterMember member = state.member();
    if (member == null) {
      return CompletableFuture.completedFuture(null);
    }
    List<CompletableFuture<?>> all = new ArrayList<>();
    for (ClusterView.Shard shard : views.get().shards()) {
      ShardReplica replica = member.shards().shard(shard.group());
      if (replica != null) {
        all.add(each.apply(shard, replica));
      }
    }
    return CompletableFuture.allOf(all.toArray(CompletableFuture[]::new));
  }

  @Override
  public Memory memory() {
    long used = memory.dataLimit().usedBytes();
    long peak = peakBytes.accumulateAndGet(used, Math::max);
    return new Memory(
        used,
        peak,
        processUsage.residentBytes(),
        memory.dataLimit().maxBytes(),
        memory.liveBytes(),
        memory.rejectThresholdBytes(),
        memory.isFull());
  }

  @Override
  public ProcessUsage processUsage() {
    return processUsage;
  }

  @Override
  public ScriptCounts scripts() {
    List<GroupId> led = counts.keySet().stream().filter(state::leads).toList();
    return counts.entrySet().stream()
        .filter(each -> led.isEmpty() || led.contains(each.getKey()))
        .map(each -> each.getValue().scripts())
        .max(Comparator.comparingInt(ScriptCounts::scripts))
        .orElse(ScriptCounts.NONE);
  }

  @Override
  public Persistence persistence() {
    return persistence;
  }

  @Override
  public RedisReplicas redisReplicas() {
    return state.redisReplicas();
  }

  @Override
  public List<SearchIndexStatus> searchIndexes() {
    return IndexReports.totals(state.searchIndexes());
  }

  @Override
  public Storage storage() {
    ClusterMember member = state.member();
    return member == null ? Storage.NONE : storageUsage.storage(member.raft().counters());
  }

  @Override
  public void pauseSweeps(boolean held) {
    ClusterMember member = state.member();
    if (member != null) {
      member.shards().setSweepsPaused(held);
    }
  }

  @Override
  public void changeSettings(
      Map<String, String> changes, Consumer<@Nullable SettingsFailure> done) {
    ClusterMember member = state.member();
    if (member == null) {
      done.accept(new SettingsFailure("the node does not belong to a cluster yet", false));
      return;
    }
    PutSetting.Builder all = PutSetting.newBuilder();
    boolean first = true;
    for (Map.Entry<String, String> change : changes.entrySet()) {
      PutSetting.Builder one = first ? all : PutSetting.newBuilder();
      // Arguments and replies hold one byte per char, whereas the metadata holds text.
      String value = new String(Ascii.bytes(change.getValue()), StandardCharsets.UTF_8);
      String error =
          change.getKey().equals(ClusterSettings.LEADER_ZONE.name())
              ? LeaderZone.validate(value, member.metadata().state())
              : null;
      if (error != null) {
        done.accept(new SettingsFailure(Ascii.text(error.getBytes(StandardCharsets.UTF_8)), false));
        return;
      }
      one.setName(change.getKey()).setValue(value);
      if (!first) {
        all.addMore(one);
      }
      first = false;
    }
    MetadataEntry entry = MetadataEntry.newBuilder().setPutSetting(all).build();
    CompletableFuture<?> unused =
        member
            .client()
            .change(entry, CHANGE_TIMEOUT)
            .handle((result, e) -> {
              SettingsFailure problem = e == null ? problem(result) : SettingsFailure.of(e);
              if (problem == null) {
                awaitApplied(member, result.version(), System.nanoTime(), done);
              } else {
                done.accept(problem);
              }
              return null;
            });
  }

  /**
   * Waits until every shard on this node has applied the settings of this version. A change
   * committed in the metadata group reaches a shard slightly later, through an entry in the shard's
   * own log. A client that has received the confirmation must not have its next command executed
   * under the old setting. Once a replica has applied the entry, it is committed and therefore
   * precedes anything the shard's leader accepts afterward, on whichever node that is.
   */
  private void awaitApplied(
      ClusterMember member,
      long version,
      long sinceNanos,
      Consumer<@Nullable SettingsFailure> done) {
    CompletableFuture<?> unused =
        isApplied(member, version)
            .handle((applied, e) -> {
              if (e == null && applied && !isEvicting(member, sinceNanos)) {
                done.accept(null);
              } else if (System.nanoTime() - sinceNanos > CHANGE_TIMEOUT.toNanos()) {
                done.accept(
                    new SettingsFailure(
                        "the change is committed but not yet applied by every shard on this node",
                        true));
              } else {
                POLL_EXECUTOR.execute(() -> awaitApplied(member, version, sinceNanos, done));
              }
              return null;
            });
  }

  private static boolean isEvicting(ClusterMember member, long sinceNanos) {
    return System.nanoTime() - sinceNanos < EVICTION_TIMEOUT.toNanos()
        && member.shards().shards().stream().anyMatch(ShardReplica::isEvicting);
  }

  private CompletableFuture<Boolean> isApplied(ClusterMember member, long version) {
    ClusterView view = views.get();
    CompletableFuture<Boolean> all = CompletableFuture.completedFuture(view.version() >= version);
    long settings = view.settings().version();
    for (ClusterView.Shard shard : view.shards()) {
      ShardReplica replica = member.shards().shard(shard.group());
      if (replica != null) {
        all =
            all.thenCombine(
                replica.onLoop(ShardStateMachine::settingsVersion).exceptionally(unloaded -> -1L),
                (before, has) -> before && has >= settings);
      }
    }
    return all;
  }

  private static @Nullable SettingsFailure problem(ApplyResult result) {
    return switch (result) {
      case ApplyResult.Applied a -> null;
      case ApplyResult.Already a -> null;
      case ApplyResult.Conflict c -> new SettingsFailure(c.reason(), false);
      case ApplyResult.Invalid i -> new SettingsFailure(i.reason(), false);
    };
  }

  @Override
  public void shutDown(String client) {
    shutdown.requestStop("requested by client " + client);
  }
}
