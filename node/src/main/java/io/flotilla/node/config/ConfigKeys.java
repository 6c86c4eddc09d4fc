package io.flotilla.node.config;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;

/** All settings of the node configuration file, in the order of the reference page. */
public final class ConfigKeys {
  private ConfigKeys() {}

  private static final List<ConfigKey<?>> ALL = new ArrayList<>();

  private static <T> ConfigKey<T> key(ConfigKey<T> key) {
    ALL.add(key);
    return key;
  }

  /** Returns all keys, in order. */
  public static List<ConfigKey<?>> all() {
    return List.copyOf(ALL);
  }

  // Node

  public static final ConfigKey<String> NODE_NAME =
      key(
          ConfigKey.text(
              "node.name",
              null,
              "Unique name of the node.",
              "Shown in CLI tables and log lines instead of the node ID."));

  public static final ConfigKey<Path> NODE_DIRECTORY =
      key(
          ConfigKey.path(
              "node.directory",
              null,
              "Data directory for the node's identity, Raft logs and snapshots. Only one"
                  + " process can use it at a time.",
              "There is no default, because data in a temporary directory would be lost on reboot."));

  public static final ConfigKey<String> NODE_ZONE =
      key(
          ConfigKey.label(
              "node.zone",
              "",
              "Failure domain, such as a rack or an availability zone.",
              "A shard's replicas are spread over the zones, to survive the loss of one."));

  // Cluster

  public static final ConfigKey<List<InitialMember>> CLUSTER_MEMBERS =
      key(
          ConfigKey.list(
              "cluster.members",
              "name=host:port",
              "Names and admin endpoints of the initial members, including this node. Used to form the cluster, and as a fallback when no other"
                  + " node is reachable at its last known address. Prefer `flotilla init`. Remove the"
                  + " setting after use, because initial members that all lose their data would form a second cluster.",
              "The list must be complete, because formation requires every member to confirm"
                  + " that it belongs to no cluster. After formation, the metadata group alone"
                  + " determines membership.",
              InitialMember::parse));

  public static final ConfigKey<Integer> CLUSTER_SHARDS =
      key(
          ConfigKey.integer(
              "cluster.shards",
              0,
              0,
              1000,
              "Number of shards created when the cluster is formed. 0 means one shard per member, but `flotilla init` then creates one shard if the nodes have plain ports.",
              "Every node then leads one."));

  public static final ConfigKey<Integer> CLUSTER_REPLICAS =
      key(
          ConfigKey.integer(
              "cluster.replicas",
              0,
              0,
              7,
              "Number of replicas per shard, including the leader, when the cluster is"
                  + " formed. 0 means three, or the number of members if there are fewer.",
              "Three replicas tolerate one failure and five tolerate two. Each additional"
                  + " replica costs an fsync and a copy of every write."));

  // Addresses

  public static final ConfigKey<HostPort> LISTEN_CLIENT =
      key(
          ConfigKey.endpoint(
              "listen.client",
              "127.0.0.1:6379",
              "Listen address for Redis clients.",
              "Bound to loopback because no password is set by default."));

  public static final ConfigKey<List<HostPort>> LISTEN_PLAIN =
      key(
          ConfigKey.optionalEndpoint(
              "listen.plain",
              "Listen address for clients that expect one standalone Redis. It has the users, TLS"
                  + " settings and limits of the client port.",
              "Off by default, because an upgrade must not open a port."));

  public static final ConfigKey<List<HostPort>> LISTEN_SENTINEL =
      key(
          ConfigKey.optionalEndpoint(
              "listen.sentinel",
              "Listen address for Sentinel clients. Requires `listen.plain`.",
              "Sentinel's standard port, 26379, is the default of `listen.peer`,"
                  + " so the examples use 26380."));

