package io.flotilla.node.server;

import com.sun.net.httpserver.HttpHandler;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.HostPort;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.console.AllowedHosts;
import io.flotilla.node.console.ConsoleHandler;
import io.flotilla.node.console.ConsoleSource;
import io.flotilla.node.console.EventDetector;
import io.flotilla.node.console.HistoryBuffer;
import io.flotilla.node.console.ProcessSampler;
import io.flotilla.node.console.StateFeed;
import io.flotilla.node.raft.RaftCounters;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.shard.LocalShards;
import io.flotilla.node.timing.Ticker;
import io.flotilla.proto.console.EventKind;
import io.flotilla.proto.metadata.Node;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Wires the console: its HTTP handler, and the recording of this node's history. */
final class NodeConsole {
  /** A sample is prepared by the ticks within this time before it is due: at least one. */
  private static final long PREPARE_MILLIS = 1500;

  private final ProcessSampler process = new ProcessSampler();
  private final NodeMeters.Sources node;
  private final HistoryBuffer history;
  private final StateFeed feed;
  private final HttpHandler handler;

  /** The number of the sampling interval at the last tick. Used only by the scheduler. */
  private long interval;

  NodeConsole(
      NodeConfig config, NodeMeters.Sources node, HistoryBuffer history, ConsoleSource source) {
    this.node = node;
    this.history = history;
    this.feed = new StateFeed(source);
    this.handler = new ConsoleHandler(hosts(config, node.self()), node.secret(), source, feed);
  }

  private static AllowedHosts hosts(NodeConfig config, Node self) {
    List<String> names = new ArrayList<>(config.of(ConfigKeys.CONSOLE_HOSTS));
    config.listeners().values().stream().map(HostPort::host).forEach(names::add);
    Stream.of(self.getHttp(), self.getAdmin(), self.getClient())
        .forEach(advertised -> names.add(advertised.getHost()));
    return new AllowedHosts(names);
  }

  HttpHandler handler() {
    return handler;
  }

  void gcPaused(long nanos) {
    process.gcPaused(nanos);
  }

  /** Starts recording, whether or not a page is open. Call once, when the node has started. */
  void start(ClusterContext cluster, RaftCounters raft, LocalShards shards, Ticker tasks) {
    history.add(EventKind.EVENT_KIND_NODE_STARTED);
    EventDetector events =
        new EventDetector(
            cluster.metadataGroup(),
            event -> {
              history.add(event);
              feed.changed();
            });
    node.views().subscribe(view -> feed.changed());
    cluster.hints().subscribe((group, leader) -> events.leader(node.views().get(), group, leader));
    List<GroupId> groups = new ArrayList<>(List.of(cluster.metadataGroup()));
    node.views().get().shards().forEach(shard -> groups.add(shard.group()));
    for (GroupId group : groups) {
      LeaderHint leader = cluster.hints().leader(group);
      if (leader != null) {
        events.leader(node.views().get(), group, leader);
      }
    }
    LoadSampler sampler = new LoadSampler(node, shards, raft.fsyncs, process);
    interval = currentInterval();
    PeriodicTasks.startHistory(() -> tick(events, raft, sampler), tasks);
  }

  private void tick(EventDetector events, RaftCounters raft, LoadSampler sampler) {
    events.links(node.views().get(), node.peers()::isAlive);
    long now = currentInterval();
    if (now != interval) {
      interval = now;
      LoadSampler.Interval measured =
          sampler.sample(now * HistoryBuffer.SAMPLE_INTERVAL.toMillis());
      history.add(measured.sample());
      history.add(measured.workload());
      events.count(EventKind.EVENT_KIND_SNAPSHOT_TAKEN, raft.snapshotsTaken.sum());
      events.count(EventKind.EVENT_KIND_SNAPSHOT_INSTALLED, raft.snapshotsInstalled.sum());
      events.count(EventKind.EVENT_KIND_SNAPSHOT_FAILED, raft.snapshotsFailed.sum());
    } else if (System.currentTimeMillis() + PREPARE_MILLIS
        >= (now + 1) * HistoryBuffer.SAMPLE_INTERVAL.toMillis()) {
      sampler.prepare();
    }
  }

  private static long currentInterval() {
    return System.currentTimeMillis() / HistoryBuffer.SAMPLE_INTERVAL.toMillis();
  }
}
