package io.flotilla.node.config;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Every setting that a node's file may hold, in the order of the reference page. */
public final class Keys {
  private Keys() {}

  private static final List<Key<?>> ALL = new ArrayList<>();

  private static <T> Key<T> key(Key<T> key) {
    ALL.add(key);
    return key;
  }

  /** All keys, in order. */
  public static List<Key<?>> all() {
    return List.copyOf(ALL);
  }

  // The node

  public static final Key<String> NODE_NAME =
      key(
          Key.text(
              "node.name",
              null,
              "What people call the node; unique in the cluster.",
              "Tables and log lines are read by people; the id is for machines."));

  public static final Key<Path> NODE_DIRECTORY =
      key(
          Key.path(
              "node.directory",
              null,
              "Where the node keeps its identity, logs and snapshots. One process at a time.",
              "There is no default: data in a temporary folder would be lost at the next boot."));

  public static final Key<String> NODE_ZONE =
      key(
          Key.text(
              "node.zone",
              "",
              "What fails together with the node: a rack, a room, an availability zone.",
              "The replicas of a shard go to different zones where there are enough, so that it outlives the loss of one."));

  // The cluster

  public static final Key<List<Member>> CLUSTER_MEMBERS =
      key(
          Key.list(
              "cluster.members",
              "name=host:port",
              "The initial members, by name and admin endpoint, this node included. Read when the cluster is formed, and where a"
                  + " node finds no other at its old address; empty on a node that joins later.",
              "Formation needs every member to say that it belongs to no cluster, so all must be known."
                  + " Afterwards the metadata group is the only authority.",
              Member::parse));

  public static final Key<Integer> CLUSTER_SHARDS =
      key(
          Key.integer(
              "cluster.shards",
              0,
              0,
              1000,
              "How many shards the slots are spread over when the cluster is formed; 0: one per member.",
              "With one shard per node each node leads one, and none idles."));

  public static final Key<Integer> CLUSTER_REPLICAS =
      key(
          Key.integer(
              "cluster.replicas",
              0,
              0,
              7,
              "How many replicas each shard has when the cluster is formed; 0: three, or all members where there are fewer.",
              "Three survive one failure, five survive two; each one more costs an fsync and a copy of every write."));

  // Addresses

  public static final Key<HostPort> LISTEN_CLIENT =
      key(
          Key.endpoint(
              "listen.client",
              "127.0.0.1:6379",
              "Where Redis clients connect.",
              "Redis's own port; loopback, because no password is set by default."));

  public static final Key<HostPort> LISTEN_RAFT =
      key(
          Key.endpoint(
              "listen.raft",
              "127.0.0.1:16379",
              "Where Raft's messages of other nodes arrive.",
              "Redis Cluster's bus is at the client port + 10000; operators' firewalls know the habit."));

  public static final Key<HostPort> LISTEN_PEER =
      key(
          Key.endpoint(
              "listen.peer",
              "127.0.0.1:26379",
              "Where other nodes' frames arrive: confirmation rounds, fan-out, hints.",
              "A port of its own, so that a long log transfer cannot delay a read."));

  public static final Key<HostPort> LISTEN_ADMIN =
      key(
          Key.endpoint(
              "listen.admin",
              "127.0.0.1:36379",
              "The admin gRPC service, for operators and for formation and forwarding between nodes.",
              "Loopback by default: whoever reaches it can stop the node. Elsewhere it needs admin.token-file."));

  public static final Key<HostPort> LISTEN_HTTP =
      key(
          Key.endpoint(
              "listen.http",
              "127.0.0.1:46379",
              "Metrics and health over HTTP.",
              "Loopback by default: it shows names and counts, though no data."));

  public static final Key<List<HostPort>> ADVERTISE_CLIENT =
      key(advertised("client", "Redis clients"));
  public static final Key<List<HostPort>> ADVERTISE_RAFT = key(advertised("raft", "other nodes"));
  public static final Key<List<HostPort>> ADVERTISE_PEER = key(advertised("peer", "other nodes"));
  public static final Key<List<HostPort>> ADVERTISE_ADMIN =
      key(advertised("admin", "other nodes and operators"));
  public static final Key<List<HostPort>> ADVERTISE_HTTP = key(advertised("http", "operators"));

  private static Key<List<HostPort>> advertised(String what, String whom) {
    return Key.maybeEndpoint(
        "advertise." + what,
        "What " + whom + " are told to connect to; nothing: the same as listen." + what + ".",
        "Behind a container's or a cloud's address translation the two differ.");
  }

