package io.flotilla.node.training;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Sixteen requests that ordinary applications send. The startup caches are trained on them, and
 * {@code bin/bench everyday} measures them.
 *
 * @param keyPrefix starts every key; a hash tag keeps them in one slot
 * @param digits the length of a small key's number; there are a tenth as many large keys
 */
public record EverydayMix(String keyPrefix, int digits) {
  private static final int CLIENTS = 50;
  private static final int ELEMENTS = 30;
  private static final int KEYS_PER_PIPELINE = 100;

  private static final String LIMITER =
      """
      local t = redis.call('HMGET', KEYS[1], 'n', 'at')
      local c = redis.call('TIME')
      local now = c[1] + c[2] / 1e6
      local n = math.min(100, (tonumber(t[1]) or 100) + (now - (tonumber(t[2]) or now)) * 10)
      redis.call('HSET', KEYS[1], 'n', n - 1, 'at', now)
      redis.call('EXPIRE', KEYS[1], 60)
      return cjson.encode({ok = n >= 1, left = n - 1})
      """;

  private static final String LIMITER_SHA1 = "0cf27e5ff3b009e796247ba0da12d50b13422a55";

  /** A request of the mix, whose string form is its name. */
  public record Row(String name, boolean isRead, RepeatedRequest load) {
    @Override
    public String toString() {
      return name;
    }
  }

  /** Returns the requests, which need {@link #prepare}. */
  public List<Row> rows() {
    String string = smallKey("s");
    String get = "GET " + string;
    String set = "SET " + string + " @64";
    String job = "HSET " + smallKey("job") + " body @200; SADD " + keyPrefix + "jobs ####";
    return List.of(
        read("GET, one client", 1, get),
        write("SET, one client", 1, set),
        read("GET, 50 clients", CLIENTS, get),
        write("SET, 50 clients", CLIENTS, set),
        read("GET, 5,000 clients", 5000, get),
        new Row("Connect, GET and close", true, RepeatedRequest.of(20, get).reconnecting()),
        read("MGET of 10 keys", CLIENTS, "MGET" + (" " + string).repeat(10)),
        read("HGETALL of 30 fields", CLIENTS, "HGETALL " + largeKey("h")),
        read("ZRANGE of 30 members", CLIENTS, "ZRANGE " + largeKey("z") + " 0 -1 WITHSCORES"),
        write("GET and EXPIRE, pipelined", CLIENTS, get + "; EXPIRE " + string + " 86400"),
        write("MULTI with HSET and SADD", CLIENTS, "MULTI; " + job + "; EXEC"),
        write(
            "Rate limiter script", CLIENTS, "EVALSHA " + LIMITER_SHA1 + " 1 " + smallKey("limit")),
        write(
            "XADD with MAXLEN",
            CLIENTS,
            "XADD " + keyPrefix + "events MAXLEN ~ 100000 * body @200"),
        write("SET of 10 KB", CLIENTS, "SET " + largeKey("page") + " @10000"),
        read("GET of 10 KB", CLIENTS, "GET " + largeKey("page")),
        write("PUBLISH", CLIENTS, "PUBLISH news @64"));
  }

  /** Loads the script and writes every key that a request reads. Fails on an error reply. */
  public void prepare(int port) throws IOException {
    sendOnce(port, new RepeatedRequest(1, false, List.of(List.of("SCRIPT", "LOAD", LIMITER))));
    fill(port, "SET " + smallKey("s") + " @64", digits);
    fill(port, "HSET " + largeKey("h") + elements(" field? value?"), digits - 1);
    fill(port, "ZADD " + largeKey("z") + elements(" ? member?"), digits - 1);
    fill(port, "SET " + largeKey("page") + " @10000", digits - 1);
  }

  private static void fill(int port, String command, int width) throws IOException {
    int keys = (int) Math.pow(10, width);
    for (int first = 0; first < keys; first += KEYS_PER_PIPELINE) {
      String pipeline =
          IntStream.range(first, Math.min(keys, first + KEYS_PER_PIPELINE))
              .mapToObj(key -> String.format(Locale.ROOT, "%0" + width + "d", key))
              .map(number -> command.replace("#".repeat(width), number))
              .collect(Collectors.joining(";"));
      sendOnce(port, RepeatedRequest.of(1, pipeline));
    }
  }

  private static void sendOnce(int port, RepeatedRequest request) throws IOException {
    RepeatedRequest.Result result = request.run(port, Duration.ZERO);
    if (result.errors() > 0) {
      throw new IOException("cannot load the data at port " + port + ": " + result.lastError());
    }
  }

  private static String elements(String pattern) {
    return IntStream.range(0, ELEMENTS)
        .mapToObj(i -> pattern.replace("?", Integer.toString(i)))
        .collect(Collectors.joining());
  }

  private String smallKey(String name) {
    return keyPrefix + name + ":" + "#".repeat(digits);
  }

  private String largeKey(String name) {
    return keyPrefix + name + ":" + "#".repeat(digits - 1);
  }

  private static Row read(String name, int clients, String commands) {
    return new Row(name, true, RepeatedRequest.of(clients, commands));
  }

  private static Row write(String name, int clients, String commands) {
    return new Row(name, false, RepeatedRequest.of(clients, commands));
  }
}
