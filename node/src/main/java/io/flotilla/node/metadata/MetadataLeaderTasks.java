package io.flotilla.node.metadata;

import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.PreferLeaders;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.proto.metadata.RecordLeader;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Background tasks of the metadata leader: bootstraps the cluster, records shard leaders, and
 * balances preferred leaders over the live nodes.
 *
 * <p>Stateless except for observed node health. Each {@link #tick} inspects the state and proposes
 * at most one change, the most urgent. The next change waits for that outcome, or for a barrier if
 * the outcome is unknown, so that it is based on a state that includes the previous one. A new
 * leader starts from the state alone. Every change is a compare-and-set, so two nodes that both
 * believe they lead do no harm.
 *
 * <p>Runs only on the metadata executor's thread.
 */
public final class MetadataLeaderTasks {
  private static final Logger log = LoggerFactory.getLogger(MetadataLeaderTasks.class);

  /**
   * Tick interval; well below a failover's duration, so that the reported epoch is updated
   * promptly.
   */
  public static final Duration PERIOD = Duration.ofMillis(200);

  /**
   * How long to wait for a proposal's outcome; far longer than a commit on a busy disk. A proposal
   * may never learn its outcome (see {@link io.flotilla.node.consensus.Proposal}).
   */
  static final Duration OUTCOME_TIMEOUT = Duration.ofSeconds(10);

  private final MetadataGroup group;
  private final LeaderHints hints;
  private final LeaderEligibility eligibility;
  private final @Nullable FormationPlan plan;

  /** The proposal awaiting its outcome; cleared by the first thread that completes it. */
  private final AtomicReference<@Nullable Pending> pending = new AtomicReference<>();

  /** Whether an earlier proposal may still be applied, in which case a barrier is proposed next. */
  private volatile boolean needsBarrier;

  /** An in-flight proposal; compared by identity because two may have the same entry. */
  private static final class Pending {
    private final MetadataEntry entry;
    private final long sinceNanos;

    Pending(MetadataEntry entry, long sinceNanos) {
      this.entry = entry;
      this.sinceNanos = sinceNanos;
    }
  }

  /**
   * Creates the tasks.
   *
   * @param conditions each node's current condition
   * @param plan the bootstrap plan; present only on initial members
   */
  public MetadataLeaderTasks(
      MetadataGroup group,
      LeaderHints hints,
      Function<NodeId, NodeCondition> conditions,
      @Nullable FormationPlan plan) {
    this.group = group;
    this.hints = hints;
    this.eligibility = new LeaderEligibility(conditions);
    this.plan = plan;
  }

  /** Describes the nodes that wait to be preferred leaders again. Thread-safe. */
  public List<String> passedOver() {
    return eligibility.passedOver();
  }

  /** Inspects the state and proposes the most urgent change. The time is monotonic. */
  public void tick(long nowNanos) {
    if (!group.log().isLeaderReady()) {
      eligibility.clear();
      pending.set(null);
      return;
    }
    eligibility.observe(group.state(), nowNanos);
    Pending inFlight = pending.get();
    if (inFlight != null) {
      if (nowNanos - inFlight.sinceNanos >= OUTCOME_TIMEOUT.toNanos()) {
        onOutcome(
            inFlight, new MetadataGroup.Outcome.Unknown("no outcome within " + OUTCOME_TIMEOUT));
      }
      return;
    }
    MetadataEntry next = needsBarrier ? MetadataGroup.BARRIER : next(group.state());
    if (next != null) {
      Pending proposed = new Pending(next, nowNanos);
      pending.set(proposed);
      group.propose(next, outcome -> onOutcome(proposed, outcome));
    }
  }

  private void onOutcome(Pending proposed, MetadataGroup.Outcome outcome) {
    if (!pending.compareAndSet(proposed, null)) {
      return; // The proposal was abandoned; its effect, if any, is visible in the state.
    }
    MetadataEntry.ChangeCase changeType = proposed.entry.getChangeCase();
    switch (outcome) {
      case MetadataGroup.Outcome.Decided d -> {
        needsBarrier = false;
        log.info("cluster metadata change completed: change={} result={}", changeType, d.result());
      }
      case MetadataGroup.Outcome.NotDone n ->
          log.info(
              "cluster metadata change was rejected: change={} cause={}", changeType, n.reason());
      case MetadataGroup.Outcome.Unknown u -> {
        needsBarrier = true;
        log.info(
            "cluster metadata change may or may not have committed, rechecking the metadata:"
                + " change={} cause={}",
            changeType,
            u.reason());
      }
    }
  }

  /**
   * Returns an entry for the initial settings that are still missing, or null if there are none. It
   * fails if an operator changes a setting first.
   */
  static @Nullable MetadataEntry initialSettings(FormationPlan plan, MetadataState state) {
    List<PutSetting> missing =
        plan.getSettingsList().stream()
            .filter(wanted ->
                state.getSettingsList().stream()
                    .noneMatch(s -> s.getName().equals(wanted.getName())))
            .map(wanted ->
                PutSetting.newBuilder()
                    .setName(wanted.getName())
                    .setValue(wanted.getValue())
                    .build())
            .toList();
    // One entry stores them all, so a replica count that alone is missing has been reset.
    return missing.stream()
            .allMatch(each -> each.getName().equals(ClusterSettings.TARGET_REPLICAS.name()))
        ? null
        : MetadataEntry.newBuilder()
            .setPutSetting(
                missing.getFirst().toBuilder()
                    .setIfSettingsVersion(state.getSettingsVersion())
                    .addAllMore(missing.subList(1, missing.size())))
            .build();
  }

  /** Returns the most urgent change, or null if none is needed. */
  @Nullable MetadataEntry next(MetadataState state) {
    if (state.getClusterId().isEmpty()) {
      return plan == null
          ? null
          : MetadataEntry.newBuilder().setFormCluster(plan.getCluster()).build();
    }
    MetadataEntry setting = plan == null ? null : initialSettings(plan, state);
    if (setting != null) {
      return setting;
    }
    for (Shard shard : state.getShardsList()) {
      LeaderHint hint = hints.leader(ClusterViewBuilder.group(shard));
      if (hint != null
          && hint.term() > shard.getLeaderTerm()
          && shard.getReplicasList().contains(hint.node().hex())) {
        return MetadataEntry.newBuilder()
            .setRecordLeader(
                RecordLeader.newBuilder()
                    .setShard(shard.getId())
                    .setTerm(hint.term())
                    .setNode(hint.node().hex()))
            .build();
      }
    }
    PreferLeaders.Builder preferences = PreferLeaders.newBuilder();
    Map<String, String> spread =
        PreferredLeaders.spread(
            state.getShardsList(), eligibility.usable(state), LeaderZone.of(state));
    for (Shard shard : state.getShardsList()) {
      String wanted = spread.get(shard.getId());
      if (wanted != null && !wanted.equals(shard.getPreferredLeader())) {
        preferences.addPreferences(
            PreferLeaders.Preference.newBuilder().setShard(shard.getId()).setNode(wanted));
      }
    }
    if (preferences.getPreferencesCount() > 0) {
      return MetadataEntry.newBuilder()
          .setIfVersion(state.getVersion())
          .setPreferLeaders(preferences)
          .build();
    }
    return null;
  }
}
