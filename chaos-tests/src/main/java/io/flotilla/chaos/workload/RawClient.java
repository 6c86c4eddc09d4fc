package io.flotilla.chaos.workload;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.ledger.ErrorCategory;
import io.flotilla.chaos.ledger.SlotClient;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.chaos.witness.RecordedRequest;
import io.flotilla.chaos.witness.Transcript;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * A client that sends each command once, without retrying or following redirects. A MOVED reply
 * only routes the next command. Not thread-safe, except for {@link #closeConnections}.
 *
 * <p>Completions follow the architecture's table: an error reply that guarantees that the command
 * was not executed is a {@link Completion.Fail}; any failure to get a reply after the first byte
 * was written is an {@link Completion.Info}, whatever the cause.
 *
 * <p>A plain client sends each slot's commands to a random node until one of them fails. A redirect
 * throws an {@link AssertionError}, because a plain port must never send one.
 */
public final class RawClient implements Closeable {
  /** Precedes the error if EXEC itself is rejected. */
  private static final String EXEC_REJECTED = "EXECABORT Transaction discarded because of: ";

  private final List<InetSocketAddress> nodes;
  private final OptionalInt plainDatabase;
  private final Duration timeout;
  private final Random random;
  private final Transcript transcript;
  private final Map<InetSocketAddress, RespConnection> connections = new ConcurrentHashMap<>();
  private final Map<Integer, InetSocketAddress> owners = new ConcurrentHashMap<>();

  /**
   * @param nodes all nodes of the cluster
   * @param timeout the timeout for connecting and for each reply
   * @param transcript records every request
   */
  public RawClient(
      List<InetSocketAddress> nodes, Duration timeout, Random random, Transcript transcript) {
    this(nodes, OptionalInt.empty(), timeout, random, transcript);
  }

  /**
   * Creates a client of either kind.
   *
   * @param plainDatabase the database to select if the nodes' addresses are those of plain ports
   */
  public RawClient(
      List<InetSocketAddress> nodes,
      OptionalInt plainDatabase,
      Duration timeout,
      Random random,
      Transcript transcript) {
    this.plainDatabase = plainDatabase;
    this.nodes = List.copyOf(nodes);
    this.timeout = timeout;
    this.random = random;
    this.transcript = transcript;
  }

  /** All nodes of the cluster. */
  List<InetSocketAddress> nodes() {
    return nodes;
  }

  /**
   * Returns another client for the same nodes, for commands that the log checker does not model.
   */
  RawClient unrecorded() {
    return new RawClient(nodes, plainDatabase, timeout, random, new Transcript());
  }

  /** The database of a plain client; empty for a cluster client. */
  OptionalInt plainDatabase() {
    return plainDatabase;
  }

  Transcript transcript() {
    return transcript;
  }

  /** A request-reply exchange on one connection. */
  interface Exchange {
    RespValue run(RespConnection connection) throws IOException;
  }

  /** Sends a command whose key is its first argument. */
  public Completion<RespValue> send(String... command) {
    return sendForKey(command[1], command);
  }

  /** Sends a command to the node that serves this key. */
  Completion<RespValue> sendForKey(String key, String... command) {
    return exchange(key, List.of(List.of(command)), false, connection -> connection.call(command));
  }

  /** Sends a command to this node, which may reject it if it does not serve the key. */
  Completion<RespValue> sendTo(int node, String... command) {
    InetSocketAddress address = nodes.get(node);
    long invoked = System.nanoTime();
    Completion<RespValue> completion = execute(address, connection -> connection.call(command));
    recordRequest(List.of(List.of(command)), false, completion, invoked);
    return completion;
  }

  /** Pipelines MULTI, the commands and EXEC. The result is EXEC's reply. */
  public Completion<RespValue> transaction(String key, List<String[]> commands) {
    return exchange(key, lists(commands), true, connection -> transaction(connection, commands));
  }

  /**
   * Sends commands to the node for one key and returns the completion of each. They go in a single
   * write unless there is a gap between them.
   */
  List<Completion<RespValue>> pipeline(String key, List<String[]> commands, long gapNanos) {
    int slot = SlotClient.slotOf(key);
    List<Completion<RespValue>> completions = new ArrayList<>();
    long invoked = System.nanoTime();
    Completion<RespValue> last =
        execute(
            presumedOwner(slot),
            connection -> {
              for (String[] command : commands) {
                connection.write(command);
                if (gapNanos > 0) {
                  connection.flush();
                  LockSupport.parkNanos(gapNanos);
                }
              }
              connection.flush();
              while (completions.size() < commands.size() - 1) {
                completions.add(classify(connection.read()));
              }
              return connection.read();
            });
    completions.addAll(Collections.nCopies(commands.size() - completions.size(), last));
    for (int i = 0; i < commands.size(); i++) {
      recordRequest(List.of(List.of(commands.get(i))), false, completions.get(i), invoked);
    }
    updateOwner(slot, last);
    return completions;
  }

  static List<List<String>> lists(List<String[]> commands) {
    return commands.stream().map(List::of).toList();
  }

  /**
   * Runs an exchange with the presumed owner of the key's slot. If connecting fails, nothing was
   * executed; once connected, anything may have been.
   *
   * @param commands the commands that the reply belongs to
   */
  Completion<RespValue> exchange(
      String key, List<List<String>> commands, boolean isTransaction, Exchange exchange) {
    int slot = SlotClient.slotOf(key);
    InetSocketAddress node = presumedOwner(slot);
    long invoked = System.nanoTime();
    Completion<RespValue> completion = execute(node, exchange);
    recordRequest(commands, isTransaction, completion, invoked);
    updateOwner(slot, completion);
    return completion;
  }

  /** Runs an exchange that the log checker does not model. */
  Completion<RespValue> unrecordedExchange(String key, Exchange exchange) {
    int slot = SlotClient.slotOf(key);
    Completion<RespValue> completion = execute(presumedOwner(slot), exchange);
    updateOwner(slot, completion);
    return completion;
  }

  private InetSocketAddress presumedOwner(int slot) {
    return owners.computeIfAbsent(slot, s -> nodes.get(random.nextInt(nodes.size())));
  }

  private void updateOwner(int slot, Completion<RespValue> completion) {
    String reason =
        switch (completion) {
          case Completion.Ok<RespValue> ok -> "";
          case Completion.Fail<RespValue> fail -> fail.reason();
          case Completion.Info<RespValue> info -> info.reason();
        };
    if (ErrorCategory.of(reason) == ErrorCategory.MOVED) {
      owners.put(slot, SlotClient.addressIn(reason));
    } else if (!(completion instanceof Completion.Ok<RespValue>)) {
      owners.remove(slot);
    }
  }

  private void recordRequest(
      List<List<String>> commands,
      boolean isTransaction,
      Completion<RespValue> completion,
      long invokedNanos) {
    transcript.add(
        RecordedRequest.of(
            commands, isTransaction, completion, false, invokedNanos, System.nanoTime()));
  }

  private Completion<RespValue> execute(InetSocketAddress node, Exchange exchange) {
    RespConnection connection;
    try {
      connection = connection(node);
    } catch (IOException e) {
      return new Completion.Fail<>("cannot connect to " + node + ": " + e.getMessage());
    }
    RespValue reply;
    try {
      reply = exchange.run(connection);
    } catch (IOException e) {
      close(node);
      return new Completion.Info<>(node + ": " + e);
    }
    return classify(reply);
  }

  private Completion<RespValue> classify(RespValue reply) {
    if (!(reply instanceof RespValue.Failure failure)) {
      return new Completion.Ok<>(reply);
    }
    if (plainDatabase.isPresent()
        && (failure.text().startsWith("MOVED ") || failure.text().startsWith("ASK "))) {
      throw new AssertionError("a plain port sent a redirect: " + failure.text());
    }
    return switch (ErrorCategory.of(failure.text())) {
      case MOVED, RETRYABLE -> new Completion.Fail<>(failure.text());
      case UNKNOWN -> new Completion.Info<>(failure.text());
      case FINAL_REPLY -> new Completion.Ok<>(reply);
    };
  }

  /**
   * Nothing in a transaction runs before EXEC, so an error while queuing determines the outcome:
   * EXEC then returns EXECABORT.
   */
  static RespValue transaction(RespConnection connection, List<String[]> commands)
      throws IOException {
    connection.write("MULTI");
    for (String[] command : commands) {
      connection.write(command);
    }
    connection.write("EXEC");
    connection.flush();
    RespValue rejection = null;
    for (int i = 0; i <= commands.size(); i++) {
      RespValue queued = connection.read();
      rejection = rejection == null && queued instanceof RespValue.Failure ? queued : rejection;
    }
    RespValue exec = connection.read();
    if (exec instanceof RespValue.Failure failure && failure.text().startsWith(EXEC_REJECTED)) {
      return new RespValue.Failure(failure.text().substring(EXEC_REJECTED.length()));
    }
    boolean aborted =
        exec instanceof RespValue.Failure failure && failure.text().startsWith("EXECABORT");
    return aborted && rejection != null ? rejection : exec;
  }

  private RespConnection connection(InetSocketAddress node) throws IOException {
    RespConnection open = connections.get(node);
    if (open == null) {
      open = RespConnection.open(node.getHostString(), node.getPort(), timeout);
      connections.put(node, open);
      if (plainDatabase.orElse(0) != 0) {
        select(node, open);
      }
    }
    return open;
  }

  private void select(InetSocketAddress node, RespConnection connection) throws IOException {
    try {
      RespValue reply = connection.call("SELECT", Integer.toString(plainDatabase.orElseThrow()));
      if (reply instanceof RespValue.Failure failure) {
        throw new IOException("SELECT failed: " + failure.text());
      }
    } catch (IOException e) {
      close(node);
      throw e;
    }
  }

  private void close(InetSocketAddress node) {
    close(connections.remove(node));
  }

  private static void close(@Nullable RespConnection connection) {
    if (connection != null) {
      try {
        connection.close();
      } catch (IOException e) {
        throw new AssertionError("cannot close socket", e);
      }
    }
  }

  /** Closes all connections, even those with requests in flight. May be called from any thread. */
  public void closeConnections() {
    connections.values().forEach(RawClient::close);
  }

  @Override
  public void close() {
    closeConnections();
    connections.clear();
  }
}
