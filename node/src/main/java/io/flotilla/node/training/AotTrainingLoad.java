package io.flotilla.node.training;

import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;

/**
 * Client workload for one node in the {@link AotTrainingRun}: first a broad mix of commands to load
 * classes, then common commands to collect JIT profiles. The {@link EverydayMix} runs at both ports
 * on a shard that the node leads, and at the plain port on all shards, where the node also
 * forwards.
 *
 * <p>The JIT compiler trusts the profiles. It omits paths they lack (a second connection, a new
 * key, a value that arrives in two reads) and recompiles when such a path is taken.
 */
final class AotTrainingLoad {
  private static final int CONNECTIONS = 16;

  /** How long a request is repeated. Short, so that every request recurs while code is profiled. */
  private static final Duration STEP = Duration.ofMillis(50);

  /** Few keys, so that writing them takes little of the run. */
  private static final int KEY_DIGITS = 2;

  /** A slower reply ends that node's workload early; the training continues. */
  private static final int SOCKET_TIMEOUT_MILLIS = 10_000;

  /** Number of hash tags tried to find one whose slot the node leads. */
  private static final int TAGS = 200;

  private static final String SMALL = "x".repeat(64);

  /**
   * Commands on keys of one slot; %s is its hash tag. A PING follows each element to mark the end
   * of its replies, so a transaction must be one element: it would queue the PING.
   */
  private static final List<String> EVERYTHING =
      List.of(
          "HELLO 3",
          "HELLO 2",
          "CLIENT SETNAME training",
          "CLIENT LIST",
          "COMMAND COUNT",
          "COMMAND",
          "INFO",
          "CLUSTER SLOTS",
          "CLUSTER SHARDS",
          "CLUSTER NODES",
          "CLUSTER INFO",
          "CONFIG GET maxmemory",
          "SET {%s}s 1 EX 100",
          "INCR {%s}s",
          "APPEND {%s}s 1",
          "GETRANGE {%s}s 0 -1",
          "MSET {%s}a 1 {%s}b 2",
          "MGET {%s}a {%s}b",
          "HSET {%s}h f v g w",
          "HGETALL {%s}h",
          "RPUSH {%s}l a b c",
          "LRANGE {%s}l 0 -1",
          "LPOP {%s}l",
          "SADD {%s}t a b c",
          "SMEMBERS {%s}t",
          "ZADD {%s}z 1 a 2 b",
          "ZRANGE {%s}z 0 -1 WITHSCORES",
          "EXPIRE {%s}h 100",
          "TTL {%s}h",
          "TYPE {%s}z",
          "SCAN 0 COUNT 10",
          "DBSIZE",
          "MULTI\r\nINCR {%s}s\r\nEXEC",
          "DEL {%s}h {%s}l {%s}t {%s}z",
          "NOSUCHCOMMAND",
          "GET");

  /** A command in the notation of {@link RequestTemplate}; %s is its hash tag. */
  private record Workload(int pipeline, String command) {}

  private record Step(int port, RepeatedRequest load) {}

  private static final List<Workload> COMMON =
      List.of(
          new Workload(1, "SET {%s}k:#### " + SMALL),
          new Workload(1, "GET {%s}k:####"),
          new Workload(16, "SET {%s}k:#### " + SMALL),
          new Workload(16, "GET {%s}k:####"),
          new Workload(1, "SET {%s}e:#### " + SMALL + " EX 2"),
          new Workload(4, "INCR {%s}n:####"),
          new Workload(4, "HSET {%s}hash f:#### " + SMALL),
          new Workload(4, "HGET {%s}hash f:####"),
          new Workload(4, "LPUSH {%s}list " + SMALL),
          new Workload(4, "RPOP {%s}list"),
          new Workload(4, "SADD {%s}set m:####"),
          new Workload(4, "ZADD {%s}zset #### m:####"),
          new Workload(4, "XADD {%s}stream * f " + SMALL),
          new Workload(1, "DEL {%s}k:####"));

