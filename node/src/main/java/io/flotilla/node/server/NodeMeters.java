package io.flotilla.node.server;

import io.flotilla.node.commands.NodeInfo;
import io.flotilla.node.commands.ProcessUsage;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consistency.ConsistencyCheckStats;
import io.flotilla.node.consistency.DivergenceDetector;
import io.flotilla.node.forwarding.Forwarder;
import io.flotilla.node.guards.DiskAdmission;
import io.flotilla.node.guards.DiskGuard;
import io.flotilla.node.guards.LeaderFitness;
import io.flotilla.node.guards.MaxmemoryLimit;
import io.flotilla.node.guards.NodeMemory;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metrics.DurationHistogram;
import io.flotilla.node.metrics.LatencyEvent;
import io.flotilla.node.metrics.LatencyEvents;
import io.flotilla.node.metrics.NodeMetrics;
import io.flotilla.node.raft.RaftCounters;
import io.flotilla.node.raft.StorageScrubber;
import io.flotilla.node.raft.storage.Quarantine;
import io.flotilla.node.replicas.ReplicaRegistry;
import io.flotilla.node.session.BoundCommand;
import io.flotilla.node.session.SessionContext;
import io.flotilla.node.session.stats.SessionCounters;
import io.flotilla.node.shard.ProposalCounters;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.shard.lease.Fallback;
import io.flotilla.node.shard.lease.NodeLeases;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.NodeTls;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.command.Command;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Registers the node's counters under their Prometheus names. */
final class NodeMeters implements AutoCloseable {
  /** Maximum time a scrape waits for the shard loops; it reports older values for a busy loop. */
  private static final int SCRAPE_TIMEOUT_MILLIS = 200;

  /** The components that the metrics are read from. */
  record Sources(
      Node self,
      NodeRuntimeState state,
      NodeHealth health,
      ClusterViews views,
      PeerLinks peers,
      NodeTls tls,
      ClusterSecret secret,
      DiskGuard disk,
      DiskAdmission diskAdmission,
      NodeMemory memory,
      DivergenceDetector detector,
      ClientServer clientServer) {
    long uptimeSeconds() {
      return state.uptimeSeconds();
    }

    String notReadyReason() {
      return health.notReadyReason();
    }

    MaxmemoryLimit dataLimit() {
      return memory.dataLimit();
    }

    boolean isShortOfMemory() {
      return memory.isFull();
    }
  }

  private final Sources node;
  private final NodeInfo nodeInfo;
  private final NodeMetrics metrics = new NodeMetrics();
  private final TransactionMeters transactions;
  private final Set<Integer> registered = new HashSet<>();

  /** Replica statistics as of the current scrape. */
  private volatile List<NodeInfo.Replica> replicas = List.of();

  NodeMeters(Sources node, NodeInfo nodeInfo) {
    this.node = node;
    this.nodeInfo = nodeInfo;
    this.transactions = new TransactionMeters(metrics, node.state(), node.views());
  }

  /** Registers the metrics of continuous backup. Call once. */
  void archive(NodeArchive archive) {
    archive.registerMeters(metrics);
  }

