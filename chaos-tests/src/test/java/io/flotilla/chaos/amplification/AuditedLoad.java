package io.flotilla.chaos.amplification;

import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;

/**
 * Clients at every plain port that increment groups of counters across shards, and read them and
 * unchanging keys. They tell wrong values from error replies and lost connections, which they
 * count.
 */
final class AuditedLoad implements AutoCloseable {
  private static final int GROUPS = 6;
  private static final Duration PAUSE = Duration.ofMillis(2);
  private static final Duration RECONNECT_PAUSE = Duration.ofMillis(20);
  private static final int ROUND = 50;
  private static final int MAX_REPORTED = 20;

  private interface Exchange {
    void run(RespConnection connection, int node, SplittableRandom random) throws IOException;
  }

  private final List<InetSocketAddress> ports;
  private final List<String> constantKeys;
  private final AtomicLongArray attempted = new AtomicLongArray(GROUPS);
  private final AtomicLongArray acknowledged = new AtomicLongArray(GROUPS);
  private final AtomicLongArray readsByNode;
  private final AtomicLongArray writesByNode;
  private final Queue<String> wrongValues = new ConcurrentLinkedQueue<>();
  private final Map<String, Long> failures = new ConcurrentHashMap<>();
  private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
  private volatile boolean stopped;

  /**
   * Starts the clients.
   *
   * @param constantKeys strings that end with their own names
   */
  AuditedLoad(List<InetSocketAddress> ports, List<String> constantKeys, SplittableRandom random) {
    this.ports = ports;
    this.constantKeys = constantKeys;
    this.readsByNode = new AtomicLongArray(ports.size());
    this.writesByNode = new AtomicLongArray(ports.size());
    for (int node = 0; node < ports.size(); node++) {
      for (Exchange exchange : List.<Exchange>of(this::write, this::write, this::read)) {
        int at = node;
        SplittableRandom own = random.split();
        threads.execute(() -> repeat(at, exchange, own));
      }
    }
  }

  private void repeat(int node, Exchange exchange, SplittableRandom random) {
    InetSocketAddress port = ports.get(node);
    while (!stopped) {
      try (RespConnection connection =
          RespConnection.open(port.getHostString(), port.getPort(), TestTimeouts.WAIT)) {
        while (!stopped) {
          exchange.run(connection, node, random);
          LockSupport.parkNanos(PAUSE.toNanos());
        }
      } catch (IOException e) {
        failures.merge("no connection", 1L, Long::sum);
        LockSupport.parkNanos(RECONNECT_PAUSE.toNanos());
      } catch (RuntimeException | AssertionError e) {
        reportWrong(node, "a reply of the wrong form: " + e);
      }
    }
  }

  private static String counter(int group, int shard) {
    return LoadClients.TAGS.get(shard) + "counter" + group;
  }

  private void write(RespConnection connection, int node, SplittableRandom random)
      throws IOException {
    int group = random.nextInt(GROUPS);
    long least = acknowledged.get(group) + 1;
    attempted.incrementAndGet(group);
    connection.write("MULTI");
    for (int shard = 0; shard < LoadClients.TAGS.size(); shard++) {
      connection.write("INCR", counter(group, shard));
    }
    connection.write("EXEC");
    connection.flush();
    boolean started = !isFailure(connection.read());
    for (int shard = 0; shard < LoadClients.TAGS.size(); shard++) {
      var unused = connection.read();
    }
    RespValue reply = connection.read();
    if (started && !isFailure(reply)) {
      check(node, group, least, RespValue.elements(reply).stream().map(RespValue::number).toList());
      acknowledged.incrementAndGet(group);
      writesByNode.incrementAndGet(node);
    }
  }

  private void read(RespConnection connection, int node, SplittableRandom random)
      throws IOException {
    int group = random.nextInt(GROUPS);
    long least = acknowledged.get(group);
    RespValue counters =
        connection.call("MGET", counter(group, 0), counter(group, 1), counter(group, 2));
    if (!isFailure(counters)) {
      List<Long> values =
          RespValue.elements(counters).stream()
              .map(each -> each instanceof RespValue.Null ? "0" : RespValue.text(each))
              .map(Long::valueOf)
              .toList();
      check(node, group, least, values);
      readsByNode.incrementAndGet(node);
    }
    String key = constantKeys.get(random.nextInt(constantKeys.size()));
    RespValue end = connection.call("GETRANGE", key, "-" + key.length(), "-1");
    if (!isFailure(end) && !RespValue.text(end).equals(key)) {
      reportWrong(node, key + " ends with " + end);
    }
  }

  private void check(int node, int group, long least, List<Long> values) {
    long most = attempted.get(group);
    long first = values.getFirst();
    if (first < least || first > most || values.stream().distinct().count() > 1) {
      reportWrong(node, "group %d is %s, not from %d to %d".formatted(group, values, least, most));
    }
  }

  private void reportWrong(int node, String description) {
    if (wrongValues.size() < MAX_REPORTED) {
      wrongValues.add("n" + (node + 1) + ": " + description);
    }
  }

  private boolean isFailure(RespValue reply) {
    if (reply instanceof RespValue.Failure failure) {
      failures.merge(failure.text().split(" ", 2)[0], 1L, Long::sum);
      return true;
    }
    return false;
  }

  /** Waits until each of these nodes has served further transactions and reads. */
  void awaitProgress(List<Integer> nodes) {
    for (AtomicLongArray counts : List.of(writesByNode, readsByNode)) {
      List<Long> before = IntStream.range(0, ports.size()).mapToObj(counts::get).toList();
      Awaitility.await("the nodes serve")
          .atMost(TestTimeouts.WAIT)
          .until(() -> nodes.stream().allMatch(n -> counts.get(n) >= before.get(n) + ROUND));
    }
  }

  /** The first replies that were neither errors nor possible values. */
  List<String> wrongValues() {
    return List.copyOf(wrongValues);
  }

  @Override
  public void close() {
    stopped = true;
    threads.shutdownNow();
    threads.close();
  }

  @Override
  public String toString() {
    return "transactions %s, reads %s, failures %s"
        .formatted(writesByNode, readsByNode, new TreeMap<>(failures));
  }
}
