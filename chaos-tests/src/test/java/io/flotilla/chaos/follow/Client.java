package io.flotilla.chaos.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.flotilla.testing.TestTimeouts;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;

/** A connection to a Redis or a plain port. Arguments and replies are ISO 8859-1 text. */
final class Client implements AutoCloseable {
  private final Jedis jedis;

  Client(int port) {
    jedis =
        new Jedis(
            new HostAndPort("127.0.0.1", port),
            DefaultJedisClientConfig.builder()
                .protocol(null)
                .autoNegotiateProtocol(false)
                .timeoutMillis((int) TestTimeouts.WAIT.toMillis())
                .build());
  }

  /** Runs a command whose first arguments are separated by spaces. */
  String call(String command, String... more) {
    return text(send(command, more));
  }

  List<String> list(String command, String... more) {
    return ((List<?>) send(command, more)).stream().map(Client::text).toList();
  }

  private Object send(String command, String... more) {
    byte[][] argv =
        Stream.concat(Stream.of(command.split(" ", -1)), Stream.of(more))
            .map(each -> each.getBytes(ISO_8859_1))
            .toArray(byte[][]::new);
    return jedis.sendCommand(() -> argv[0], Arrays.copyOfRange(argv, 1, argv.length));
  }

  private static String text(Object reply) {
    return switch (reply) {
      case null -> "nil";
      case byte[] bytes -> new String(bytes, ISO_8859_1);
      case List<?> list -> list.stream().map(Client::text).toList().toString();
      default -> reply.toString();
    };
  }

  /** Reads all keys without DUMP, except the short-lived ones of {@link Writer}. */
  Map<String, String> content() {
    Map<String, String> content = new TreeMap<>();
    for (String key : list("KEYS *")) {
      if (!key.startsWith(Writer.SHORT_LIVED)) {
        String value = value(key);
        content.put(
            key,
            (value.length() > 200 ? value.length() + "#" + value.hashCode() : value)
                + (call("PTTL", key).equals("-1") ? "" : " with TTL"));
      }
    }
    return content;
  }

  private String value(String key) {
    return switch (call("TYPE", key)) {
      case "list" -> call("LRANGE", key, "0", "-1");
      case "set" -> new TreeSet<>(list("SMEMBERS", key)).toString();
      case "zset" -> call("ZRANGE", key, "0", "-1", "WITHSCORES");
      case "hash" -> new TreeMap<>(jedis.hgetAll(key)).toString();
      case "stream" -> call("XRANGE", key, "-", "+") + call("XPENDING", key, "group");
      default -> call("GET", key);
    };
  }

  @Override
  public void close() {
    jedis.close();
  }
}