  public static final ConfigKey<List<HostPort>> LISTEN_REPLICA =
      key(
          ConfigKey.optionalEndpoint(
              "listen.replica",
              "Listen address of a second plain port, which reports the role of a replica."
                  + " Sentinels list it in place of `listen.plain`, which it requires.",
              "Some Sentinel clients reject a replica that reports the role of a master, and"
                  + " other clients reject a server that does not."));

  public static final ConfigKey<HostPort> LISTEN_RAFT =
      key(
          ConfigKey.endpoint(
              "listen.raft",
              "127.0.0.1:16379",
              "Listen address for Raft messages from other nodes.",
              "Follows the Redis Cluster bus convention of client port + 10000, which"
                  + " existing firewall rules often allow."));

  public static final ConfigKey<HostPort> LISTEN_PEER =
      key(
          ConfigKey.endpoint(
              "listen.peer",
              "127.0.0.1:26379",
              "Listen address for other node-to-node traffic: ReadIndex rounds, fan-out and hints.",
              "Separate from the Raft port, so that a long log transfer cannot delay reads."));

  public static final ConfigKey<HostPort> LISTEN_ADMIN =
      key(
          ConfigKey.endpoint(
              "listen.admin",
              "127.0.0.1:36379",
              "Listen address of the admin gRPC service, for operators and other nodes.",
              "Bound to loopback because anyone with access can stop the node. Any other"
                  + " address requires `admin.token-file`."));

  public static final ConfigKey<HostPort> LISTEN_HTTP =
      key(
          ConfigKey.endpoint(
              "listen.http",
              "127.0.0.1:46379",
              "Listen address for the console and the HTTP metrics and health endpoints.",
              "Bound to loopback because it exposes names and counters, though no stored data."));

  public static final ConfigKey<List<HostPort>> ADVERTISE_CLIENT =
      key(advertised("client", "Redis clients"));
  public static final ConfigKey<List<HostPort>> ADVERTISE_PLAIN =
      key(advertised("plain", "plain clients"));
  public static final ConfigKey<List<HostPort>> ADVERTISE_SENTINEL =
      key(advertised("sentinel", "Sentinel clients"));

  public static final ConfigKey<List<HostPort>> ADVERTISE_REPLICA =
      key(advertised("replica", "clients of the replica port"));
  public static final ConfigKey<List<HostPort>> ADVERTISE_RAFT =
      key(advertised("raft", "other nodes"));
  public static final ConfigKey<List<HostPort>> ADVERTISE_PEER =
      key(advertised("peer", "other nodes"));
  public static final ConfigKey<List<HostPort>> ADVERTISE_ADMIN =
      key(advertised("admin", "other nodes and operators"));
  public static final ConfigKey<List<HostPort>> ADVERTISE_HTTP =
      key(advertised("http", "operators"));

  public static final ConfigKey<Integer> ADVERTISE_DNS_TTL_SECONDS =
      key(
          ConfigKey.integer(
              "advertise.dns-ttl-seconds",
              0,
              0,
              3_600,
              "How long DNS caches keep the host name in advertise.client, if the node gets a new IP"
                  + " address when it starts. In a serving cluster, it is not ready and leaves"
                  + " leadership to others for this long, and until the name resolves to it.",
              "Clients cannot reach a leader whose name still resolves to its old address. The wait"
                  + " ends after three times this value in any case."));

  public static final ConfigKey<List<String>> CONSOLE_HOSTS =
      key(
          ConfigKey.list(
              "console.hosts",
              "host names",
              "Further host names under which browsers may open the console, such as a proxy's. IP"
                  + " addresses, localhost and the node's own addresses are always allowed.",
              "The console rejects other names, so that a foreign web page cannot read it through"
                  + " DNS rebinding.",
              ConfigKeys::hostName));

  private static String hostName(String text) {
    if (!text.matches("[^\\s/:*]+")) {
      throw new IllegalArgumentException(
          "\"" + text + "\": expected a host name, without a scheme, port or wildcard");
    }
    return HostPort.parse(text + ":1").host();
  }