  // Who may

  public static final Key<String> CLIENT_PASSWORD_FILE =
      key(
          Key.text(
              "client.password-file",
              "",
              "A file whose first line is the password of the default user; nothing: no password.",
              "A file and not a value: configurations are printed, compared and kept in repositories."));

  public static final Key<DebugAccess> CLIENT_DEBUG_COMMAND =
      key(
          Key.choice(
              "client.debug-command",
              DebugAccess.NO,
              "Who may send DEBUG, as Redis's `enable-debug-command` says; `local` means clients of the node's own machine.",
              "It is for tests: it writes to the log, and can keep expired keys in memory."));

  public static final Key<Boolean> CLIENT_PROTECTED_MODE =
      key(
          Key.bool(
              "client.protected-mode",
              true,
              "Whether a node without a password refuses clients of other machines, as Redis's protected mode does. Clusters that"
                  + " were formed by a version without it only warn, until `flotilla config set protected-mode yes`.",
              "A port that is open by mistake lets anybody read, write and stop the node."));

  public static final Key<String> ADMIN_TOKEN_FILE =
      key(
          Key.text(
              "admin.token-file",
              "",
              "A file whose first line is the token that admin calls must carry; the same on all nodes. Nothing: no token.",
              "It is the cluster's secret too: nodes call one another with it, and prove at the raft and peer ports that they know it."));

  public static final Key<String> ADMIN_SECOND_TOKEN_FILE =
      key(
          Key.text(
              "admin.second-token-file",
              "",
              "A file with a further token that this node takes, but does not use itself.",
              "With it a running cluster changes its token, node by node."));

  public static final Key<PeerAuthentication> PEERS_AUTHENTICATION =
      key(
          Key.choice(
              "peers.authentication",
              PeerAuthentication.AUTO,
              "Whether other nodes must prove at the raft and peer ports that they know the token. auto: they must where there is one,"
                  + " from feature level 2 on.",
              "Programs of level 1 prove nothing, and serve beside newer ones until the upgrade is finalized."));

  // TLS

  public static final Key<String> TLS_CERTIFICATE_FILE =
      key(
          Key.text(
              "tls.certificate-file",
              "",
              "This node's certificate in PEM, with its chain behind it.",
              "The files of TLS are read again when they change, so that renewal needs no restart."));

  public static final Key<String> TLS_KEY_FILE =
      key(
          Key.text(
              "tls.key-file",
              "",
              "The key of that certificate in PEM, without a passphrase.",
              "A node must start without a person."));

  public static final Key<String> TLS_CA_FILE =
      key(
          Key.text(
              "tls.ca-file",
              "",
              "The authorities that sign the certificates of nodes, in PEM.",
              "Whoever has a certificate of theirs counts as a node: use one that signs nothing else."));

  public static final Key<TlsMode> TLS_CLIENTS =
      key(
          Key.choice(
              "tls.clients",
              TlsMode.OFF,
              "TLS on the port of Redis clients; accepted and used both take plain clients too.",
              "One port for both kinds: redirections are right for all, and clients change over one by one."));

  public static final Key<ClientCertificates> TLS_AUTH_CLIENTS =
      key(
          Key.choice(
              "tls.auth-clients",
              ClientCertificates.NO,
              "Whether Redis clients that speak TLS must show a certificate.",
              "Most say who they are by a password."));

  public static final Key<String> TLS_CLIENT_CA_FILE =
      key(
          Key.text(
              "tls.client-ca-file",
              "",
              "The authorities that sign the certificates of Redis clients, in PEM.",
              "Apart from those of nodes, so that no client can pass for a node."));

  public static final Key<TlsMode> TLS_NODES =
      key(
          Key.choice(
              "tls.nodes",
              TlsMode.OFF,
              "TLS on the raft and peer ports, where both ends show certificates, and on the admin port.",
              "A running cluster goes through the four values, node by node, without an outage."));

  public static final Key<Boolean> TLS_HTTP =
      key(
          Key.bool(
              "tls.http",
              false,
              "Whether metrics and health are served by HTTPS instead of HTTP.",
              "They hold no data, and probes are simpler without."));

  // Clients

  public static final Key<Integer> CLIENT_MAX_CONNECTIONS =
      key(
          Key.integer(
              "client.max-connections",
              10_000,
              1,
              1_000_000,
              "How many clients may be connected at once; more are told so and closed.",
              "Redis's maxclients. Each costs a socket and its buffers."));