  /** Registers the client metrics. Call once. */
  void clients(ClientServer clientServer) {
    metrics.counter(
        "flotilla.logins.failed",
        "Logins with a wrong username or password.",
        () -> clientServer.sessionContext().registry().gauge("acl_access_denied_auth"));
    SessionCounters c = clientServer.sessionContext().counters();
    metrics.gauge("flotilla.client.connections", "Connected clients.", clientServer::connections);
    metrics.counter(
        "flotilla.client.connections.opened", "Connections accepted.", c.connections::sum);
    metrics.counter(
        "flotilla.client.connections.rejected",
        "Connections rejected.",
        c.rejectedConnections::sum);
    metrics.counter("flotilla.client.received.bytes", "Bytes read from clients.", c.bytesIn::sum);
    metrics.counter("flotilla.client.sent.bytes", "Bytes sent to clients.", c.bytesOut::sum);
    metrics.counter("flotilla.client.error.replies", "Error replies.", c.errorReplies::sum);
    metrics.gauge(
        "flotilla.client.blocked",
        "Clients blocked on keys.",
        clientServer.sessionContext().clients()::blockedCount);
    metrics.gauge(
        "flotilla.client.buffer.bytes",
        "Memory used by requests and unread replies.",
        clientServer.sessionContext()::clientBytes);
    pool(clientServer.sessionContext().pool());
    leaderWaits(clientServer);
    forwarding(clientServer.sessionContext());
    transactions.registerNode();
    new SearchMeters(metrics, nodeInfo::searchIndexes).register();
    new RedisReplicaMeters(metrics, nodeInfo.redisReplicas()).register();
    Map<String, ToLongFunction<String>> commandGroups = new TreeMap<>();
    for (BoundCommand entry : clientServer.sessionContext().registry().entries()) {
      commandGroups.put(entry.command().group(), f -> 0);
    }
    for (String commandGroup : commandGroups.keySet()) {
      metrics.counter(
          "flotilla.commands",
          "Commands executed, by command group.",
          () -> sum(clientServer, commandGroup, BoundCommand::calls),
          "family",
          commandGroup);
      metrics.counter(
          "flotilla.commands.failed",
          "Commands that returned an error, by command group.",
          () -> sum(clientServer, commandGroup, BoundCommand::failedCalls),
          "family",
          commandGroup);
      metrics.counter(
          "flotilla.commands.rejected",
          "Commands rejected before execution, by command group.",
          () -> sum(clientServer, commandGroup, BoundCommand::rejectedCalls),
          "family",
          commandGroup);
    }
    Map<String, List<DurationHistogram>> durations = new TreeMap<>();
    for (BoundCommand entry : clientServer.sessionContext().registry().entries()) {
      durations
          .computeIfAbsent(entry.command().group(), f -> new ArrayList<>())
          .add(entry.durations());
    }
    metrics.durations(
        "flotilla_command_duration_seconds",
        "Command latency from arrival to reply, by command group; excludes commands"
            + " inside transactions and scripts.",
        "family",
        durations);
  }

  private void pool(MemoryPool pool) {
    metrics.gauge(
        "flotilla.memory.pool.capacity.bytes",
        "Heap that the data leaves for work in progress.",
        pool::capacityBytes);
    for (MemoryUse use : MemoryUse.values()) {
      metrics.gauge(
          "flotilla.memory.pool.reserved.bytes",
          "Memory reserved from the pool, by use.",
          () -> pool.reservedBytes(use),
          "use",
          use.label());
      metrics.gauge(
          "flotilla.memory.pool.waiters",
          "Reservations that wait for the pool, by use.",
          () -> pool.waiters(use),
          "use",
          use.label());
    }
  }

  private void forwarding(SessionContext sessions) {
    metrics.counter(
        "flotilla.forwarded.commands",
        "Commands and transactions of plain clients that were sent to a leader.",
        () -> Optional.ofNullable(sessions.forwarder()).map(Forwarder::forwardedCalls).orElse(0L));
    metrics.counter(
        "flotilla.forwarded.resends",
        "Groups of forwarded commands that were sent again because their outcome was unknown.",
        () -> Optional.ofNullable(sessions.forwarder()).map(Forwarder::resentRuns).orElse(0L));
  }

  /** Registers the metrics of commands that wait for a leader. Call once. */
  private void leaderWaits(ClientServer clientServer) {
    SessionCounters counters = clientServer.sessionContext().counters();
    metrics.gauge(
        "flotilla.commands.parked.now",
        "Commands currently waiting for their shard to have a ready leader.",
        () -> clientServer.sessionContext().parkedNow());
    metrics.counter(
        "flotilla.commands.parked",
        "Commands that had to wait for their shard to have a ready leader.",
        counters.parked::sum);
    metrics.counter(
        "flotilla.commands.leader.wait.timeouts",
        "Commands that failed with CLUSTERDOWN after waiting for a leader.",
        counters.leaderWaitTimeouts::sum);
  }