  private static ConfigKey<List<HostPort>> advertised(String endpoint, String users) {
    return ConfigKey.optionalEndpoint(
        "advertise." + endpoint,
        "Address that "
            + users
            + " use to reach this node. If empty, the same as listen."
            + endpoint
            + ".",
        "Set this when the node is behind address translation, as in a container or"
            + " cloud network.");
  }

  // Authentication and access

  public static final ConfigKey<String> CLIENT_PASSWORD_FILE =
      key(
          ConfigKey.text(
              "client.password-file",
              "",
              "File whose first line is the password of the default user on this node, unless"
                  + " `CONFIG SET requirepass` or `ACL SETUSER` has set one for the cluster.",
              "It is separate because configuration files get printed and committed."));

  public static final ConfigKey<String> SENTINEL_PASSWORD_FILE =
      key(
          ConfigKey.text(
              "sentinel.password-file",
              "",
              "File whose first line is the password of this node's Sentinel port. Without one,"
                  + " protected mode applies to that port.",
              "As in Redis, Sentinel's default user has a password of its own."));

  public static final ConfigKey<DebugAccess> CLIENT_DEBUG_COMMAND =
      key(
          ConfigKey.choice(
              "client.debug-command",
              DebugAccess.NO,
              "Which clients may run DEBUG, like Redis's `enable-debug-command`. `local`"
                  + " allows only clients on the node's own host.",
              "DEBUG is meant for testing: it can write to the node's log and keep expired"
                  + " keys in memory."));

  public static final ConfigKey<Boolean> CLIENT_PROTECTED_MODE =
      key(
          ConfigKey.bool(
              "client.protected-mode",
              true,
              "Whether a node without a password rejects clients from other hosts. The cluster's `protected-mode` parameter must"
                  + " also be `yes`.",
              "Without it, an accidentally exposed port lets anyone read and write data and"
                  + " stop the node."));

  public static final ConfigKey<String> ADMIN_TOKEN_FILE =
      key(
          ConfigKey.text(
              "admin.token-file",
              "",
              "File whose first line is the token required for admin calls. The token must be"
                  + " the same on all nodes. If not set, it is `admin.token` beside `node.yaml`, provided that"
                  + " this file exists. Otherwise no token is required.",
              "Nodes also use it to authenticate each other."));

  public static final ConfigKey<String> ADMIN_SECOND_TOKEN_FILE =
      key(
          ConfigKey.text(
              "admin.second-token-file",
              "",
              "File with a second token that this node accepts but does not use for its own calls.",
              "Lets you rotate the token without a restart: both files are reloaded when they"
                  + " change, and this one may be missing or empty."));

  public static final ConfigKey<String> ADMIN_OPERATORS_FILE =
      key(
          ConfigKey.text(
              "admin.operators-file",
              "",
              "File with further admin tokens, one per line: a name, `operator` or `viewer`, and"
                  + " the token.",
              "It is reloaded when it changes, and may be missing or empty."));

  public static final ConfigKey<List<HostPort>> PEERS_DISCOVERY_ADDRESS =
      key(
          ConfigKey.optionalEndpoint(
              "peers.discovery-address",
              "A load balancer in front of the peer ports of all nodes, ready or not. A starting node"
                  + " tries it for the peers that it cannot reach at their own addresses.",
              "Nodes that get new IP addresses together otherwise wait for DNS caches to expire."));

  public static final ConfigKey<PeerAuthentication> PEERS_AUTHENTICATION =
      key(
          ConfigKey.choice(
              "peers.authentication",
              PeerAuthentication.AUTO,
              "Whether other nodes must prove knowledge of the admin token on the Raft and"
                  + " peer ports. `auto` requires proof if a token is configured and the cluster is"
                  + " at feature level 2 or higher. `accepted` makes proof optional, and `required`"
                  + " always demands it.",
              "Level 1 versions send no proof."));

  // TLS

