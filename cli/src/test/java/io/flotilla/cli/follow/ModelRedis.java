package io.flotilla.cli.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.flotilla.proto.migration.MigrationState;
import io.flotilla.proto.migration.ReplicaAnnouncement;
import io.flotilla.proto.migration.ReplicationIds;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * A Redis 7 server with one database, reduced to its roles, replication IDs, settings and restarts.
 * It refuses PSYNC, so a cut-over compares all keys.
 */
final class ModelRedis implements AutoCloseable {
  static final String REPLICA_OF = "replicaof";

  private static final String OK = "+OK\r\n";
  private static final Map<String, String> DEFAULTS =
      Map.ofEntries(
          Map.entry("min-replicas-to-write", "0"),
          Map.entry("min-replicas-max-lag", "10"),
          Map.entry("replica-read-only", "yes"),
          Map.entry("replica-ignore-maxmemory", "yes"),
          Map.entry("replica-announce-ip", ""),
          Map.entry("databases", "16"),
          Map.entry("appendonly", "yes"),
          Map.entry("maxmemory-policy", "noeviction"),
          Map.entry("notify-keyspace-events", ""));

  private final ServerSocket listener = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
  private final SplittableRandom ids = new SplittableRandom(1);
  private final ModelDeployment world;
  private final boolean canRewrite;
  private final boolean appendOnly;

  ModelRedis(ModelDeployment world, boolean canRewrite, boolean appendOnly) throws IOException {
    this.world = world;
    this.canRewrite = canRewrite;
    this.appendOnly = appendOnly;
    Thread.startVirtualThread(this::accept);
  }

  int port() {
    return listener.getLocalPort();
  }

  boolean isMaster() {
    return !world.state.settings.containsKey(REPLICA_OF);
  }

  boolean isWritable() {
    return isMaster() && setting("min-replicas-to-write").equals("0");
  }

  private String setting(String name) {
    return world.state.settings.getOrDefault(name, DEFAULTS.getOrDefault(name, ""));
  }

  /** Only an RDB file keeps the replication ID. */
  void restart() {
    ModelState s = world.state;
    boolean wasReplica = !isMaster();
    s.settings = new TreeMap<>(s.file);
    s.runId = newId();
    s.stream = "";
    s.replid2 = "";
    s.secondOffset = -1;
    boolean savesId = s.hasHistory && !appendOnly && (wasReplica || s.hasBacklog);
    s.hasBacklog = savesId && isMaster();
    if (!savesId) {
      s.replid = newId();
      s.offset = 0;
      s.hasHistory = false;
    } else if (isMaster()) {
      shiftId();
    }
  }

  private void shiftId() {
    ModelState s = world.state;
    s.replid2 = s.replid;
    s.secondOffset = s.offset + 1;
    s.replid = newId();
    s.hasHistory = true;
  }

  private String newId() {
    return "%040x".formatted(ids.nextLong());
  }

  /** Asks for a stream if it is a replica without one, and applies all writes. */
  void replicate() {
    ModelState s = world.state;
    if (isMaster() || !s.isReachable) {
      return;
    }
    if (s.stream.isEmpty()
        && world.mayReplace(
            MigrationState.of(s.migration),
            s.hasHistory ? s.replid : "?",
            ReplicaAnnouncement.parse(setting(ReplicaAnnouncement.SETTING)))) {
      s.stream = ReplicationIds.create(s.clusterId, ids);
      s.replid = s.stream;
      s.replid2 = "";
      s.secondOffset = -1;
      s.hasHistory = true;
      s.hasBacklog = true;
    }
    if (!s.stream.isEmpty()) {
      s.redisKeys = new TreeSet<>(s.clusterKeys);
      s.offset = s.clusterKeys.size();
    }
  }