  private static long sum(
      ClientServer clientServer, String commandGroup, ToLongFunction<BoundCommand> getter) {
    long sum = 0;
    for (BoundCommand entry : clientServer.sessionContext().registry().entries()) {
      Command command = entry.command();
      sum += command.group().equals(commandGroup) ? getter.applyAsLong(entry) : 0;
    }
    return sum;
  }

  /** Registers the Raft group metrics. Call once, after the node has joined a cluster. */
  void groups(ClusterMember member) {
    StorageScrubber scrubber = member.raft().scrubber();
    Quarantine quarantine = member.raft().quarantine();
    metrics.counter(
        "flotilla.storage.scrubbed.bytes", "Bytes that the scrub has read.", scrubber::bytesRead);
    metrics.counter(
        "flotilla.storage.damage.found",
        "Damaged files that the scrub found, and replicas quarantined at startup.",
        () -> scrubber.found() + quarantine.added());
    metrics.gauge(
        "flotilla.storage.damage.unrepaired",
        "Damaged files and replicas that are not yet repaired or rebuilt.",
        () -> (long) scrubber.unrepaired().size() + quarantine.findings().size());
    ProposalCounters p = member.shards().counters();
    metrics.counter("flotilla.batches", "Entries proposed for clients.", p::batches);
    metrics.counter(
        "flotilla.batched.commands",
        "Commands in entries proposed for clients.",
        p::batchedCommands);
    metrics.counter(
        "flotilla.batched.bytes", "Bytes of entries proposed for clients.", p::batchedBytes);
    metrics.counter(
        "flotilla.outcomes.unknown",
        "Commands whose outcome was reported as unknown.",
        p::unknownOutcomes);
    metrics.counter(
        "flotilla.overloads", "Commands rejected because too many were pending.", p::overloads);
    metrics.counter("flotilla.read.rounds", "ReadIndex rounds started.", p::rounds);
    metrics.counter(
        "flotilla.read.frames.sent", "Frames sent for ReadIndex rounds.", p::framesSent);
    metrics.counter("flotilla.reads.confirmed", "Reads confirmed by a quorum.", p::readsConfirmed);
    metrics.counter(
        "flotilla.reads.confirmed.by.origin",
        "Forwarded reads confirmed by their origin's term, without a ReadIndex round.",
        p::readsConfirmedByOrigin);
    NodeLeases leases = member.shards().leases();
    metrics.counter(
        "flotilla.reads.local",
        "Reads served with a lease, without a round trip.",
        leases.localReads()::sum);
    for (Fallback reason : Fallback.values()) {
      metrics.counter(
          "flotilla.reads.local.fallbacks",
          "Reads at the plain port that the local replica passed on, by reason: no_lease, busy, pending_write or command.",
          leases.fallbacks(reason)::sum,
          "reason",
          reason.name().toLowerCase(Locale.ROOT));
    }
    metrics.counter(
        "flotilla.commits.held",
        "Commit checks that waited for a lease or for its holder.",
        leases::heldCommits);
    metrics.counter(
        "flotilla.reads.unconfirmed",
        "Reads not confirmed by a ReadIndex round in time.",
        p::readsUnconfirmed);
    metrics.durations(
        "flotilla_stage_duration_seconds",
        "Duration by stage: gather (first command to proposal), replicate (proposal to"
            + " apply), confirm (ReadIndex round), fsync (log write to this node's disk).",
        "stage",
        Map.of(
            "gather",
            List.of(p.batchingTime()),
            "replicate",
            List.of(p.replicationTime()),
            "confirm",
            List.of(p.readIndexTime()),
            "fsync",
            List.of(member.raft().counters().fsyncs)));
    metrics.counter("flotilla.keys.expired", "Expired keys removed by sweeps.", p::sweptKeys);
    metrics.counter(
        "flotilla.keys.evicted", "Keys evicted from shards that this node led.", p::evictedKeys);

    RaftCounters r = member.raft().counters();
    metrics.counter("flotilla.raft.entries.applied", "Entries applied.", r.entriesApplied::sum);
    metrics.counter(
        "flotilla.raft.applied.bytes", "Bytes of entries applied.", r.bytesApplied::sum);
    metrics.counter("flotilla.raft.proposals", "Entries proposed to Raft.", r.proposals::sum);
    metrics.counter(
        "flotilla.raft.proposals.refused", "Proposals rejected by Raft.", r.proposalsRejected::sum);
    metrics.gauge(
        "flotilla.raft.proposals.in.flight", "Proposals in flight.", r.proposalsInFlight::sum);
    metrics.counter(
        "flotilla.raft.elections.won", "Elections won by this node's replicas.", r.elections::sum);
    metrics.counter(
        "flotilla.raft.leaderships.lost",
        "Leaderships lost by this node's replicas.",
        r.leadershipsLost::sum);
    metrics.counter(
        "flotilla.raft.watchdog.step.downs",
        "Leaders forced to step down because they lost contact with a quorum or did not"
            + " commit entries stored on a quorum.",
        r.watchdogStepDowns::sum);
    metrics.counter("flotilla.snapshots.taken", "Snapshots written.", r.snapshotsTaken::sum);
    metrics.counter(
        "flotilla.snapshots.failed",
        "Snapshots that could not be written.",
        r.snapshotsFailed::sum);
    metrics.counter(
        "flotilla.snapshots.installed",
        "Snapshots received and loaded.",
        r.snapshotsInstalled::sum);
    GroupId metadata = ReplicaRegistry.groupId(member.membership().getMetadataGroupId());
    new GroupMeters(metrics, member.raft(), metadata, "flotilla.metadata").register();
    LinkMeters.register(metrics, node.views(), node.peers());
    metrics.gauge(
        "flotilla.clock.offset.seconds",
        "How far the node's wall clock is ahead of the cluster's time; negative if it is behind.",
        () -> node.peers().clock().ownAheadMillis() / 1000);
    metrics.gauge(
        "flotilla.clock.disputed",
        "1 while the running nodes' clocks disagree, and are too few to outvote the wrong one.",
        () -> node.peers().clock().isDisputed() ? 1 : 0);
    metrics.gauges(
        "flotilla_node_fault",
        "1 while the node's disk is stalled or slow, or one of its ports or links is cut off.",
        "cause",
        () ->
            Stream.of(LeaderFitness.values())
                .filter(LeaderFitness::isFault)
                .collect(
                    Collectors.toMap(
                        cause -> cause.name().toLowerCase(Locale.ROOT),
                        cause -> cause == node.health().faults().cause() ? 1.0 : 0.0)));

    LatencyEvents events = node.clientServer().sessionContext().latency();
    events.watch(LatencyEvent.EXPIRE_CYCLE, p.sweeps());
    events.watch(LatencyEvent.EVICTION_CYCLE, p.evictions());
    events.watch(LatencyEvent.AOF_FSYNC_ALWAYS, r.fsyncs);
    events.watch(LatencyEvent.RAFT_COMMIT, p.replicationTime());
    events.watch(LatencyEvent.READ_CONFIRM, p.readIndexTime());
    events.watch(LatencyEvent.SNAPSHOT_STEP, p.snapshotSteps());
    events.watch(LatencyEvent.LOG_ROLL, r.logRolls);
    metrics.durations(
        "flotilla_pause_duration_seconds",
        "Latency events of 5 ms or more, whatever latency-monitor-threshold is.",
        "event",
        Stream.of(LatencyEvent.values())
            .collect(
                Collectors.toMap(LatencyEvent::eventName, event -> List.of(events.pauses(event)))));
  }