  public static final ConfigKey<String> TLS_CERTIFICATE_FILE =
      key(
          ConfigKey.text(
              "tls.certificate-file",
              "",
              "PEM file with this node's certificate and its chain, in any order.",
              "TLS files are reloaded when they change."));

  public static final ConfigKey<String> TLS_KEY_FILE =
      key(
          ConfigKey.text(
              "tls.key-file",
              "",
              "PEM file with the certificate's private key, without a passphrase.",
              "A node must be able to start unattended."));

  public static final ConfigKey<String> TLS_CA_FILE =
      key(
          ConfigKey.text(
              "tls.ca-file",
              "",
              "PEM file with the certificate authorities (CAs) that sign node certificates.",
              "Any certificate signed by these CAs is trusted as a node, so use a dedicated CA."));

  public static final ConfigKey<TlsMode> TLS_CLIENTS =
      key(
          ConfigKey.choice(
              "tls.clients",
              TlsMode.OFF,
              "TLS on the Redis client port. `off` allows only plaintext and `required` only"
                  + " TLS; `accepted` and `used` allow both.",
              "With one port for both, clients can migrate one at a time."));

  public static final ConfigKey<ClientCertificates> TLS_AUTH_CLIENTS =
      key(
          ConfigKey.choice(
              "tls.auth-clients",
              ClientCertificates.NO,
              "Whether Redis clients that use TLS must present a certificate. With"
                  + " `optional`, a certificate is verified only if presented.",
              "Most clients authenticate with a password."));

  public static final ConfigKey<CertificateUser> TLS_AUTH_CLIENTS_USER =
      key(
          ConfigKey.choice(
              "tls.auth-clients-user",
              CertificateUser.OFF,
              "With `cn`, a client is logged in as the ACL user that the common name of its"
                  + " certificate names.",
              "The client CA must then sign only names that their holders may use."));

  public static final ConfigKey<String> TLS_CLIENT_CA_FILE =
      key(
          ConfigKey.text(
              "tls.client-ca-file",
              "",
              "PEM file with the CAs that sign Redis client certificates.",
              "Separate from the node CAs, so that a client cannot impersonate a node."));

  public static final ConfigKey<TlsMode> TLS_NODES =
      key(
          ConfigKey.choice(
              "tls.nodes",
              TlsMode.OFF,
              "TLS on the Raft and peer ports, where both sides present certificates, and on"
                  + " the admin port. `accepted` allows incoming TLS and plaintext but connects in"
                  + " plaintext; `used` allows both and connects with TLS; `required` allows only"
                  + " TLS.",
              "The intermediate values enable TLS without downtime; see docs/security.md."));

  public static final ConfigKey<Boolean> TLS_HTTP =
      key(
          ConfigKey.bool(
              "tls.http",
              false,
              "Whether the console, metrics and health endpoints use HTTPS.",
              "The endpoints expose no stored data, and probes are simpler without TLS. Enable it"
                  + " if browsers send the admin token over a network."));

  // Clients

  public static final ConfigKey<Integer> CLIENT_MAX_CONNECTIONS =
      key(
          ConfigKey.integer(
              "client.max-connections",
              10_000,
              1,
              1_000_000,
              "Maximum number of connected clients.",
              "Equivalent to Redis's `maxclients`. Each connection uses a socket and its buffers."));

  public static final ConfigKey<Integer> CLIENT_EVENT_LOOPS =
      key(
          ConfigKey.integer(
              "client.event-loops",
              0,
              0,
              64,
              "Number of threads that read and write client sockets. 0 means one per two"
                  + " CPUs, and at least one.",
              "On two cores, a second thread is slower because it splits reads into smaller batches."));

  public static final ConfigKey<Integer> CLIENT_LEADER_WAIT_MILLIS =
      key(
          ConfigKey.integer(
              "client.leader-wait-millis",
              1_500,
              0,
              600_000,
              "How long an unexecuted command waits for a leader before it gets -CLUSTERDOWN.",
              "Longer than most elections (0.5 to 1.3 s), and shorter than the shortest"
                  + " common client timeout (2 s in Jedis)."));

