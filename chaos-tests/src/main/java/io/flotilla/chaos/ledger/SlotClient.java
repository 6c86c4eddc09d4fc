package io.flotilla.chaos.ledger;

import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.util.JedisClusterCRC16;

/**
 * A cluster client that never hides an outcome: it retries a command only after a reply or a
 * refused connection proves that the command was not executed. Not thread-safe.
 *
 * <p>It learns slot owners only from MOVED, and picks a random node for a slot with no known owner.
 */
public final class SlotClient implements Closeable {
  private static final Duration BACKOFF = Duration.ofMillis(20);

  private final List<InetSocketAddress> nodes;
  private final Duration timeout;
  private final Random random;
  private final Map<SocketAddress, RespConnection> connections = new HashMap<>();
  private final Map<Integer, InetSocketAddress> owners = new HashMap<>();

  /**
   * @param nodes all nodes of the cluster
   * @param timeout the time limit for one command across all attempts
   */
  SlotClient(List<InetSocketAddress> nodes, Duration timeout, Random random) {
    this.nodes = List.copyOf(nodes);
    this.timeout = timeout;
    this.random = random;
  }

  /** Sends a single-key command whose key is its first argument. */
  Outcome send(String... command) {
    return sendAll(slotOf(command[1]), List.<String[]>of(command));
  }

  /**
   * Sends MULTI, the commands and EXEC, and returns the outcome of EXEC. All keys must be in the
   * slot of the first command's first argument.
   */
  Outcome sendInTransaction(List<String[]> commands) {
    return sendAll(slotOf(commands.getFirst()[1]), commands, true);
  }

  private Outcome sendAll(int slot, List<String[]> commands) {
    return sendAll(slot, commands, false);
  }

  private Outcome sendAll(int slot, List<String[]> commands, boolean transaction) {
    long deadline = System.nanoTime() + timeout.toNanos();
    String reason = "never tried";
    while (System.nanoTime() < deadline) {
      InetSocketAddress node = owners.computeIfAbsent(slot, s -> anyNode());
      RespConnection connection;
      try {
        connection = connection(node);
      } catch (IOException e) {
        reason = node + ": " + e;
        owners.remove(slot);
        LockSupport.parkNanos(BACKOFF.toNanos());
        continue;
      }
      RespValue reply;
      try {
        reply =
            transaction ? transaction(connection, commands) : connection.call(commands.getFirst());
      } catch (IOException e) {
        disconnect(node);
        owners.remove(slot);
        return new Outcome.Unknown(node + ": " + e);
      }
      if (!(reply instanceof RespValue.Failure failure)) {
        return new Outcome.Done(reply);
      }
      switch (ErrorCategory.of(failure.text())) {
        case FINAL_REPLY -> {
          return new Outcome.Done(reply);
        }
        case UNKNOWN -> {
          return new Outcome.Unknown(failure.text());
        }
        case MOVED -> {
          reason = failure.text();
          owners.put(slot, addressIn(failure.text()));
        }
        case RETRYABLE -> {
          reason = failure.text();
          owners.remove(slot);
          LockSupport.parkNanos(BACKOFF.toNanos());
        }
      }
    }
    return new Outcome.NotDone(reason);
  }

  /**
   * Nothing in a transaction runs before EXEC, so an error while queuing determines the outcome:
   * EXEC then returns EXECABORT or the same error.
   */
  private static RespValue transaction(RespConnection connection, List<String[]> commands)
      throws IOException {
    connection.write("MULTI");
    for (String[] command : commands) {
      connection.write(command);
    }
    connection.write("EXEC");
    connection.flush();
    RespValue first = connection.read();
    RespValue rejection = first instanceof RespValue.Failure ? first : null;
    for (int i = 0; i < commands.size(); i++) {
      RespValue queued = connection.read();
      rejection = rejection == null && queued instanceof RespValue.Failure ? queued : rejection;
    }
    RespValue exec = connection.read();
    boolean aborted =
        exec instanceof RespValue.Failure failure && failure.text().startsWith("EXECABORT");
    return aborted && rejection != null ? rejection : exec;
  }

  private InetSocketAddress anyNode() {
    return nodes.get(random.nextInt(nodes.size()));
  }

  private RespConnection connection(InetSocketAddress node) throws IOException {
    RespConnection open = connections.get(node);
    if (open == null) {
      open = RespConnection.open(node.getHostString(), node.getPort(), timeout);
      connections.put(node, open);
    }
    return open;
  }

  private void disconnect(InetSocketAddress node) {
    closeQuietly(connections.remove(node));
  }

  private static void closeQuietly(@Nullable RespConnection connection) {
    if (connection != null) {
      try {
        connection.close();
      } catch (IOException e) {
        throw new AssertionError("cannot close socket", e);
      }
    }
  }

  /** Parses the address in {@code MOVED 3999 127.0.0.1:6381}. */
  public static InetSocketAddress addressIn(String moved) {
    String address = moved.substring(moved.lastIndexOf(' ') + 1);
    int colon = address.lastIndexOf(':');
    return InetSocketAddress.createUnresolved(
        address.substring(0, colon), Integer.parseInt(address.substring(colon + 1)));
  }

  /** Returns the slot: the CRC16 (XMODEM) of the key or of its hash tag. */
  public static int slotOf(String key) {
    return JedisClusterCRC16.getSlot(key);
  }

  @Override
  public void close() {
    connections.values().forEach(SlotClient::closeQuietly);
    connections.clear();
  }
}