  /**
   * The result of one node's workload.
   *
   * @param served the number of different loads that ran without an error reply at least once
   * @param completed false if the connection failed or a reply timed out
   */
  record Outcome(int served, int loads, boolean completed) {}

  private final int port;
  private final int plainPort;
  private final List<Step> steps = new ArrayList<>();
  private final BitSet served = new BitSet();

  private AotTrainingLoad(int port, int plainPort) {
    this.port = port;
    this.plainPort = plainPort;
  }

  /**
   * Runs the workload for the duration, and each common command at least once. On a busy host a
   * leader may be lost during the run; the profiles collected so far are still useful.
   */
  static Outcome run(int port, int plainPort, Duration duration) {
    AotTrainingLoad load = new AotTrainingLoad(port, plainPort);
    try {
      load.run(duration);
      return new Outcome(load.served.cardinality(), load.steps.size(), true);
    } catch (IOException e) {
      System.out.println("AOT training: the load ended early: " + e);
      return new Outcome(load.served.cardinality(), load.steps.size(), false);
    }
  }

  private void run(Duration duration) throws IOException {
    String tag;
    try (Client client = new Client(port)) {
      tag = ledTag(client);
      for (String command : EVERYTHING) {
        client.send(command.replace("%s", tag) + "\r\nPING\r\n");
        client.skipThrough("+PONG");
      }
    }
    long until = System.nanoTime() + duration.toNanos();
    addSteps(tag);
    for (int i = 0; i < steps.size() || System.nanoTime() - until < 0; i++) {
      Step step = steps.get(i % steps.size());
      Duration time = System.nanoTime() - until < 0 ? STEP : Duration.ZERO;
      if (step.load().withAtMostClients(CONNECTIONS).run(step.port(), time).errors() == 0) {
        served.set(i % steps.size());
      }
    }
  }

  private void addSteps(String tag) throws IOException {
    EverydayMix led = new EverydayMix("{" + tag + "}", KEY_DIGITS);
    EverydayMix spread = new EverydayMix(tag + ":", KEY_DIGITS);
    led.prepare(plainPort);
    spread.prepare(plainPort);
    for (Workload workload : COMMON) {
      List<String> pipeline =
          Collections.nCopies(workload.pipeline(), workload.command().replace("%s", tag));
      steps.add(new Step(port, RepeatedRequest.of(CONNECTIONS, String.join(";", pipeline))));
    }
    led.rows().forEach(row -> steps.add(new Step(port, row.load())));
    led.rows().forEach(row -> steps.add(new Step(plainPort, row.load())));
    spread.rows().forEach(row -> steps.add(new Step(plainPort, row.load())));
  }

  /**
   * Returns a hash tag whose slot the node leads, or an arbitrary one if it leads none: redirects
   * are worth profiling too.
   */
  private static String ledTag(Client client) throws IOException {
    for (int tag = 0; tag < TAGS; tag++) {
      client.send("SET {" + tag + "}k " + SMALL + "\r\n");
      if (client.line().equals("+OK")) {
        return String.valueOf(tag);
      }
    }
    return "none";
  }

  private static final class Client implements Closeable {
    private final Socket socket;
    private final InputStream in;

    Client(int port) throws IOException {
      socket = new Socket(InetAddress.getLoopbackAddress(), port);
      socket.setTcpNoDelay(true);
      socket.setSoTimeout(SOCKET_TIMEOUT_MILLIS);
      in = new BufferedInputStream(socket.getInputStream());
    }

    void send(String text) throws IOException {
      socket.getOutputStream().write(text.getBytes(StandardCharsets.US_ASCII));
    }

    void skipThrough(String lastLine) throws IOException {
      String line;
      do {
        line = line();
      } while (!line.equals(lastLine));
    }

    String line() throws IOException {
      StringBuilder line = new StringBuilder();
      for (int c = in.read(); c != '\n'; c = in.read()) {
        if (c < 0) {
          throw new IOException("the temporary node for the AOT cache closed the connection");
        }
        if (c != '\r') {
          line.append((char) c);
        }
      }
      return line.toString();
    }

    @Override
    public void close() throws IOException {
      socket.close();
    }
  }
}