  public static final ConfigKey<Integer> CLIENT_WAITING_MEBIBYTES =
      key(
          ConfigKey.integer(
              "client.waiting-mebibytes",
              64,
              1,
              4_096,
              "Memory limit, on each replica, for this node's clients that are blocked on"
                  + " keys of one shard. Above the limit, commands"
                  + " that would block are rejected.",
              "Enough for about 100,000 clients with short commands. Blocked clients are"
                  + " stored in every replica's heap and in every snapshot."));

  public static final ConfigKey<Integer> CLIENT_SUBSCRIPTION_MEBIBYTES =
      key(
          ConfigKey.integer(
              "client.subscription-mebibytes",
              128,
              1,
              4_096,
              "Memory limit for this node's subscriptions. Further ones are rejected.",
              "Enough for about 400,000 subscriptions with short names."));

  public static final ConfigKey<Integer> CLIENT_TRACKING_MEBIBYTES =
      key(
          ConfigKey.integer(
              "client.tracking-mebibytes",
              64,
              1,
              4_096,
              "Memory limit for the keys and prefixes that this node tracks for client-side"
                  + " caching. Above the limit, the oldest keys are invalidated and new prefixes"
                  + " are rejected.",
              "Enough for about 200,000 short keys."));

  public static final ConfigKey<Integer> PLAIN_KEPT_REPLY_MEBIBYTES =
      key(
          ConfigKey.integer(
              "plain.kept-reply-mebibytes",
              64,
              1,
              4_096,
              "Memory limit of each replica for the replies to plain clients that are kept in case"
                  + " the leader fails. If a reply is missing after a failover, the client gets"
                  + " TIMEOUT. Less is used while the heap is nearly full.",
              "A reply is normally released by the next write, so this is rarely in use."));

  public static final ConfigKey<List<String>> SENTINEL_NAMES =
      key(
          ConfigKey.list(
                  "sentinel.names",
                  "names",
                  "Master names that this node's Sentinel port knows. All of them mean this cluster.",
                  "Some clients look for their name in `SENTINEL MASTERS`, so a Sentinel cannot"
                      + " simply accept every name.",
                  ConfigKeys::masterName)
              .withDefault("mymaster"));

  /** Sentinel's messages separate their fields with spaces, and its INFO with commas. */
  private static String masterName(String text) {
    if (!text.matches("[!-~&&[^,]]{1,128}")) {
      throw new IllegalArgumentException(
          "a master name must have 1 to 128 printable ASCII characters, without spaces or commas");
    }
    return text;
  }

  // Writes

  public static final ConfigKey<Integer> WRITE_DEADLINE_MILLIS =
      key(
          ConfigKey.integer(
              "write.deadline-millis",
              5_000,
              100,
              600_000,
              "How long a write may remain unresolved before the client receives `-TIMEOUT"
                  + " outcome unknown`.",
              "Long enough for several elections. Most client timeouts are between 2 and 60"
                  + " seconds."));

  public static final ConfigKey<Integer> WRITE_MAX_COMMAND_MEBIBYTES =
      key(
          ConfigKey.integer(
              "write.max-command-mebibytes",
              512,
              1,
              512,
              "Maximum size of a value in a write, and approximately of a whole command or"
                  + " transaction, in MiB. Larger commands, and those above one eighth of the heap"
                  + " or 64 MiB, whichever is larger, are rejected without being executed."
                  + " Read docs/upgrading.md before you lower or remove it in a cluster formed at"
                  + " feature level 1.",
              "Equivalent to Redis's `proto-max-bulk-len`. Commands above 1 MiB are replicated in chunks."));

  public static final ConfigKey<Integer> READ_DEADLINE_MILLIS =
      key(
          ConfigKey.integer(
              "read.deadline-millis",
              2_000,
              50,
              600_000,
              "How long a read may wait for its ReadIndex round before the client receives"
                  + " -CLUSTERDOWN.",
              "Reads have no side effects, so they can time out sooner than writes."));

