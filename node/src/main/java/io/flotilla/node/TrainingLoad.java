package io.flotilla.node;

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
 * What the clients of one node do in the {@link TrainingRun}: a little of everything, for the
 * classes, and then much of what is common, for the profiles.
 *
 * <p>A node's compiler trusts the profiles. What they lack (a second connection, a key that is new,
 * a value that comes in two reads) it leaves out, and compiles all again when that happens.
 */
final class TrainingLoad {
  /** Until the second compiler has got to what runs once an entry: only its profiles are kept. */
  private static final Duration LOAD = Duration.ofSeconds(12);

  private static final int CONNECTIONS = 16;

  /** Of each connection, before the load changes its shape, and all connect anew. */
  private static final int ROUNDS = 12;

  private static final int KEYS = 20_000;

  /** A reply that takes longer ends the load of that node early; the training goes on. */
  private static final int SOCKET_TIMEOUT_MILLIS = 10_000;

  /** Tried in turn until one is found whose slot the node leads. */
  private static final int TAGS = 200;

  private static final String SMALL = "x".repeat(64);

  /** On keys of one slot; %s is its tag. */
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
          "MULTI",
          "INCR {%s}s",
          "EXEC",
          "DEL {%s}h {%s}l {%s}t {%s}z",
          "NOSUCHCOMMAND",
          "GET");

  /** A command of the load, in which %d is a number that is drawn. */
  private record Shape(int pipeline, String command) {}

  private static final List<Shape> COMMON =
      List.of(
          new Shape(1, "SET {%s}k:%d " + SMALL),
          new Shape(1, "GET {%s}k:%d"),
          new Shape(16, "SET {%s}k:%d " + SMALL),
          new Shape(16, "GET {%s}k:%d"),
          new Shape(1, "SET {%s}page " + "x".repeat(3000)),
          new Shape(1, "GET {%s}page"),
          new Shape(1, "SET {%s}e:%d " + SMALL + " EX 2"),
          new Shape(4, "INCR {%s}n:%d"),
          new Shape(4, "HSET {%s}hash f:%d " + SMALL),
          new Shape(4, "HGET {%s}hash f:%d"),
          new Shape(4, "LPUSH {%s}list " + SMALL),
          new Shape(4, "RPOP {%s}list"),
          new Shape(4, "SADD {%s}set m:%d"),
          new Shape(4, "ZADD {%s}zset %d m:%d"),
          new Shape(4, "XADD {%s}stream * f " + SMALL),
          new Shape(1, "DEL {%s}k:%d"));

  private final int port;
  private final SplittableRandom random = new SplittableRandom(1);
  private int replies;

  private TrainingLoad(int port) {
    this.port = port;
  }

  /**
   * How many replies came. On a machine that is busy a leader may be lost meanwhile; what was
   * learnt so far is worth having.
   */
  static int run(int port) {
    TrainingLoad load = new TrainingLoad(port);
    try {
      load.run();
    } catch (IOException e) {
      System.out.println("training: the load ended early: " + e);
    }
    return load.replies;
  }

  private void run() throws IOException {
    String tag;
    try (Client client = new Client(port)) {
      tag = ledTag(client);
      for (String command : EVERYTHING) {
        client.send(command.replace("%s", tag) + "\r\nPING\r\n");
        while (!client.line().equals("+PONG")) {
          replies++;
        }
      }
    }
    long until = System.nanoTime() + LOAD.toNanos();
    for (int turn = 0; System.nanoTime() - until < 0; turn++) {
      Shape shape = COMMON.get(turn % COMMON.size());
      repeat(shape.pipeline(), shape.command().replace("%s", tag));
    }
  }

  /** Any, where the node leads nothing: redirections are worth learning too. */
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
            client.skipReply();
            replies++;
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
      String[] words = command.replace("%d", String.valueOf(random.nextInt(KEYS))).split(" ", -1);
      text.append('*').append(words.length).append("\r\n");
      for (String word : words) {
        text.append('$').append(word.length()).append("\r\n").append(word).append("\r\n");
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

    /** A line, and the value that it announces. */
    void skipReply() throws IOException {
      String first = line();
      if (first.startsWith("$") && !first.startsWith("$-")) {
        in.skipNBytes(Long.parseLong(first.substring(1)) + 2);
      }
    }

    String line() throws IOException {
      StringBuilder line = new StringBuilder();
      for (int c = in.read(); c != '\n'; c = in.read()) {
        if (c < 0) {
          throw new IOException("the node closed the connection");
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
