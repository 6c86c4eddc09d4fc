package io.flotilla.node.server;

import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.HostPort;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.config.RaftTransport;
import io.flotilla.node.descriptors.DescriptorPlan;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
import io.flotilla.node.metadata.ClusterJoin;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.raft.RaftSettings;
import io.flotilla.node.resp.RequestLimits;
import io.flotilla.node.shard.ProposalSettings;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Endpoint;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.metadata.MetadataStateMachine;
import java.time.Duration;

/** Maps the node configuration to the settings types of the packages that use it. */
public final class SettingsMapping {
  private SettingsMapping() {}

  /**
   * Overhead per entry within Raft's size limit: Ratis reserves eight bytes of its buffer, and the
   * entry has a header.
   */
  private static final int ENTRY_MARGIN_BYTES = 4096;

  /** Allowance for the command, key and options that accompany a value of maximum length. */
  private static final int COMMAND_MARGIN_BYTES = 1024 * 1024;

  private static final int WHOLE_VALUE_DEFAULT_BYTES = 8 << 20;
  private static final int WHOLE_VALUE_MAX_BYTES = 60 << 20;

  /** Returns the maximum size of a command or transaction. */
  static int commandBytesMax(NodeConfig config) {
    return (int) valueBytesMax(config) + COMMAND_MARGIN_BYTES - ENTRY_MARGIN_BYTES;
  }

  /** Returns the maximum length of a value in a write. */
  static long valueBytesMax(NodeConfig config) {
    return (long) config.of(ConfigKeys.WRITE_MAX_COMMAND_MEBIBYTES) << 20;
  }

  /**
   * Returns the maximum length of an unchunked value when entries may be large, that is, below
   * feature level 2.
   */
  static int wholeValueBytesMax(NodeConfig config) {
    return config.isSet(ConfigKeys.WRITE_MAX_COMMAND_MEBIBYTES)
        ? (int) Math.min(valueBytesMax(config), WHOLE_VALUE_MAX_BYTES)
        : WHOLE_VALUE_DEFAULT_BYTES;
  }

  /**
   * Returns the maximum size of a log entry in this cluster. Each replica allocates a buffer of
   * this size.
   */
  private static int entryBytesMax(NodeConfig config, Membership cluster) {
    boolean small =
        cluster.getSmallEntries()
            || cluster.getPlan().getCluster().getFeatureLevel() >= FeatureLevel.CHUNKED_COMMANDS;
    return (small ? ProposalSettings.CHUNK_BYTES : wholeValueBytesMax(config))
        + COMMAND_MARGIN_BYTES;
  }

  /** Returns the limits for one request, given the memory limit for all requests together. */
  static RequestLimits requestLimits(NodeConfig config, long totalBytesMax) {
    return new RequestLimits(
        RequestLimits.DEFAULT_MAX_BULK_BYTES,
        Math.clamp(
            valueBytesMax(config) + COMMAND_MARGIN_BYTES,
            RequestLimits.DEFAULT_MAX_REQUEST_BYTES,
            totalBytesMax));
  }

  /** Returns the division of this process's file descriptors, before it knows its cluster. */
  public static DescriptorPlan descriptorPlan(NodeConfig config) {
    return DescriptorPlan.ofProcess(
        config.of(ConfigKeys.CLIENT_MAX_CONNECTIONS), ClientServer.eventLoopCount(config));
  }

  /** Returns settings that can read the logs of any cluster. */
  public static RaftSettings raftSettings(NodeConfig config) {
    return raftSettings(config, Membership.getDefaultInstance());
  }

  static RaftSettings raftSettings(NodeConfig config, Membership cluster) {
    int entryBytes = entryBytesMax(config, cluster);
    RaftSettings defaults = RaftSettings.defaults();
    HeapPlan heap = HeapPlan.ofProcess();
    return new RaftSettings(
        switch (config.of(ConfigKeys.RAFT_TRANSPORT)) {
          case LINKS -> RaftSettings.Transport.LINKS;
          case GRPC -> RaftSettings.Transport.GRPC;
        },
        Duration.ofMillis(config.of(ConfigKeys.RAFT_ELECTION_MIN_MILLIS)),
        Duration.ofMillis(config.of(ConfigKeys.RAFT_ELECTION_MAX_MILLIS)),
        defaults.firstElectionTimeoutMin(),
        defaults.firstElectionTimeoutMax(),
        Duration.ofMillis(config.of(ConfigKeys.RAFT_FOLLOWER_BATCH_MILLIS)),
        entryBytes,
        segmentBytes(entryBytes, heap.heapBytes()),
        Math.max(defaults.logCacheBytesMax(), 2L * entryBytes),
        heap.bytes(HeapShare.LOG_CACHES),
        (long) config.of(ConfigKeys.SNAPSHOT_LOG_MEBIBYTES) << 20,
        config.of(ConfigKeys.SNAPSHOT_LOG_PERCENT),
        config.of(ConfigKeys.SNAPSHOT_EVERY_ENTRIES),
        config.of(ConfigKeys.SNAPSHOT_KEEP_ENTRIES),
        (long) config.of(ConfigKeys.SNAPSHOT_KEEP_MEBIBYTES) << 20,
        config.of(ConfigKeys.SNAPSHOT_KEEP_FOR_FOLLOWERS),
        defaults.freeDiskBytesMin());
  }