  /** Registers metrics for new local replicas. Called for each new view. */
  synchronized void shards(ClusterMember member) {
    ClusterView view = node.views().get(); // Read under the lock, so that the newest view wins.
    List<Integer> held =
        view.shardsOn(member.raft().self()).stream().map(ClusterView.Shard::number).toList();
    registered.stream()
        .filter(number -> !held.contains(number))
        .forEach(number -> metrics.remove("shard", number.toString()));
    registered.retainAll(held);
    for (ClusterView.Shard shard : view.shards()) {
      if (held.contains(shard.number()) && registered.add(shard.number())) {
        shard(member, shard);
      }
    }
  }

  private void shard(ClusterMember member, ClusterView.Shard shard) {
    String number = Integer.toString(shard.number());
    new GroupMeters(metrics, member.raft(), shard.group(), "flotilla.shard", "shard", number)
        .register();
    metrics.gauge(
        "flotilla.shard.clock.offset.seconds",
        "On the leader: how far the shard's clock is ahead of the cluster's time.",
        () -> {
          ShardReplica replica = member.shards().shard(shard.group());
          return replica == null ? 0 : replica.clockAheadMillis() / 1000;
        },
        "shard",
        number);
    transactions.registerShard(shard.number());
    checks(node.detector().counts(shard.group()), number);
    metrics.gauge(
        "flotilla.shard.keys",
        "Keys in this replica.",
        of(shard, NodeInfo.Replica::keys),
        "shard",
        number);
    metrics.counter(
        "flotilla.keyspace.hits",
        "Successful key lookups by reads in this replica.",
        of(shard, replica -> replica.stats().keyspaceHits()),
        "shard",
        number);
    metrics.counter(
        "flotilla.keyspace.misses",
        "Failed key lookups by reads in this replica.",
        of(shard, replica -> replica.stats().keyspaceMisses()),
        "shard",
        number);
  }