  public static final Key<Integer> CLIENT_EVENT_LOOPS =
      key(
          Key.integer(
              "client.event-loops",
              0,
              0,
              64,
              "How many threads read and write client sockets; 0: one for every two processors, at least one.",
              "Measured on two cores: a second one was slower, as reads gather into smaller batches."));

  public static final Key<Integer> CLIENT_PARK_MILLIS =
      key(
          Key.integer(
              "client.park-millis",
              1_500,
              0,
              600_000,
              "How long a command that was certainly not done waits at a node for its shard to have a leader that serves, before its"
                  + " client hears -CLUSTERDOWN; it hears -MOVED as soon as another leader is known.",
              "Longer than most elections (0.5 to 1.3 s), shorter than the shortest usual time-out of clients (Jedis: 2 s)."));

  public static final Key<Integer> CLIENT_WAITING_MEBIBYTES =
      key(
          Key.integer(
              "client.waiting-mebibytes",
              64,
              1,
              4_096,
              "What the clients of this node that wait for keys of one shard (BLPOP, XREAD BLOCK …) may take on each replica; beyond it"
                  + " a command that would wait is refused.",
              "Some 100 000 clients with short commands; every replica has them in its heap, and each snapshot has them too."));

  public static final Key<Integer> CLIENT_SUBSCRIPTION_MEBIBYTES =
      key(
          Key.integer(
              "client.subscription-mebibytes",
              128,
              1,
              4_096,
              "What the subscriptions of this node's clients to channels and patterns may take; beyond it SUBSCRIBE and its kin are"
                  + " refused.",
              "Some 400 000 subscriptions with short names."));

  public static final Key<Integer> CLIENT_TRACKING_MEBIBYTES =
      key(
          Key.integer(
              "client.tracking-mebibytes",
              64,
              1,
              4_096,
              "What the keys and prefixes may take that this node tracks for its clients' caches; beyond it the oldest keys are invalidated,"
                  + " and prefixes refused.",
              "Some 200 000 short keys."));

  // Writes

  public static final Key<Integer> WRITE_DEADLINE_MILLIS =
      key(
          Key.integer(
              "write.deadline-millis",
              5_000,
              100,
              600_000,
              "How long a write may be without an outcome before its client hears -TIMEOUT outcome unknown.",
              "Several elections fit in; clients' own time-outs are mostly 2 to 60 seconds."));

  public static final Key<Integer> WRITE_MAX_COMMAND_MEBIBYTES =
      key(
          Key.integer(
              "write.max-command-mebibytes",
              512,
              1,
              512,
              "The longest value that a write may carry, in MiB, and about the largest command or transaction in all; a larger one is refused"
                  + " and not run, as is one above an eighth of the heap. A cluster that was formed at feature level 1 sizes its log entries by it"
                  + " (8 unless it is given, at most 60): do not lower or remove it there while logs hold larger ones.",
              "Redis's proto-max-bulk-len. From feature level 2 on a command above 1 MiB goes through the log in pieces."));

  public static final Key<Integer> READ_DEADLINE_MILLIS =
      key(
          Key.integer(
              "read.deadline-millis",
              2_000,
              50,
              600_000,
              "How long a read may wait for its confirmation before its client hears -CLUSTERDOWN.",
              "A read has no effect, so it may give up earlier than a write."));

  public static final Key<Integer> WRITE_LINGER_MICROS =
      key(
          Key.integer(
              "write.linger-micros",
              500,
              0,
              100_000,
              "How long a batch waits for more commands while several connections are busy; a lone connection never waits.",
              "An entry costs some 3 ms of CPU over three nodes however full it is: fewer, fuller entries win."));

  public static final Key<Integer> WRITE_MAX_IN_FLIGHT_ENTRIES =
      key(
          Key.integer(
              "write.max-in-flight-entries",
              1,
              1,
              8,
              "How many entries of one shard may be on their way at once.",
              "One is best on loopback and in one data centre; two to four where the round trip exceeds the time to fill an entry."
                  + " Beyond eight nothing was ever gained, and a lost leader leaves more unknown outcomes."));

  // Raft

  public static final Key<RaftTransport> RAFT_TRANSPORT =
      key(
          Key.choice(
              "raft.transport",
              RaftTransport.LINKS,
              "What carries Raft's messages; the same on all nodes.",
              "links are Flotilla's own and change threads less often; grpc is Ratis' default."));

  public static final Key<Integer> RAFT_ELECTION_MIN_MILLIS =
      key(
          Key.integer(
              "raft.election-min-millis",
              500,
              100,
              60_000,
              "The shortest time without a leader's sign after which a replica stands for election.",
              "Below it a busy machine's pauses elect new leaders for nothing (seen at 150 to 300 ms while compiling)."));