  public static final ConfigKey<Integer> WRITE_LINGER_MICROS =
      key(
          ConfigKey.integer(
              "write.linger-micros",
              500,
              0,
              100_000,
              "How long a batch waits for more commands while several connections are active."
                  + " A single active connection never waits.",
              "A log entry has a fixed CPU cost on every replica, so fewer, larger entries are"
                  + " more efficient."));

  public static final ConfigKey<OptionalInt> WRITE_MAX_IN_FLIGHT_ENTRIES =
      key(
          ConfigKey.integerOrAuto(
              "write.max-in-flight-entries",
              1,
              8,
              "Maximum number of log entries in flight per shard.",
              "`auto` spaces up to 12 entries over a round trip, and uses 1 if the quorum is less"
                  + " than 1 ms away or the nodes are saturated. A number is a fixed limit."));

  // Raft

  public static final ConfigKey<RaftTransport> RAFT_TRANSPORT =
      key(
          ConfigKey.choice(
              "raft.transport",
              RaftTransport.LINKS,
              "Transport for Raft messages. Must be the same on all nodes. `grpc` does not"
                  + " support scaling, automatic rebuilds, `tls.nodes`, `unsafe-recover` or"
                  + " changing a Raft address.",
              "`links` is Flotilla's own transport and causes fewer context switches; `grpc`"
                  + " is the Ratis default."));

  public static final ConfigKey<Integer> RAFT_ELECTION_MIN_MILLIS =
      key(
          ConfigKey.integer(
              "raft.election-min-millis",
              500,
              100,
              60_000,
              "Minimum time without contact from the leader before a follower campaigns.",
              "At 300 ms or less, pauses on a busy host trigger needless elections."));

  public static final ConfigKey<Integer> RAFT_ELECTION_MAX_MILLIS =
      key(
          ConfigKey.integer(
              "raft.election-max-millis",
              1_000,
              150,
              120_000,
              "Maximum election timeout. Each replica picks a random timeout between the"
                  + " minimum and the maximum.",
              "If the range is too narrow, replicas campaign at the same time and split the vote."));

  public static final ConfigKey<Integer> RAFT_FOLLOWER_BATCH_MILLIS =
      key(
          ConfigKey.integer(
              "raft.follower-batch-millis",
              25,
              0,
              100,
              "How long a busy leader batches small entries for the followers that are not"
                  + " needed for the quorum. 0 sends every entry to all followers immediately.",
              "Sending many entries in one append saves a quarter of their cost. If the"
                  + " fastest follower stalls, a write waits up to 40% of this time before it is"
                  + " sent to the others."));

  public static final ConfigKey<List<LogEntryId>> RAFT_SKIP_ENTRIES =
      key(
          ConfigKey.list(
              "raft.skip-entries",
              "group/term/index",
              "Log entries that this node skips instead of applying. Set the"
                  + " same list on every node, and keep it until every replica has a snapshot past"
                  + " those entries.",
              "No admin request can skip an entry that halts every replica at startup. See docs/troubleshooting.md.",
              LogEntryId::parse));

  // Disk and memory

  public static final ConfigKey<Integer> DISK_REFUSE_WRITES_PERCENT =
      key(
          ConfigKey.integer(
              "disk.refuse-writes-percent",
              90,
              1,
              100,
              "Usage of the data directory's disk at which the node transfers its leaderships to replicas with more space. If none can take over, writes are rejected with -MISCONF.",
              "The process exits if it cannot write its log. The margin leaves space for"
                  + " snapshots and time for operators to react."));

  public static final ConfigKey<Integer> DISK_GIVE_UP_LEADERSHIP_PERCENT =
      key(
          ConfigKey.integer(
              "disk.give-up-leadership-percent",
              95,
              1,
              100,
              "Disk usage at which the node also transfers its leaderships to replicas that are between the two thresholds. Writes are rejected if a shard has no quorum below it.",
              "Reads and deletes should continue on the replicas that will last longest. Must not be below"
                  + " `disk.refuse-writes-percent`."));