  /**
   * Returns the log segment size. Each replica keeps two segments on the heap, where entries of 0.5
   * MB or more take twice their size, so a small heap gets small segments.
   */
  static long segmentBytes(int entryBytes, long heapBytes) {
    long fitting =
        Math.min(
            RaftSettings.defaults().segmentBytes(),
            new HeapPlan(heapBytes).bytes(HeapShare.LOG_SEGMENT));
    return Math.max(fitting, 2L * entryBytes);
  }

  /** Returns the heap reserved for each replica's log and its in-flight requests. */
  static long replicaReserveBytes(NodeConfig config) {
    return 2 * segmentBytes(entryBytesMax(config, Membership.getDefaultInstance()), Long.MAX_VALUE);
  }

  static ProposalSettings proposalSettings(NodeConfig config, Membership cluster) {
    int entryBytes = entryBytesMax(config, cluster);
    ProposalSettings defaults = ProposalSettings.defaults();
    Duration read = Duration.ofMillis(config.of(ConfigKeys.READ_DEADLINE_MILLIS));
    return defaults
        .withBatching(
            config.of(ConfigKeys.WRITE_MAX_IN_FLIGHT_ENTRIES).orElse(ProposalSettings.AUTOMATIC),
            Duration.ofNanos(config.of(ConfigKeys.WRITE_LINGER_MICROS) * 1000L))
        .withEntryBytes(defaults.entryBytes(), entryBytes - ENTRY_MARGIN_BYTES)
        .withQueuedBytes(
            Math.max(defaults.queuedBytesLow(), entryBytes),
            Math.max(defaults.queuedBytesHigh(), 2L * entryBytes),
            Math.max(defaults.queuedBytesMax(), 4L * entryBytes))
        .withDeadlines(
            Duration.ofMillis(config.of(ConfigKeys.WRITE_DEADLINE_MILLIS)),
            Duration.ofNanos(defaults.waitDeadlineNanos()),
            read);
  }

  public static ClusterJoin.BootstrapConfig bootstrapConfig(NodeConfig config) {
    return new ClusterJoin.BootstrapConfig(
        config.of(ConfigKeys.CLUSTER_MEMBERS).stream()
            .map(m ->
                new ClusterJoin.InitialMember(
                    m.name(), new ClusterView.Endpoint(m.admin().host(), m.admin().port())))
            .toList(),
        config.of(ConfigKeys.CLUSTER_SHARDS),
        config.of(ConfigKeys.CLUSTER_REPLICAS));
  }

  /** Returns 0 for the transports that cannot be suspended, because they bypass the handshake. */
  static int addressHash(NodeConfig config) {
    return config.of(ConfigKeys.RAFT_TRANSPORT) == RaftTransport.LINKS
        ? config.advertised(ConfigKeys.LISTEN_PEER, ConfigKeys.ADVERTISE_PEER).toString().hashCode()
        : 0;
  }

  private static Endpoint endpoint(HostPort e) {
    return Endpoint.newBuilder().setHost(e.host()).setPort(e.port()).build();
  }

  public static Node self(NodeConfig config, NodeId id) {
    Node.Builder node = Node.newBuilder();
    config
        .advertisedIfOn(ConfigKeys.LISTEN_PLAIN, ConfigKeys.ADVERTISE_PLAIN)
        .ifPresent(address -> node.setPlain(endpoint(address)));
    config
        .advertisedIfOn(ConfigKeys.LISTEN_SENTINEL, ConfigKeys.ADVERTISE_SENTINEL)
        .ifPresent(address -> node.setSentinel(endpoint(address)));
    config
        .advertisedIfOn(ConfigKeys.LISTEN_REPLICA, ConfigKeys.ADVERTISE_REPLICA)
        .ifPresent(address -> node.setReplica(endpoint(address)));
    return node.setId(id.hex())
        .setName(config.of(ConfigKeys.NODE_NAME))
        .setZone(config.of(ConfigKeys.NODE_ZONE))
        .setClient(
            endpoint(config.advertised(ConfigKeys.LISTEN_CLIENT, ConfigKeys.ADVERTISE_CLIENT)))
        .setRaft(endpoint(config.advertised(ConfigKeys.LISTEN_RAFT, ConfigKeys.ADVERTISE_RAFT)))
        .setPeer(endpoint(config.advertised(ConfigKeys.LISTEN_PEER, ConfigKeys.ADVERTISE_PEER)))
        .setAdmin(endpoint(config.advertised(ConfigKeys.LISTEN_ADMIN, ConfigKeys.ADVERTISE_ADMIN)))
        .setHttp(endpoint(config.advertised(ConfigKeys.LISTEN_HTTP, ConfigKeys.ADVERTISE_HTTP)))
        .setFeatureLevel(MetadataStateMachine.FEATURE_LEVEL)
        .build();
  }
}
