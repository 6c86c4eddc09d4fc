package io.flotilla.node;

import io.flotilla.node.admin.CheckCounts;
import io.flotilla.node.commands.NodeFacts;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metrics.Durations;
import io.flotilla.node.metrics.LatencyEvent;
import io.flotilla.node.metrics.LatencyEvents;
import io.flotilla.node.metrics.NodeMetrics;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.ProposalCounters;
import io.flotilla.node.raft.RaftCounters;
import io.flotilla.node.replicas.Groups;
import io.flotilla.node.session.CommandBook;
import io.flotilla.node.session.Counters;
import io.flotilla.statemachine.command.Command;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;

/** Ties the node's counters to the names under which Prometheus finds them. */
final class NodeMeters implements AutoCloseable {
  /** How long a scrape waits for the shards' loops; of one that is busy it tells older numbers. */
  private static final int PATIENCE_MILLIS = 200;

  private final RunningNode node;
  private final NodeFacts facts;
  private final NodeMetrics metrics = new NodeMetrics();
  private final Set<Integer> registered = new HashSet<>();

  /** As of the scrape that is under way. */
  private volatile List<NodeFacts.Replica> replicas = List.of();

  NodeMeters(RunningNode node) {
    this.node = node;
    this.facts = new RunningNodeFacts(node);
  }

  /** Registers what clients do; once, when the door is open. */
  void clients(ClientServer door) {
    metrics.counter(
        "flotilla.logins.failed",
        "Logins with a wrong name or password.",
        () -> door.front().book().gauge("acl_access_denied_auth"));
    Counters c = door.front().counters();
    metrics.gauge("flotilla.client.connections", "Clients that are connected.", door::connections);
    metrics.counter("flotilla.client.connections.opened", "Connections taken.", c.connections::sum);
    metrics.counter(
        "flotilla.client.connections.rejected", "Connections refused.", c.rejectedConnections::sum);
    metrics.counter("flotilla.client.received.bytes", "Bytes read from clients.", c.bytesIn::sum);
    metrics.counter("flotilla.client.sent.bytes", "Bytes sent to clients.", c.bytesOut::sum);
    metrics.counter("flotilla.client.error.replies", "Error replies.", c.errorReplies::sum);
    metrics.gauge(
        "flotilla.client.blocked",
        "Clients that wait for keys.",
        door.front().clients()::blockedCount);
    metrics.gauge(
        "flotilla.client.buffer.bytes",
        "What requests and unread replies take.",
        door.front()::clientBytes);
    parking(door);
    Map<String, ToLongFunction<String>> families = new TreeMap<>();
    for (CommandBook.BoundCommand entry : door.front().book().entries()) {
      families.put(entry.command().group(), f -> 0);
    }
    for (String family : families.keySet()) {
      metrics.counter(
          "flotilla.commands",
          "Commands run, by family.",
          () -> sum(door, family, CommandBook.BoundCommand::calls),
          "family",
          family);
      metrics.counter(
          "flotilla.commands.failed",
          "Commands that answered an error, by family.",
          () -> sum(door, family, CommandBook.BoundCommand::failedCalls),
          "family",
          family);
      metrics.counter(
          "flotilla.commands.rejected",
          "Commands refused before they ran, by family.",
          () -> sum(door, family, CommandBook.BoundCommand::rejectedCalls),
          "family",
          family);
    }
    Map<String, List<Durations>> durations = new TreeMap<>();
    for (CommandBook.BoundCommand entry : door.front().book().entries()) {
      durations
          .computeIfAbsent(entry.command().group(), f -> new ArrayList<>())
          .add(entry.durations());
    }
    metrics.durations(
        "flotilla_command_duration_seconds",
        "What clients waited for commands, from arrival to reply, by family; nothing for those inside a transaction or a script.",
        "family",
        durations);
  }

  /** Registers what waits for leaders; once. */
  private void parking(ClientServer door) {
    Counters counters = door.front().counters();
    metrics.gauge(
        "flotilla.commands.parked.now",
        "Commands that wait for their shard to have a leader that serves.",
        () -> door.front().parkedNow());
    metrics.counter(
        "flotilla.commands.parked",
        "Commands that had to wait for their shard to have a leader that serves.",
        counters.parked::sum);
    metrics.counter(
        "flotilla.commands.parked.in.vain",
        "Commands that heard CLUSTERDOWN after such a wait.",
        counters.parkedInVain::sum);
  }

