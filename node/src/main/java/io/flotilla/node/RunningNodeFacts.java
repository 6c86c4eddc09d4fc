package io.flotilla.node;

import io.flotilla.node.commands.NodeFacts;
import io.flotilla.node.commands.SettingsFailure;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.LocalShards;
import io.flotilla.node.proposal.ShardLog;
import io.flotilla.node.proposal.ShardReplica;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.statemachine.apply.ScriptCounts;
import io.flotilla.statemachine.apply.ShardMachine;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.statemachine.metadata.Verdict;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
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

/** What the node's commands are told of the node. */
final class RunningNodeFacts implements NodeFacts {
  /** How long CONFIG SET waits for the metadata group: several elections. */
  private static final Duration CHANGE_TIMEOUT = Duration.ofSeconds(10);

  /**
   * How long it waits for keys to go that a lower maxmemory has no room for; the rest goes behind
   * the reply.
   */
  private static final Duration EVICTION_PATIENCE = Duration.ofMillis(500);

  /** Between two looks whether a change is in force: well within a shard's own commit. */
  private static final Executor SOON = CompletableFuture.delayedExecutor(5, TimeUnit.MILLISECONDS);

  private final RunningNode node;
  private final AtomicLong peakBytes = new AtomicLong();
  private final StorageSurvey survey = new StorageSurvey();

  /** What the machines said last; asked again with every look, and by who wants to be exact. */
  private final Map<GroupId, Counts> counts = new ConcurrentHashMap<>();

  private record Counts(
      ScriptCounts scripts,
      long keys,
      long keysWithDeadline,
      long changesSinceSnapshot,
      long expiredKeys,
      long evictedKeys,
      long keyspaceHits,
      long keyspaceMisses,
      long machineTimeMillis,
      long meanDeadlineMillis) {
    static Counts of(ShardMachine machine) {
      return new Counts(
          machine.scriptCounts(),
          machine.keys(),
          machine.keysWithDeadline(),
          machine.changesSinceSnapshot(),
          machine.expiredKeys(),
          machine.evictedKeys(),
          machine.keyspaceHits(),
          machine.keyspaceMisses(),
          machine.machineTimeMillis(),
          machine.meanDeadlineMillis());
    }
  }

  private static final Counts NOTHING = new Counts(ScriptCounts.NONE, 0, 0, 0, 0, 0, 0, 0, 0, 0);

  RunningNodeFacts(RunningNode node) {
    this.node = node;
  }

  @Override
  public NodeId self() {
    return new NodeId(node.self().getId());
  }

  @Override
  public String version() {
    return RunningNode.VERSION;
  }

  @Override
  public long startedMillis() {
    return node.startedMillis();
  }

  @Override
  public String configFile() {
    return node.config().source();
  }

  @Override
  public boolean isLoading() {
    return node.phase() == NodePhase.NODE_PHASE_LOADING;
  }

  @Override
  public Health health(NodeId other) {
    ClusterMember member = node.member();
    if (!node.peers().isAlive(other)) {
      return Health.FAIL;
    }
    if (member == null) {
      return Health.LOADING;
    }
    LocalShards shards = member.shards();
    boolean serves =
        other.equals(self())
            ? shards.shards().stream().allMatch(ShardReplica::hasCaughtUp)
            : node.views().get().shardsOn(other).stream()
                .allMatch(shard -> shards.progress().hasCaughtUp(other, shard.group()));
    return serves ? Health.ONLINE : Health.LOADING;
  }

  @Override
  public long offset(NodeId other) {
    ClusterMember member = node.member();
    if (member == null || other.equals(self())) {
      return replicas().stream().mapToLong(replica -> Math.max(0, replica.appliedIndex())).sum();
    }
    return node.views().get().shardsOn(other).stream()
        .mapToLong(shard -> Math.max(0, member.shards().progress().applied(other, shard.group())))
        .sum();
  }

