package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.fuzz.ClusterCase.Client;
import io.flotilla.statemachine.fuzz.ClusterCase.Pipeline;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.RealRedis;
import io.flotilla.statemachine.transcripts.RespConnection;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** One side of a comparison: a cluster's plain ports or one Redis, with a test case's clients. */
final class FuzzTarget implements AutoCloseable {
  private static final Pattern BLOCKED = Pattern.compile(" flags=[A-Za-z]*b");
  private static final Pattern TERM = Pattern.compile(",term=[0-9]+");
  private static final Duration POLL_INTERVAL = Duration.ofMillis(1);

  private final List<Integer> ports;

  /** One connection per node that takes no part in the test cases. */
  private final List<RespConnection> controls;

  private final List<FuzzConnection> connections = new ArrayList<>();
  private List<Client> clients = List.of();

  FuzzTarget(List<Integer> ports) {
    this.ports = ports;
    controls = ports.stream().map(RespConnection::new).toList();
    require(controls.getFirst(), FuzzScripts.LOAD_LIBRARY);
  }

  static FuzzTarget of(RealRedis redis) {
    FuzzTarget target = new FuzzTarget(List.of(redis.port()));
    // Redis checks the timeouts of blocked clients this often per second.
    require(target.controls.getFirst(), FuzzCommand.of("CONFIG", "SET", "hz", "500"));
    return target;
  }

  /** Removes everything that the previous test case left, and connects these clients. */
  void reset(List<Client> next) {
    connections.forEach(FuzzConnection::close);
    for (int i = 0; i < connections.size(); i++) {
      int client = i;
      await("a closed client is removed", () -> !describe(client).contains("id="));
    }
    connections.clear();
    for (RespConnection control : controls) {
      require(control, FuzzCommand.of("CONFIG", "SET", "slowlog-max-len", "128"));
    }
    require(controls.getFirst(), FuzzCommand.of("CONFIG", "SET", "notify-keyspace-events", ""));
    require(controls.getFirst(), FuzzCommand.of("SCRIPT", "FLUSH"));
    require(controls.getFirst(), FuzzCommand.of("FLUSHALL"));
    controls.forEach(FuzzTarget::awaitEarlierCommands);
    clients = next;
    for (int i = 0; i < clients.size(); i++) {
      connections.add(new FuzzConnection(ports.get(nodeOf(i)), clients.get(i).protocol()));
    }
  }

  FuzzConnection connection(int client) {
    return connections.get(client);
  }

  List<Long> ids() {
    return connections.stream().map(FuzzConnection::id).toList();
  }

  void send(Pipeline pipeline) {
    connection(pipeline.client()).send(pipeline.commands().stream().map(this::withIds).toList());
  }

  private FuzzCommand withIds(FuzzCommand line) {
    FuzzCommand result = line;
    for (int i = 0; i < connections.size() && line.name().equals("CLIENT"); i++) {
      result = result.replaced(ClusterCase.idPlaceholder(i), "" + connection(i).id());
    }
    return result;
  }

  /** Waits until the command that a client has sent has its reply or waits at the leader. */
  void awaitBlockedOrServed(int client) {
    await(
        "a client is blocked or served", () -> isBlocked(client) || connection(client).hasReply());
    awaitEarlierCommands(controls.get(nodeOf(client)));
  }

  boolean isBlocked(int client) {
    return BLOCKED.matcher(describe(client)).find();
  }

  /** Sends CLIENT UNBLOCK through another node than the client's. */
  Reply unblock(int client) {
    return controls
        .get((nodeOf(client) + 1) % controls.size())
        .call("CLIENT", "UNBLOCK", "" + connection(client).id());
  }

  /** The Raft terms of all replicas, which change with every election. */
  List<String> terms() {
    return controls.stream()
        .flatMap(
            control -> TERM.matcher(FuzzConnection.text(control.call("INFO", "raft"))).results())
        .map(MatchResult::group)
        .toList();
  }

  private String describe(int client) {
    return FuzzConnection.text(
        controls.get(nodeOf(client)).call("CLIENT", "LIST", "ID", "" + connection(client).id()));
  }

  private int nodeOf(int client) {
    return clients.get(client).node() % ports.size();
  }

  /** A write without effect follows what the node has already forwarded through the log. */
  private static void awaitEarlierCommands(RespConnection control) {
    require(control, FuzzCommand.of("DEL", ArgumentGenerator.TAG + "absent"));
  }

  private static void require(RespConnection control, FuzzCommand line) {
    if (control.call(line.argv()) instanceof Reply.Error error) {
      throw new IllegalStateException(line + " failed: " + error.text());
    }
  }

  private static void await(String event, BooleanSupplier happened) {
    long startNanos = System.nanoTime();
    while (!happened.getAsBoolean()) {
      if (System.nanoTime() - startNanos > TestTimeouts.WAIT.toNanos()) {
        throw new UncheckedIOException(new IOException("timed out waiting until " + event));
      }
      LockSupport.parkNanos(POLL_INTERVAL.toNanos());
    }
  }

  @Override
  public void close() {
    connections.forEach(FuzzConnection::close);
    controls.forEach(RespConnection::close);
  }
}
