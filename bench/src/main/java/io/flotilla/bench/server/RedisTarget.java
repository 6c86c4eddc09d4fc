package io.flotilla.bench.server;

import io.flotilla.testing.TestPorts;
import io.flotilla.testing.redis.RedisProcess;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/** A standalone redis-server, or a Redis Cluster of three masters and their replicas. */
public final class RedisTarget implements Target {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private static final int MASTERS = 3;

  private final String name;
  private final String description;
  private final int leaders;
  private final int port;
  private final List<RedisProcess> servers = new ArrayList<>();

  private RedisTarget(String name, String description, int leaders, int port) {
    this.name = name;
    this.description = description;
    this.leaders = leaders;
    this.port = port;
  }

  /** Starts a server that fsyncs each write before replying. */
  public static RedisTarget aofAlways(Workspace workspace) {
    return aofAlways(workspace, "redis-aof");
  }

  /** Starts a server that fsyncs each write, with a name to distinguish it from others. */
  public static RedisTarget aofAlways(Workspace workspace, String name) {
    return standalone(workspace, name, "--save  --appendonly yes --appendfsync always");
  }

  /** Starts a server without persistence, the baseline for reads. */
  public static RedisTarget noPersistence(Workspace workspace) {
    return loaded(workspace, "redis-memory");
  }

  /** Starts a server that loads dump.rdb from the workspace directory with this name. */
  public static RedisTarget loaded(Workspace workspace, String name) {
    return standalone(workspace, name, "--save  --appendonly no");
  }

  /** Starts a standalone server with these options. */
  public static RedisTarget standalone(Workspace workspace, String name, String options) {
    RedisTarget target = new RedisTarget(name, "redis-server " + options, 1, TestPorts.one());
    target.launch(workspace.directory(name), target.port, options);
    return target;
  }

  /**
   * Starts three masters and three replicas, each with its own fsynced AOF. Replication is
   * asynchronous.
   */
  public static RedisTarget cluster(Workspace workspace) {
    return cluster(workspace, 1);
  }

  /** Starts three masters with the given number of replicas each. */
  public static RedisTarget cluster(Workspace workspace, int replicas) {
    int nodes = MASTERS * (1 + replicas);
    String options = "--save  --appendonly yes --appendfsync always --cluster-enabled yes";
    int port = TestPorts.ranges(nodes, 0, RedisProcess.BUS_OFFSET);
    RedisTarget target =
        new RedisTarget(
            "redis-cluster",
            nodes
                + " x redis-server "
                + options
                + ", 3 masters + "
                + (nodes - MASTERS)
                + " replicas",
            MASTERS,
            port);
    List<String> addresses = new ArrayList<>();
    for (int i = 0; i < nodes; i++) {
      target.launch(workspace.directory("redis-cluster-" + i), port + i, options);
      addresses.add("127.0.0.1:" + (port + i));
    }
    List<String> create =
        new ArrayList<>(List.of(RedisPrograms.tool("redis-cli"), "--cluster", "create"));
    create.addAll(addresses);
    create.addAll(List.of("--cluster-replicas", Integer.toString(replicas), "--cluster-yes"));
    Subprocesses.run(TIMEOUT, Path.of("."), create);
    Workspace.await(
        "Redis Cluster is up and its replicas are in sync",
        TIMEOUT,
        () ->
            IntStream.range(0, nodes)
                .allMatch(i ->
                    query(port + i, "CLUSTER", "INFO").contains("cluster_state:ok")
                        && !query(port + i, "INFO", "replication")
                            .contains("master_link_status:down")));
    return target;
  }

  private void launch(Path directory, int serverPort, String options) {
    List<String> command = new ArrayList<>();
    // Linux may divide the CPU among sessions, and `flotilla up` starts one for each node.
    if (leaders > 1 && Subprocesses.isInstalled("setsid")) {
      command.add("setsid");
    }
    command.add(RedisPrograms.server().toString());
    // A double space yields the empty argument that "--save" requires.
    try {
      servers.add(
          new RedisProcess(command, directory, serverPort, List.of(options.split(" ", -1))));
    } catch (UncheckedIOException | IllegalStateException e) {
      throw new BenchException("cannot start redis-server: " + e.getMessage(), e);
    }
  }

  private static String query(int port, String... args) {
    try (RespSocket connection = new RespSocket(port, Duration.ofSeconds(5))) {
      return connection.call(args);
    } catch (IOException e) {
      return "";
    }
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public String description() {
    return description;
  }

  @Override
  public int port() {
    return port;
  }

  @Override
  public int leaders() {
    return leaders;
  }

  @Override
  public List<ProcessHandle> processes() {
    return servers.stream().map(RedisProcess::handle).toList();
  }

  @Override
  public void close() {
    servers.forEach(RedisProcess::close);
  }
}