  public static final ConfigKey<Integer> DISK_SCRUB_INTERVAL_SECONDS =
      key(
          ConfigKey.integer(
              "disk.scrub-interval-seconds",
              600,
              0,
              10_000_000,
              "Pause between passes of the scrub, which verifies the node's files and replaces damaged"
                  + " ones from memory. 0 disables the passes.",
              "A running replica repairs itself, but one that restarts with damage must be rebuilt"
                  + " from the others."));

  public static final ConfigKey<Integer> DISK_SCRUB_MEBIBYTES_PER_SECOND =
      key(
          ConfigKey.integer(
              "disk.scrub-mebibytes-per-second",
              4,
              1,
              10_000,
              "The highest rate at which a pass of the scrub reads.",
              "The default is a few percent of a small cloud volume's throughput, and covers up to"
                  + " 14 GiB an hour."));

  public static final ConfigKey<Boolean> DISK_REBUILD_DAMAGED_REPLICAS =
      key(
          ConfigKey.bool(
              "disk.rebuild-damaged-replicas",
              true,
              "Whether a replica that is damaged at startup is quarantined and rebuilt from the"
                  + " others. If false, the node exits with code 65.",
              "One damaged file should not cost every shard on the node a replica."));

  public static final ConfigKey<Integer> MEMORY_REFUSE_WRITES_PERCENT =
      key(
          ConfigKey.integer(
              "memory.refuse-writes-percent",
              80,
              10,
              95,
              "Percentage of the heap (-Xmx) that data, log caches and the node itself may"
                  + " use before commands that can add data are rejected with -OOM. A shard is"
                  + " limited by the replica with the least free memory.",
              "The rest of the heap is needed for uncollected garbage, in-flight requests and"
                  + " entries, snapshots and log replay. Running out of heap stops the process, on"
                  + " all replicas at once."));

  public static final ConfigKey<Integer> SNAPSHOT_EVERY_ENTRIES =
      key(
          ConfigKey.integer(
              "snapshot.every-entries",
              400_000,
              100,
              100_000_000,
              "Log entries between a shard's snapshots; proportionally more if snapshot.log-percent of the last exceeds 512 MiB.",
              "Limits the replay time after a restart. Each snapshot scans all keys."));

  public static final ConfigKey<Integer> SNAPSHOT_LOG_MEBIBYTES =
      key(
          ConfigKey.integer(
              "snapshot.log-mebibytes",
              256,
              1,
              1_000_000,
              "MiB of log between a shard's snapshots, or snapshot.log-percent of the last one's size if larger.",
              "Limits disk usage, since full entries are large."));

  public static final ConfigKey<Integer> SNAPSHOT_LOG_PERCENT =
      key(
          ConfigKey.integer(
              "snapshot.log-percent",
              50,
              10,
              100,
              "The log between a large shard's snapshots, in percent of the last one's size.",
              "Half the value halves the log that a restart replays, and doubles the snapshots written."));

  public static final ConfigKey<Integer> PSYNC_BACKLOG_MEBIBYTES =
      key(
          ConfigKey.integer(
              "psync.backlog-mebibytes",
              1024,
              1,
              1_000_000,
              "MiB of its stream that a Redis replica may leave unacknowledged, before it must synchronize fully.",
              "Limits disk usage. It must hold the writes during a full synchronization."));

  public static final ConfigKey<Integer> PSYNC_RECONNECT_SECONDS =
      key(
          ConfigKey.integer(
              "psync.reconnect-seconds",
              300,
              1,
              86_400,
              "How long a disconnected Redis replica can continue its stream.",
              "Covers the restart of a large replica. Until then, all nodes record changes for it."));