  private String execute(List<String> argv) {
    ModelState s = world.state;
    String name = argv.getFirst().toUpperCase(Locale.ROOT);
    boolean exists = s.redisKeys.contains(argv.getLast());
    return switch (name) {
      case "INFO" -> bulk(info());
      case "CLIENT" -> client(argv.get(1));
      case "CONFIG" -> config(argv);
      case "REPLICAOF" -> world.change(() -> replicaOf(argv.get(1).equals("NO")));
      case "SETRANGE" ->
          isWritable() ? ":0\r\n" : isMaster() ? "-NOREPLICAS x\r\n" : "-READONLY x\r\n";
      case "SCAN" -> "*2\r\n" + bulk("0") + array(List.copyOf(s.redisKeys));
      case "TYPE" -> exists ? "+string\r\n" : "+none\r\n";
      case "MEMORY" -> exists ? ":50\r\n" : "$-1\r\n";
      case "DUMP" -> exists ? bulk("value") : "$-1\r\n";
      case "PEXPIRETIME" -> exists ? ":-1\r\n" : ":-2\r\n";
      case "FUNCTION" -> bulk("no libraries");
      case "TIME" -> array(List.of("0", "0"));
      case "MODULE" -> array(List.of());
      case "SELECT" -> OK;
      default -> "-ERR unknown command '" + name + "'\r\n";
    };
  }

  private String client(String subcommand) {
    if (subcommand.endsWith("PAUSE")) {
      world.state.isPaused = subcommand.equals("PAUSE");
    }
    return subcommand.equals("LIST") ? bulk("") : OK;
  }

  private String config(List<String> argv) {
    return switch (argv.get(1)) {
      case "GET" -> array(List.of(argv.get(2), setting(argv.get(2))));
      case "SET" ->
          world.change(() -> {
            world.state.settings.put(argv.get(2), argv.get(3));
            return OK;
          });
      default ->
          world.change(() -> {
            if (canRewrite) {
              world.state.file = new TreeMap<>(world.state.settings);
            }
            return canRewrite ? OK : "-ERR Rewriting config file: Permission denied\r\n";
          });
    };
  }

  private String replicaOf(boolean noOne) {
    ModelState s = world.state;
    if (noOne && !isMaster()) {
      s.settings.remove(REPLICA_OF);
      s.stream = "";
      shiftId();
    } else if (!noOne && isMaster()) {
      s.settings.put(REPLICA_OF, "yes");
      s.hasHistory = true;
    }
    return OK;
  }

  private String info() {
    ModelState s = world.state;
    return """
    redis_version:7.2.0
    run_id:%s
    role:%s
    master_host:127.0.0.1
    master_port:%s
    master_link_status:%s
    master_replid:%s
    master_replid2:%s
    master_repl_offset:%s
    slave_repl_offset:%<s
    second_repl_offset:%s
    repl_backlog_active:%s
    min_slaves_good_slaves:0
    %s
    """
        .formatted(
            s.runId,
            isMaster() ? "master" : "slave",
            ModelNode.PLAIN_PORT,
            s.stream.isEmpty() ? "down" : "up",
            s.replid,
            s.replid2,
            s.offset,
            s.secondOffset,
            s.hasBacklog ? 1 : 0,
            s.redisKeys.isEmpty() ? "" : "db0:keys=" + s.redisKeys.size());
  }

  private static String bulk(String text) {
    return "$" + text.length() + "\r\n" + text + "\r\n";
  }

  private static String array(List<String> texts) {
    return texts.stream()
        .map(ModelRedis::bulk)
        .collect(Collectors.joining("", "*" + texts.size() + "\r\n", ""));
  }

  private void accept() {
    try {
      while (true) {
        Socket client = listener.accept();
        Thread.startVirtualThread(() -> serve(client));
      }
    } catch (IOException ignored) {
      // The listener has been closed.
    }
  }

  private void serve(Socket client) {
    try (client) {
      client.setTcpNoDelay(true);
      BufferedReader in =
          new BufferedReader(new InputStreamReader(client.getInputStream(), ISO_8859_1), 256);
      for (String header = in.readLine(); header != null; header = in.readLine()) {
        List<String> argv = new ArrayList<>();
        for (int i = Integer.parseInt(header.substring(1)); i > 0; i--) {
          var unusedLength = in.readLine();
          argv.add(in.readLine());
        }
        client.getOutputStream().write(world.serve(() -> execute(argv)).getBytes(ISO_8859_1));
      }
    } catch (IOException ignored) {
      // The command has closed its connection.
    }
  }

  @Override
  public void close() throws IOException {
    listener.close();
  }
}
