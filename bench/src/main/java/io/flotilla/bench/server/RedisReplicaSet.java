package io.flotilla.bench.server;

import io.flotilla.testing.TestPorts;
import io.flotilla.testing.redis.RedisProcess;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.IntUnaryOperator;

/** A Redis master and its replicas, each of which fsyncs every write to its AOF. */
public final class RedisReplicaSet implements ReplicaSet {
  private static final Duration TIMEOUT = Duration.ofMinutes(9);

  private final List<RedisProcess> servers = new ArrayList<>();

  /** Starts this many servers in all, and waits until the replicas are in sync. */
  public RedisReplicaSet(Workspace workspace, Path program, int count) {
    this(workspace, program, count, IntUnaryOperator.identity());
  }

  /** Starts servers whose replicas connect to the port to which {@code route} maps the master's. */
  public RedisReplicaSet(Workspace workspace, Path program, int count, IntUnaryOperator route) {
    List<String> command = Subprocesses.inNewSession(program.toString());
    int port = TestPorts.ranges(count, 0);
    try {
      for (int i = 0; i < count; i++) {
        List<String> options = new ArrayList<>();
        Collections.addAll(options, "--appendonly", "yes", "--appendfsync", "always");
        Collections.addAll(options, "--repl-diskless-sync-delay", "0");
        if (i > 0) {
          Collections.addAll(
              options, "--replicaof", "127.0.0.1", Integer.toString(route.applyAsInt(port)));
        }
        servers.add(new RedisProcess(command, workspace.directory("r" + i), port + i, options));
      }
      awaitReplicas();
    } catch (RuntimeException e) {
      close();
      throw new BenchException("cannot start " + program + ": " + e.getMessage(), e);
    }
  }

  private void awaitReplicas() {
    Workspace.await(
        "the replicas are in sync",
        TIMEOUT,
        () -> call("INFO", "replication").split("state=online", -1).length == servers.size());
  }

  @Override
  public List<Integer> ports() {
    return List.of(servers.getFirst().port());
  }

  @Override
  public ProcessHandle leader() {
    return servers.getFirst().handle();
  }

  @Override
  public Map<String, Double> newEvents() {
    return Map.of();
  }

  /** Also kills a child that rewrites the AOF, which would run into the next measurement. */
  private static void kill(RedisProcess server) {
    List<ProcessHandle> children = server.handle().children().toList();
    server.close();
    children.forEach(ProcessHandle::destroyForcibly);
  }

  @Override
  public void close() {
    servers.reversed().forEach(RedisReplicaSet::kill);
  }
}
