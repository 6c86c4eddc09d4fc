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
import java.util.List;
import java.util.SplittableRandom;

/**
 * Client workload for one node in the {@link AotTrainingRun}: first a broad mix of commands to load
 * classes, then many common commands to collect JIT profiles.
 *
 * <p>The JIT compiler trusts the profiles. It omits paths they lack (a second connection, a new
 * key, a value that arrives in two reads) and recompiles when such a path is taken.
 */
final class AotTrainingLoad {
  private static final int CONNECTIONS = 16;

  /** Rounds per connection before the workload switches commands and all clients reconnect. */
  private static final int ROUNDS = 12;

  private static final int KEYS = 20_000;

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

  /** A workload command in which %d is replaced by a random number. */
  private record Workload(int pipeline, String command) {}

  private static final List<Workload> COMMON =
      List.of(
          new Workload(1, "SET {%s}k:%d " + SMALL),
          new Workload(1, "GET {%s}k:%d"),
          new Workload(16, "SET {%s}k:%d " + SMALL),
          new Workload(16, "GET {%s}k:%d"),
          new Workload(1, "SET {%s}page " + "x".repeat(3000)),
          new Workload(1, "GET {%s}page"),
          new Workload(1, "SET {%s}e:%d " + SMALL + " EX 2"),
          new Workload(4, "INCR {%s}n:%d"),
          new Workload(4, "HSET {%s}hash f:%d " + SMALL),
          new Workload(4, "HGET {%s}hash f:%d"),
          new Workload(4, "LPUSH {%s}list " + SMALL),
          new Workload(4, "RPOP {%s}list"),
          new Workload(4, "SADD {%s}set m:%d"),
          new Workload(4, "ZADD {%s}zset %d m:%d"),
          new Workload(4, "XADD {%s}stream * f " + SMALL),
          new Workload(1, "DEL {%s}k:%d"));

  /**
   * The result of one node's workload.
   *
   * @param served the repeated commands that succeeded
   * @param completed false if the connection failed or a reply timed out
   */
  record Outcome(int served, boolean completed) {}

  private final int port;
  private final SplittableRandom random = new SplittableRandom(1);
  private int served;

  private AotTrainingLoad(int port) {
    this.port = port;
  }

  /**
   * Runs the workload for the duration, and each common command at least once. On a busy host a
   * leader may be lost during the run; the profiles collected so far are still useful.
   */
  static Outcome run(int port, Duration duration) {
    AotTrainingLoad load = new AotTrainingLoad(port);
    try {
      load.run(duration);
      return new Outcome(load.served, true);
    } catch (IOException e) {
      System.out.println("AOT training: the load ended early: " + e);
      return new Outcome(load.served, false);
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
    for (int pass = 0; pass < COMMON.size() || System.nanoTime() - until < 0; pass++) {
      Workload workload = COMMON.get(pass % COMMON.size());
      repeat(workload.pipeline(), workload.command().replace("%s", tag));
    }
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

  private void repeat(int pipeline, String command) throws IOException {
    List<Client> clients = new ArrayList<>();
    try {
      for (int i = 0; i < CONNECTIONS; i++) {
        clients.add(new Client(port));
      }
      for (int round = 0; round <= ROUNDS; round++) {
        for (Client client : clients) {
          for (int i = 0; i < pipeline && round > 0; i++) {
            served += client.skipReply() ? 1 : 0;
          }
          if (round < ROUNDS) {
            client.send(requests(pipeline, command));
          }
        }
      }
    } finally {
      for (Client client : clients) {
        client.close();
      }
    }
  }

  private String requests(int count, String command) {
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < count; i++) {
      String[] args = command.replace("%d", String.valueOf(random.nextInt(KEYS))).split(" ", -1);
      text.append('*').append(args.length).append("\r\n");
      for (String arg : args) {
        text.append('$').append(arg.length()).append("\r\n").append(arg).append("\r\n");
      }
    }
    return text.toString();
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

    /** Skips a line and the bulk string it announces, if any. Returns false for an error. */
    boolean skipReply() throws IOException {
      String first = line();
      if (first.startsWith("$") && !first.startsWith("$-")) {
        in.skipNBytes(Long.parseLong(first.substring(1)) + 2);
      }
      return !first.startsWith("-");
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