  public static final Key<Integer> RAFT_ELECTION_MAX_MILLIS =
      key(
          Key.integer(
              "raft.election-max-millis",
              1_000,
              150,
              120_000,
              "The longest such time; each replica draws one between the two.",
              "Too narrow a span lets two replicas stand at once and split the vote."));

  public static final Key<Integer> RAFT_SPARE_LAG_MILLIS =
      key(
          Key.integer(
              "raft.spare-lag-millis",
              25,
              0,
              100,
              "How long a busy leader gathers small entries for the followers that its majority does without; 0: all get each entry at once."
                  + " Nothing is gathered while replicas are read or somebody WAITs.",
              "One append for many entries saves a quarter of what they cost. Where the quickest follower stalls, a write waits up to two"
                  + " fifths of this before the others are sent it."));

  public static final Key<List<LoggedEntry>> RAFT_PASS_ENTRIES =
      key(
          Key.list(
              "raft.pass-entries",
              "group/term/index",
              "Log entries that this node passes without applying them: entries at which the machine throws, by the names that the log"
                  + " gave them. The same on every node; kept until every replica has a snapshot behind them.",
              "Such an entry halts every replica at every start, and no message can reach a replica before it applies it: docs/operations.",
              LoggedEntry::parse));

  // Disk and memory

  public static final Key<Integer> DISK_REFUSE_WRITES_PERCENT =
      key(
          Key.integer(
              "disk.refuse-writes-percent",
              90,
              1,
              100,
              "How full the data directory's disk may be before writes are refused with -MISCONF.",
              "A log that cannot be written ends the process; this leaves room for snapshots and for people to act."));

  public static final Key<Integer> DISK_GIVE_UP_LEADERSHIP_PERCENT =
      key(
          Key.integer(
              "disk.give-up-leadership-percent",
              95,
              1,
              100,
              "How full the disk may be before the node gives its leaderships away.",
              "Another replica may have room; must be above disk.refuse-writes-percent."));

  public static final Key<Integer> MEMORY_REFUSE_WRITES_PERCENT =
      key(
          Key.integer(
              "memory.refuse-writes-percent",
              80,
              10,
              95,
              "How much of the heap (-Xmx) the data, the logs' caches and the node itself may take before"
                  + " commands that may add data are refused with -OOM."
                  + " A shard is limited by its replica with the least free memory.",
              "What is left must bear what collections find late, requests and entries under way, snapshots and replays;"
                  + " a heap that is full ends the process, on every replica at once."));

  public static final Key<Integer> SNAPSHOT_EVERY_ENTRIES =
      key(
          Key.integer(
              "snapshot.every-entries",
              400_000,
              100,
              100_000_000,
              "How many log entries after the last snapshot a shard takes the next.",
              "Bounds replay after a restart; a snapshot costs a walk over all keys."));

  public static final Key<Integer> SNAPSHOT_LOG_MEBIBYTES =
      key(
          Key.integer(
              "snapshot.log-mebibytes",
              256,
              1,
              1_000_000,
              "How many MiB of log after the last snapshot a shard takes the next, whatever the number of entries.",
              "Bounds the disk: full entries are large."));

  public static final Key<Integer> SNAPSHOT_KEEP_ENTRIES =
      key(
          Key.integer(
              "snapshot.keep-entries",
              2_000,
              0,
              100_000_000,
              "How many log entries before a snapshot stay in the log.",
              "A follower that lags by fewer is sent entries, not the whole snapshot."));

  // Finding replicas that differ

  public static final Key<Integer> CHECK_EVERY_MINUTES =
      key(
          Key.integer(
              "check.every-minutes",
              60,
              0,
              100_000,
              "How often a node has the replicas of each shard that it leads compared, in minutes; 0: never. What follows where they"
                  + " differ: docs/operations.",
              "A check is a walk over all keys on each replica, between the batches: rarely enough not to be felt, often enough that a"
                  + " replica that differs does not become leader unseen for long."));

  // Stopping

  public static final Key<Integer> STOP_DRAIN_MILLIS =
      key(
          Key.integer(
              "stop.drain-millis",
              5_000,
              0,
              600_000,
              "How long a stopping node waits for its leaderships to be taken over and its clients' replies to leave.",
              "Orchestrators kill after 10 to 30 seconds; what is open then is -TIMEOUT or a closed connection, never lost."));
}