  private static long sum(
      ClientServer door, String family, ToLongFunction<CommandBook.BoundCommand> what) {
    long sum = 0;
    for (CommandBook.BoundCommand entry : door.front().book().entries()) {
      Command command = entry.command();
      sum += command.group().equals(family) ? what.applyAsLong(entry) : 0;
    }
    return sum;
  }

  /** Registers what the groups do; once, when the node belongs to a cluster. */
  void groups(ClusterMember member) {
    ProposalCounters p = member.shards().counters();
    metrics.counter("flotilla.batches", "Entries proposed for clients.", p::batches);
    metrics.counter("flotilla.batched.commands", "Commands in these entries.", p::batchedCommands);
    metrics.counter("flotilla.batched.bytes", "Bytes of these entries.", p::batchedBytes);
    metrics.counter(
        "flotilla.outcomes.unknown",
        "Commands whose outcome was told to be unknown.",
        p::unknownOutcomes);
    metrics.counter(
        "flotilla.overloads", "Commands refused because too much was waiting.", p::overloads);
    metrics.counter("flotilla.read.rounds", "Confirmation rounds begun.", p::rounds);
    metrics.counter(
        "flotilla.read.frames.sent", "Frames sent for confirmation rounds.", p::framesSent);
    metrics.counter("flotilla.reads.confirmed", "Reads that a round confirmed.", p::readsConfirmed);
    metrics.counter(
        "flotilla.reads.unconfirmed",
        "Reads that no round confirmed in time.",
        p::readsUnconfirmed);
    metrics.durations(
        "flotilla_stage_duration_seconds",
        "How long entries and rounds took: gather (first command to log), replicate (log to applied), confirm (a read's round), fsync (a log to this node's disk).",
        "stage",
        Map.of(
            "gather",
            List.of(p.gathered()),
            "replicate",
            List.of(p.replicated()),
            "confirm",
            List.of(p.rounded()),
            "fsync",
            List.of(member.raft().counters().fsyncs)));
    metrics.counter("flotilla.keys.swept", "Expired keys removed by sweeps.", p::sweptKeys);
    metrics.counter(
        "flotilla.keys.evicted", "Keys evicted from shards that this node led.", p::evictedKeys);

    RaftCounters r = member.raft().counters();
    metrics.counter("flotilla.raft.entries.applied", "Entries applied.", r.entriesApplied::sum);
    metrics.counter(
        "flotilla.raft.applied.bytes", "Bytes of entries applied.", r.bytesApplied::sum);
    metrics.counter("flotilla.raft.proposals", "Entries handed to Raft.", r.proposals::sum);
    metrics.counter(
        "flotilla.raft.proposals.refused", "Entries that Raft refused.", r.proposalsRefused::sum);
    metrics.gauge(
        "flotilla.raft.proposals.in.flight",
        "Entries without an outcome.",
        r.proposalsInFlight::sum);
    metrics.counter(
        "flotilla.raft.elections.won",
        "Times that a replica here became leader.",
        r.elections::sum);
    metrics.counter(
        "flotilla.raft.leaderships.lost",
        "Times that a replica here ceased to lead.",
        r.leadershipsLost::sum);
    metrics.counter(
        "flotilla.raft.watchdog.step.downs",
        "Leaders stepped down that heard no majority, or did not commit what one holds.",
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
    GroupId metadata = Groups.groupId(member.membership().getMetadataGroupId());
    new GroupMeters(metrics, member.raft(), metadata, "flotilla.metadata").register();
    LinkMeters.register(metrics, node);

    LatencyEvents events = node.door().front().latency();
    events.watch(LatencyEvent.EXPIRE_CYCLE, p.sweeps());
    events.watch(LatencyEvent.EVICTION_CYCLE, p.evictions());
    events.watch(LatencyEvent.AOF_FSYNC_ALWAYS, r.fsyncs);
    events.watch(LatencyEvent.RAFT_COMMIT, p.replicated());
    events.watch(LatencyEvent.READ_CONFIRM, p.rounded());
  }

  /** Registers the replicas that are here and not registered yet; again at each new view. */
  synchronized void shards(ClusterMember member, ClusterView view) {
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
    checks(node.detector().counts(shard.group()), number);
    metrics.gauge(
        "flotilla.shard.keys",
        "Keys in this replica.",
        of(shard, NodeFacts.Replica::keys),
        "shard",
        number);
    metrics.counter(
        "flotilla.keyspace.hits",
        "Keys that reads found in this replica.",
        of(shard, NodeFacts.Replica::keyspaceHits),
        "shard",
        number);
    metrics.counter(
        "flotilla.keyspace.misses",
        "Keys that reads did not find in this replica.",
        of(shard, NodeFacts.Replica::keyspaceMisses),
        "shard",
        number);
  }

  private LongSupplier of(ClusterView.Shard shard, ToLongFunction<NodeFacts.Replica> number) {
    return () ->
        replicas.stream().filter(each -> each.number() == shard.number()).mapToLong(number).sum();
  }

  private void checks(CheckCounts c, String shard) {
    Map<String, LongSupplier> outcomes =
        Map.of("agreed", c::agreed, "incomplete", c::incomplete, "disagreed", c::disagreed);
    outcomes.forEach((outcome, count) ->
        metrics.counter(
            "flotilla.shard.checks",
            "Comparisons of the shard's replicas that this node made as its leader: all agreed; some did not tell, the others agreed;"
                + " some disagreed.",
            count,
            "shard",
            shard,
            "outcome",
            outcome));
    metrics.gauge(
        "flotilla.shard.check.agreed.index",
        "Where in the log this node, as leader, last found all replicas alike; 0 if never.",
        c::agreedIndex,
        "shard",
        shard);
    metrics.gauge(
        "flotilla.shard.check.agreed.timestamp.seconds",
        "When that was, in Unix time; 0 if never.",
        () -> c.agreedMillis() / 1000,
        "shard",
        shard);
  }

  /** Registers what is there from the first moment on. */
  void node() {
    metrics.gauge(
        "flotilla.build.info",
        "The program that runs.",
        () -> 1,
        "version",
        RunningNode.VERSION,
        "commit",
        System.getProperty("flotilla.commit", ""),
        "java",
        Runtime.version().toString(),
        "node",
        node.self().getName());
    metrics.gauge(
        "flotilla.cluster.feature.level",
        "The feature level in force, as seen here.",
        () -> node.views().get().featureLevel());
    metrics.gauge(
        "process.resident.memory.bytes",
        "What the process takes of the machine's memory.",
        () -> facts.memory().resident());
    metrics.gauge(
        "flotilla.uptime.seconds", "Seconds since the process began.", node::uptimeSeconds);
    metrics.gauge(
        "flotilla.ready", "1 if clients are served.", () -> node.missing().isEmpty() ? 1 : 0);
    metrics.gauge(
        "flotilla.cluster.epoch",
        "The cluster's epoch as seen here.",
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
        "Connections that were closed for being plain, or for a handshake that failed.",
        () -> node.tls().rejected());
    metrics.gauge(
        "flotilla.secret.required",
        "1 if other nodes must prove that they know the cluster's secret.",
        () -> node.secret().isRequired() ? 1 : 0);
    metrics.counter(
        "flotilla.secret.refusals",
        "Callers of the raft, peer and admin ports that did not know the cluster's secret.",
        () -> node.secret().refusals());
    metrics.gauge("flotilla.disk.free.bytes", "Free space on it.", () -> node.disk().freeBytes());
    metrics.gauge(
        "flotilla.memory.live.bytes",
        "What the last collection has left of the heap.",
        () -> node.memory().liveBytes());
    metrics.gauge(
        "flotilla.memory.data.bytes",
        "What the keys of this node's replicas take: used_memory.",
        () -> node.dataLimit().usedBytes());
    metrics.gauge(
        "flotilla.memory.max.bytes",
        "The cluster's maxmemory; 0 if there is none.",
        () -> node.dataLimit().maxBytes());
    metrics.gauge(
        "flotilla.memory.refuse.writes.bytes",
        "What must not be live before writes are refused.",
        () -> node.memory().refusalBytes());
    metrics.gauge(
        "flotilla.memory.writes.refused",
        "1 while writes are refused because too much is live.",
        () -> node.isShortOfMemory() ? 1 : 0);
  }

  String scrape() {
    facts
        .refresh()
        .completeOnTimeout(null, PATIENCE_MILLIS, TimeUnit.MILLISECONDS)
        .exceptionally(closedMeanwhile -> null)
        .join();
    replicas = facts.replicas();
    return metrics.scrape();
  }

  @Override
  public void close() {
    metrics.close();
  }
}