  private LongSupplier of(ClusterView.Shard shard, ToLongFunction<NodeInfo.Replica> number) {
    return () ->
        replicas.stream().filter(each -> each.number() == shard.number()).mapToLong(number).sum();
  }

  private void checks(ConsistencyCheckStats c, String shard) {
    Map<String, LongSupplier> outcomes =
        Map.of("agreed", c::agreed, "incomplete", c::incomplete, "disagreed", c::disagreed);
    outcomes.forEach((outcome, count) ->
        metrics.counter(
            "flotilla.shard.checks",
            "Consistency checks that this node ran as shard leader, by outcome: agreed,"
                + " incomplete (some replicas did not respond, the others agreed), disagreed.",
            count,
            "shard",
            shard,
            "outcome",
            outcome));
    metrics.gauge(
        "flotilla.shard.check.agreed.index",
        "Log index at which this node, as leader, last found all replicas identical; 0"
            + " if never.",
        c::agreedIndex,
        "shard",
        shard);
    metrics.gauge(
        "flotilla.shard.check.agreed.timestamp.seconds",
        "When this node, as leader, last found all replicas identical, in Unix time; 0"
            + " if never.",
        () -> c.agreedMillis() / 1000,
        "shard",
        shard);
  }

  /** Registers the metrics that are available from startup. */
  void node() {
    metrics.gauge(
        "flotilla.build.info",
        "Build information of the running version.",
        () -> 1,
        "version",
        NodeRuntimeState.VERSION,
        "commit",
        System.getProperty("flotilla.commit", ""),
        "java",
        Runtime.version().toString(),
        "node",
        node.self().getName());
    metrics.gauge(
        "flotilla.cluster.feature.level",
        "Active feature level as seen by this node.",
        () -> node.views().get().featureLevel());
    metrics.gauge(
        "process.resident.memory.bytes",
        "Resident memory of the process.",
        () -> ProcessUsage.now().residentBytes());
    metrics.gauge(
        "flotilla.uptime.seconds", "Seconds since the process started.", node::uptimeSeconds);
    metrics.gauge(
        "flotilla.ready",
        "1 if the node is ready to serve clients.",
        () -> node.notReadyReason().isEmpty() ? 1 : 0);
    metrics.gauge(
        "flotilla.cluster.epoch",
        "Cluster epoch as seen by this node.",
        () -> node.views().get().epoch());
    metrics.gauge(
        "flotilla.disk.total.bytes",
        "Size of the data directory's disk.",
        () -> node.disk().totalBytes());
    metrics.gauge(
        "flotilla.tls.certificate.expiry.timestamp.seconds",
        "When the certificate in use expires; 0 if there is none.",
        () -> node.tls().expiresSeconds());
    metrics.counter(
        "flotilla.tls.rejected.connections",
        "Connections closed because they were plaintext or the TLS handshake failed.",
        () -> node.tls().rejected());
    metrics.gauge(
        "flotilla.upgrade.finalization.seconds",
        "Time until the upgrade finalizes itself; -1 if that is not scheduled.",
        () -> node.state().upgradeTimer().remaining().map(Duration::toSeconds).orElse(-1L));
    metrics.gauge(
        "flotilla.upgrade.held",
        "1 if an operator has held the upgrade at the previous feature level.",
        () -> node.state().upgradeTimer().isHeld() ? 1 : 0);
    metrics.gauge(
        "flotilla.secret.required",
        "1 if other nodes must authenticate with the cluster secret.",
        () -> node.secret().isRequired() ? 1 : 0);
    metrics.counter(
        "flotilla.secret.refusals",
        "Callers rejected on the raft, peer and admin ports and by the console for not knowing"
            + " the cluster secret.",
        () -> node.secret().rejections());
    metrics.gauge(
        "flotilla.disk.free.bytes",
        "Free space on the data directory's disk.",
        () -> node.disk().freeBytes());
    metrics.gauge(
        "flotilla.disk.low",
        "1 while the disk is above disk.refuse-writes-percent, so that this node avoids leading.",
        () -> node.disk().isLow() ? 1 : 0);
    metrics.gauge(
        "flotilla.disk.writes.refused",
        "1 while a shard that this node leads rejects writes for lack of disk space.",
        () -> node.diskAdmission().rejection(null) == null ? 0 : 1);
    metrics.gauge(
        "flotilla.memory.live.bytes",
        "Heap in use after the last garbage collection.",
        () -> node.memory().liveBytes());
    metrics.gauge(
        "flotilla.memory.data.bytes",
        "Memory used by the keys of this node's replicas (used_memory).",
        () -> node.dataLimit().usedBytes());
    metrics.gauge(
        "flotilla.memory.max.bytes",
        "The cluster's maxmemory; 0 if there is none.",
        () -> node.dataLimit().maxBytes());
    metrics.gauge(
        "flotilla.memory.refuse.writes.bytes",
        "Live heap size above which writes are rejected.",
        () -> node.memory().rejectThresholdBytes());
    metrics.gauge(
        "flotilla.memory.writes.refused",
        "1 while writes are rejected because the live heap is too large.",
        () -> node.isShortOfMemory() ? 1 : 0);
  }

  String scrapeWithoutUsersNames() {
    return metrics.withoutUsersNames(scrape());
  }

  String scrape() {
    CompletableFuture.allOf(nodeInfo.refresh(), transactions.refresh())
        .completeOnTimeout(null, SCRAPE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
        .exceptionally(closedMeanwhile -> null)
        .join();
    replicas = nodeInfo.replicas();
    return metrics.scrape();
  }

  @Override
  public void close() {
    metrics.close();
  }
}