  @Override
  public List<Follower> followers() {
    ClusterMember member = node.member();
    List<Follower> followers = new ArrayList<>();
    for (ClusterView.Shard shard : node.views().get().shards()) {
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
  public long lastHeardMillis(NodeId other) {
    return node.peers().lastHeardMillis(other);
  }

  @Override
  public List<Link> links() {
    return node.peers().up();
  }

  @Override
  public List<Replica> replicas() {
    ClusterMember member = node.member();
    List<Replica> replicas = new ArrayList<>();
    if (member == null) {
      return replicas;
    }
    for (ClusterView.Shard shard : node.views().get().shards()) {
      ShardReplica replica = member.shards().shard(shard.group());
      ShardLog log = member.raft().log(shard.group());
      if (replica == null || log == null) {
        continue;
      }
      CompletableFuture<?> unused = refresh(shard, replica);
      Counts c = counts.getOrDefault(shard.group(), NOTHING);
      replicas.add(
          new Replica(
              shard.id(),
              shard.number(),
              replica.isLeading(),
              log.currentTerm(),
              log.committedIndex(),
              log.lastApplied().index(),
              c.keys(),
              c.keysWithDeadline(),
              c.changesSinceSnapshot(),
              c.expiredKeys(),
              c.evictedKeys(),
              c.keyspaceHits(),
              c.keyspaceMisses(),
              c.machineTimeMillis(),
              c.meanDeadlineMillis()));
    }
    return replicas;
  }

  private CompletableFuture<?> refresh(ClusterView.Shard shard, ShardReplica replica) {
    return replica.onLoop(Counts::of).thenAccept(c -> counts.put(shard.group(), c));
  }

  @Override
  public CompletableFuture<?> refresh() {
    ClusterMember member = node.member();
    CompletableFuture<?> counted = ofAll(this::refresh);
    return member == null
        ? counted
        : CompletableFuture.allOf(counted, survey.refresh(member.raft()));
  }

  @Override
  public CompletableFuture<?> resetCounts() {
    return ofAll((shard, replica) ->
        replica
            .onLoop(machine -> {
              machine.resetCounts();
              return Counts.of(machine);
            })
            .thenAccept(c -> counts.put(shard.group(), c)));
  }

  /** Done when this is done with each replica of this node. */
  private CompletableFuture<?> ofAll(
      BiFunction<ClusterView.Shard, ShardReplica, CompletableFuture<?>> each) {
    ClusterMember member = node.member();
    if (member == null) {
      return CompletableFuture.completedFuture(null);
    }
    List<CompletableFuture<?>> all = new ArrayList<>();
    for (ClusterView.Shard shard : node.views().get().shards()) {
      ShardReplica replica = member.shards().shard(shard.group());
      if (replica != null) {
        all.add(each.apply(shard, replica));
      }
    }
    return CompletableFuture.allOf(all.toArray(CompletableFuture[]::new));
  }

  @Override
  public Memory memory() {
    long used = node.dataLimit().usedBytes();
    long peak = peakBytes.accumulateAndGet(used, Math::max);
    return new Memory(
        used,
        peak,
        residentBytes(),
        node.dataLimit().maxBytes(),
        node.memory().liveBytes(),
        node.memory().refusalBytes(),
        node.isShortOfMemory());
  }

  /** What Linux counts; elsewhere what the JVM has taken. */
  private static long residentBytes() {
    try {
      String[] words =
          Files.readString(Path.of("/proc/self/statm"), StandardCharsets.US_ASCII).split(" ", 3);
      return Long.parseLong(words[1]) * 4096;
    } catch (IOException | NumberFormatException e) {
      return Runtime.getRuntime().totalMemory();
    }
  }

  @Override
  public ScriptCounts scripts() {
    return counts.values().stream()
        .map(Counts::scripts)
        .max(Comparator.comparingInt(ScriptCounts::scripts))
        .orElse(ScriptCounts.NONE);
  }

  @Override
  public Storage storage() {
    ClusterMember member = node.member();
    return member == null ? Storage.NONE : survey.storage(member.raft().counters());
  }

  @Override
  public void holdSweeps(boolean held) {
    ClusterMember member = node.member();
    if (member != null) {
      member.shards().holdSweeps(held);
    }
  }

  @Override
  public void changeSettings(
      Map<String, String> changes, Consumer<@Nullable SettingsFailure> done) {
    ClusterMember member = node.member();
    if (member == null) {
      done.accept(new SettingsFailure("the node belongs to no cluster yet", false));
      return;
    }
    PutSetting.Builder all = PutSetting.newBuilder();
    boolean first = true;
    for (Map.Entry<String, String> change : changes.entrySet()) {
      PutSetting.Builder one = first ? all : PutSetting.newBuilder();
      one.setName(change.getKey()).setValue(change.getValue());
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
            .handle((verdict, e) -> {
              SettingsFailure problem = e == null ? problem(verdict) : SettingsFailure.of(e);
              if (problem == null) {
                awaitInForce(member, verdict.version(), System.nanoTime(), done);
              } else {
                done.accept(problem);
              }
              return null;
            });
  }

  /**
   * Waits until every shard of this node goes by the settings of this version. What is committed in
   * the metadata group reaches a shard by an entry of its own log, some moments later; who has been
   * told that a setting is in force must not see his next command answered by the old one. A
   * replica that has applied the entry shows that it is committed, and so before whatever the
   * shard's leader takes from now on, wherever that is.
   */
  private void awaitInForce(
      ClusterMember member,
      long version,
      long sinceNanos,
      Consumer<@Nullable SettingsFailure> done) {
    CompletableFuture<?> unused =
        isInForce(member, version)
            .handle((yes, e) -> {
              if (e == null && yes && !isMakingRoom(member, sinceNanos)) {
                done.accept(null);
              } else if (System.nanoTime() - sinceNanos > CHANGE_TIMEOUT.toNanos()) {
                done.accept(
                    new SettingsFailure(
                        "it is committed, but not yet in force on every shard of this node", true));
              } else {
                SOON.execute(() -> awaitInForce(member, version, sinceNanos, done));
              }
              return null;
            });
  }

  private static boolean isMakingRoom(ClusterMember member, long sinceNanos) {
    return System.nanoTime() - sinceNanos < EVICTION_PATIENCE.toNanos()
        && member.shards().shards().stream().anyMatch(ShardReplica::isEvicting);
  }

  private CompletableFuture<Boolean> isInForce(ClusterMember member, long version) {
    ClusterView view = node.views().get();
    CompletableFuture<Boolean> all = CompletableFuture.completedFuture(view.version() >= version);
    long settings = view.settings().version();
    for (ClusterView.Shard shard : view.shards()) {
      ShardReplica replica = member.shards().shard(shard.group());
      if (replica != null) {
        all =
            all.thenCombine(
                replica.onLoop(ShardMachine::settingsVersion),
                (before, has) -> before && has >= settings);
      }
    }
    return all;
  }

  private static @Nullable SettingsFailure problem(Verdict verdict) {
    return switch (verdict) {
      case Verdict.Applied a -> null;
      case Verdict.Already a -> null;
      case Verdict.Conflict c -> new SettingsFailure(c.why(), false);
      case Verdict.Invalid i -> new SettingsFailure(i.why(), false);
    };
  }

  @Override
  public void shutDown(String client, boolean drain) {
    node.requestStop("the client at " + client + " asked for it" + (drain ? "" : ", at once"));
  }
}
