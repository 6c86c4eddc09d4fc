package io.flotilla.node;

import io.flotilla.node.config.HostPort;
import io.flotilla.node.config.Keys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.Joining;
import io.flotilla.node.proposal.ProposalSettings;
import io.flotilla.node.raft.RaftSettings;
import io.flotilla.node.resp.RequestLimits;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Endpoint;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.MetadataMachine;
import io.flotilla.statemachine.metadata.NodeId;
import java.time.Duration;

/** The file's settings in the words of the rooms that use them. */
final class SettingsMapping {
  private SettingsMapping() {}

  /**
   * What Raft needs around an entry within its own bound: Ratis keeps eight bytes of its buffer,
   * and the entry has a header.
   */
  private static final int ENTRY_MARGIN_BYTES = 4096;

  /** Beside a value as long as is allowed: its command, key and options. */
  private static final int COMMAND_MARGIN_BYTES = 1024 * 1024;

  private static final int WHOLE_VALUE_USUAL_BYTES = 8 << 20;
  private static final int WHOLE_VALUE_MOST_BYTES = 60 << 20;

  /** A log segment is at most this fraction of the heap. */
  private static final int SEGMENT_HEAP_FRACTION = 64;

  /** The largest command or transaction. */
  static int commandBytesMax(NodeConfig config) {
    return (int) valueBytesMax(config) + COMMAND_MARGIN_BYTES - ENTRY_MARGIN_BYTES;
  }

  /** The longest value that a write may carry. */
  static long valueBytesMax(NodeConfig config) {
    return (long) config.of(Keys.WRITE_MAX_COMMAND_MEBIBYTES) << 20;
  }

  /**
   * The longest value that need not go in pieces where entries may be large: that is, below feature
   * level 2.
   */
  static int wholeValueBytesMax(NodeConfig config) {
    return config.isGiven(Keys.WRITE_MAX_COMMAND_MEBIBYTES)
        ? (int) Math.min(valueBytesMax(config), WHOLE_VALUE_MOST_BYTES)
        : WHOLE_VALUE_USUAL_BYTES;
  }

  /** The largest entry that a log of this cluster may hold; each replica keeps a buffer for it. */
  private static int entryBytesMax(NodeConfig config, Membership cluster) {
    boolean small =
        cluster.getSmallEntries()
            || cluster.getPlan().getCluster().getFeatureLevel() > FeatureLevel.FIRST;
    return (small ? ProposalSettings.PIECE_BYTES : wholeValueBytesMax(config))
        + COMMAND_MARGIN_BYTES;
  }

  /** What one request may hold, where all together may hold so much. */
  static RequestLimits requestLimits(NodeConfig config, long ofAllBytes) {
    return new RequestLimits(
        RequestLimits.DEFAULT_MAX_BULK_BYTES,
        Math.clamp(
            valueBytesMax(config) + COMMAND_MARGIN_BYTES,
            RequestLimits.DEFAULT_MAX_REQUEST_BYTES,
            ofAllBytes));
  }

  /** Settings under which the logs of any cluster can be read. */
  static RaftSettings raftSettings(NodeConfig config) {
    return raftSettings(config, Membership.getDefaultInstance());
  }

  static RaftSettings raftSettings(NodeConfig config, Membership cluster) {
    int entryBytes = entryBytesMax(config, cluster);
    RaftSettings defaults = RaftSettings.defaults();
    return new RaftSettings(
        switch (config.of(Keys.RAFT_TRANSPORT)) {
          case LINKS -> RaftSettings.Transport.LINKS;
          case GRPC -> RaftSettings.Transport.GRPC;
        },
        Duration.ofMillis(config.of(Keys.RAFT_ELECTION_MIN_MILLIS)),
        Duration.ofMillis(config.of(Keys.RAFT_ELECTION_MAX_MILLIS)),
        defaults.firstElectionTimeoutMin(),
        defaults.firstElectionTimeoutMax(),
        Duration.ofMillis(config.of(Keys.RAFT_SPARE_LAG_MILLIS)),
        entryBytes,
        segmentBytes(entryBytes, Runtime.getRuntime().maxMemory()),
        Math.max(defaults.logCacheBytesMax(), 2L * entryBytes),
        (long) config.of(Keys.SNAPSHOT_LOG_MEBIBYTES) << 20,
        config.of(Keys.SNAPSHOT_EVERY_ENTRIES),
        config.of(Keys.SNAPSHOT_KEEP_ENTRIES),
        defaults.freeDiskBytesMin());
  }