  public static final ConfigKey<Boolean> PSYNC_MODULE_VALUES =
      key(
          ConfigKey.bool(
              "psync.module-values",
              false,
              "Whether every Redis replica can load JSON and the probabilistic types.",
              "Redis exits if its file has a value of a module that it lacks, and cannot start again."));

  public static final ConfigKey<Integer> ARCHIVE_MAX_BACKLOG_MEBIBYTES =
      key(
          ConfigKey.integer(
              "archive.max-backlog-mebibytes",
              4096,
              1,
              100_000_000,
              "The most log that the node keeps while the archive's store is unavailable. Beyond it,"
                  + " on a nearly full disk, or above 3,000 log entries per MiB of heap, the archive"
                  + " gets a gap until its next base.",
              "Covers an outage of an hour at 1 MiB of writes per second."));

  public static final ConfigKey<Integer> SNAPSHOT_KEEP_ENTRIES =
      key(
          ConfigKey.integer(
              "snapshot.keep-entries",
              2_000,
              0,
              100_000_000,
              "Number of log entries before a snapshot that are retained in the log.",
              "A follower that lags by fewer entries catches up from the log instead of"
                  + " receiving the whole snapshot."));

  public static final ConfigKey<Integer> SNAPSHOT_KEEP_MEBIBYTES =
      key(
          ConfigKey.integer(
              "snapshot.keep-mebibytes",
              64,
              0,
              1_000_000,
              "The most log that snapshot.keep-entries retains per shard. A nearly full disk"
                  + " retains none.",
              "Limits disk usage, since an entry can take 1 MiB."));

  public static final ConfigKey<Boolean> SNAPSHOT_KEEP_FOR_FOLLOWERS =
      key(
          ConfigKey.bool(
              "snapshot.keep-for-followers",
              true,
              "Whether a leader keeps the log that an absent or slow follower lacks, up to the size"
                  + " of the shard's snapshot and a share of the heap, unless the disk is low.",
              "A follower that was away briefly then receives only the writes that it missed."));

  // Consistency checks

  public static final ConfigKey<Integer> CONSISTENCY_CHECK_INTERVAL_MINUTES =
      key(
          ConfigKey.integer(
              "consistency-check.interval-minutes",
              60,
              0,
              100_000,
              "Interval at which a leader compares its shard's replicas. 0 disables the check.",
              "A check scans all keys on each replica, between batches. The default costs little, and limits how long divergence goes undetected."));

  // Logging

  public static final ConfigKey<LogLevel> LOG_LEVEL =
      key(
          ConfigKey.choice(
              "log.level",
              LogLevel.NOTICE,
              "Log level at startup, like Redis's `loglevel`. `CONFIG SET loglevel` changes it"
                  + " until the node restarts.",
              "`notice` logs one line per state change. `verbose` adds retries and connection"
                  + " errors, and `debug` also adds the events of the Raft library."));

  public static final ConfigKey<LogFormat> LOG_FORMAT =
      key(
          ConfigKey.choice(
              "log.format",
              LogFormat.TEXT,
              "Format of the log. `json` writes one object per line.",
              "Use `json` for a log collector, so that a stack trace stays in one record."));

  // Shutdown

  public static final ConfigKey<Integer> STOP_DRAIN_MILLIS =
      key(
          ConfigKey.integer(
              "stop.drain-millis",
              5_000,
              0,
              600_000,
              "How long a stopping node waits for leadership transfers to complete and"
                  + " pending replies to be sent.",
              "Orchestrators kill a process after 10 to 30 seconds. Requests still pending get -TIMEOUT or a closed connection."));

  public static final ConfigKey<Integer> STOP_SNAPSHOT_MILLIS =
      key(
          ConfigKey.integer(
              "stop.snapshot-millis",
              15_000,
              0,
              3_600_000,
              "How long after SIGTERM or SHUTDOWN a node may take snapshots of shards with a long log, which"
                  + " shorten its next start. 0 takes none.",
              "The node still exits within a grace period of 30 seconds."));
}