  /**
   * The size of a log segment. Each replica keeps two in the heap, where entries from half a MB on
   * take twice their size, so a small heap gets small segments.
   */
  static long segmentBytes(int entryBytes, long heapBytes) {
    long fitting =
        Math.min(RaftSettings.defaults().segmentBytes(), heapBytes / SEGMENT_HEAP_FRACTION);
    return Math.max(fitting, 2L * entryBytes);
  }

  /** The heap that is set aside for each replica's log and for the requests on their way to it. */
  static long replicaReserveBytes(NodeConfig config) {
    return 2 * segmentBytes(entryBytesMax(config, Membership.getDefaultInstance()), Long.MAX_VALUE);
  }

  static ProposalSettings proposalSettings(NodeConfig config, Membership cluster) {
    int entryBytes = entryBytesMax(config, cluster);
    ProposalSettings defaults = ProposalSettings.defaults();
    Duration read = Duration.ofMillis(config.of(Keys.READ_DEADLINE_MILLIS));
    return defaults
        .withBatching(
            config.of(Keys.WRITE_MAX_IN_FLIGHT_ENTRIES),
            Duration.ofNanos(config.of(Keys.WRITE_LINGER_MICROS) * 1000L))
        .withEntryBytes(defaults.entryBytes(), entryBytes - ENTRY_MARGIN_BYTES)
        .withQueuedBytes(
            Math.max(defaults.queuedBytesLow(), entryBytes),
            Math.max(defaults.queuedBytesHigh(), 2L * entryBytes),
            Math.max(defaults.queuedBytesMax(), 4L * entryBytes))
        .withDeadlines(
            Duration.ofMillis(config.of(Keys.WRITE_DEADLINE_MILLIS)),
            Duration.ofNanos(defaults.waitDeadlineNanos()),
            read);
  }

  static Joining.Wish wish(NodeConfig config) {
    return new Joining.Wish(
        config.of(Keys.CLUSTER_MEMBERS).stream()
            .map(m ->
                new Joining.InitialMember(
                    m.name(), new ClusterView.Endpoint(m.admin().host(), m.admin().port())))
            .toList(),
        config.of(Keys.CLUSTER_SHARDS),
        config.of(Keys.CLUSTER_REPLICAS));
  }

  private static Endpoint endpoint(HostPort e) {
    return Endpoint.newBuilder().setHost(e.host()).setPort(e.port()).build();
  }

  static Node self(NodeConfig config, NodeId id) {
    return Node.newBuilder()
        .setId(id.hex())
        .setName(config.of(Keys.NODE_NAME))
        .setZone(config.of(Keys.NODE_ZONE))
        .setClient(endpoint(config.advertised(Keys.LISTEN_CLIENT, Keys.ADVERTISE_CLIENT)))
        .setRaft(endpoint(config.advertised(Keys.LISTEN_RAFT, Keys.ADVERTISE_RAFT)))
        .setPeer(endpoint(config.advertised(Keys.LISTEN_PEER, Keys.ADVERTISE_PEER)))
        .setAdmin(endpoint(config.advertised(Keys.LISTEN_ADMIN, Keys.ADVERTISE_ADMIN)))
        .setHttp(endpoint(config.advertised(Keys.LISTEN_HTTP, Keys.ADVERTISE_HTTP)))
        .setFeatureLevel(MetadataMachine.FEATURE_LEVEL)
        .build();
  }
}
