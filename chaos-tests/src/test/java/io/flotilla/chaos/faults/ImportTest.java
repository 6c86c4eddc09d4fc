package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.chaos.cluster.RedisServer;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.ClusterPipeline;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.Response;
import redis.clients.jedis.commands.ProtocolCommand;
import redis.clients.jedis.exceptions.JedisRedirectionException;
import redis.clients.jedis.params.RestoreParams;

/**
 * Every key of an RDB file saved by a real Redis is imported into a running cluster, even if a
 * leader is killed midway or the command is killed and resumed.
 *
 * <p>Redis is the oracle: each key is dumped from the cluster and restored into a second real
 * Redis, and its digest there is compared with the source's.
 */
@Tag("cluster")
final class ImportTest {
  private static final int NODES = 3;
  private static final int REJECTED = 1;
  private static final int BAD_FILE = 12;
  private static final int SMALL_KEYS = 40_000;
  private static final int SOCKET_MILLIS = 120_000;
  private static final int SHOWN = 20;
  private static final int BATCH_SIZE = 500;
  private static final Pattern AT_BYTE = Pattern.compile("\\(at byte (\\d+)\\)");
  private static final Pattern OFFSET = Pattern.compile("\"offset\":(\\d+)");
  private static final long FAR_FUTURE_MILLIS = 4_000_000_000_000L;

  private static final String LIBRARY =
      "#!lua name=lib\nredis.register_function('f', function(keys, args) return 1 end)";

  @Test
  void importSurvivesLeaderAndCommandKills(@TempDir Path directory) throws Exception {
    assumeTrue(RedisServer.isInstalled(), "redis-server is not installed");
    long seed = TestSeed.get();
    System.out.println("-Dtests.seed=" + seed);
    Path source = Files.createDirectory(directory.resolve("source"));
    Path reference = Files.createDirectory(directory.resolve("judge"));
    try (RedisServer redis = server(source);
        RedisServer other = server(reference);
        Jedis from = jedis(redis.address());
        Jedis to = jedis(other.address());
        ProcessCluster cluster = ProcessCluster.startStable(NODES, "--shards", "3")) {
      cluster.run(() -> {
        fill(from, new Random(seed));
        from.save();
        Path dump = source.resolve("dump.rdb");
        cluster.awaitSettled();

        assertBadFilesAreRejected(cluster, dump, directory);

        Launcher.Result check = cluster.flotilla("import", dump.toString(), "--check");
        assertThat(check.exitCode()).as(check.output()).isZero();
        assertThat(check.output()).contains("1 libraries").contains("had expired");

        importWithLeaderKill(cluster, dump);
        compare(from, to, cluster);

        try (RedisClusterClient client = client(cluster)) {
          assertThat(client.fcall("f", List.of("key:1"), List.of())).isEqualTo(1L);
          client.flushAll();
        }
        importWithCommandKill(cluster, dump);
        to.flushAll();
        compare(from, to, cluster);

        Launcher.Result again = cluster.flotilla("import", dump.toString());
        assertThat(again.exitCode()).as(again.output()).isZero();
        assertThat(again.output())
            .as("every key exists with the same content")
            .contains(from.dbSize() - 1 + " keys already existed with identical content");
        cluster.assertReplicasAgree();
      });
    }
  }

  private static RedisServer server(Path directory) throws IOException {
    return RedisServer.start(
        directory,
        "--enable-debug-command",
        "yes",
        "--save",
        "",
        "--maxmemory-policy",
        "allkeys-lfu");
  }

  private static Jedis jedis(InetSocketAddress address) {
    return new Jedis(
        new HostAndPort(address.getHostString(), address.getPort()),
        DefaultJedisClientConfig.builder().socketTimeoutMillis(SOCKET_MILLIS).build());
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  private static Object call(Jedis jedis, String command, byte[]... args) {
    ProtocolCommand name = () -> bytes(command);
    return jedis.sendCommand(name, args);
  }

  private static Object call(Jedis jedis, String command, String... args) {
    return call(jedis, command, Arrays.stream(args).map(ImportTest::bytes).toArray(byte[][]::new));
  }

  // ---------------------------------------------------------------- test data

  /**
   * Writes all types in all encodings, TTLs, large values, and an expired key that must be skipped.
   */
  private static void fill(Jedis redis, Random random) {
    redis.set("int", "12345");
    redis.set("embedded", "a short string");
    redis.set("compressible", "abc".repeat(10_000));
    byte[] noise = new byte[3_000_000];
    random.nextBytes(noise);
    redis.set(bytes("noise"), noise);
    redis.set("empty", "");
    redis.setbit("bits", 1_000_000, true);
    redis.pfadd("hll", "a", "b", "c");
    redis.rpush("list small", "a", "1", "-70000", "x".repeat(100));
    redis.rpush("list nodes", "x".repeat(20_000), "y".repeat(9_000), "z");
    redis.sadd("set ints", "1", "-5", "70000", "99999999999");
    redis.sadd("set words", "a", "b", "c");
    redis.zadd("zset small", Map.of("a", 1.5, "b", -1e300, "c", Double.POSITIVE_INFINITY));
    redis.hset("hash small", Map.of("f", "v", "g", "17"));
    redis.hset("hash long", Map.of("f", "v".repeat(1000)));
    stream(redis, "stream small", 50);
    stream(redis, "stream large", 60_000);
    redis.set("expired", "v");
    call(redis, "DEBUG", "SET-ACTIVE-EXPIRE", "0");
    // With a shorter TTL, a busy Redis may find the key already expired and delete it.
    redis.pexpire("expired", 50);
    call(redis, "FUNCTION", "LOAD", LIBRARY);
    Pipeline pipeline = redis.pipelined();
    for (int i = 0; i < SMALL_KEYS; i++) {
      pipeline.set("key:" + i, "value:" + random.nextInt());
      if (i % 7 == 0) {
        pipeline.pexpireAt("key:" + i, FAR_FUTURE_MILLIS + i);
      }
    }
    for (int i = 0; i < 500; i++) {
      String[] many = new String[100];
      for (int j = 0; j < many.length; j++) {
        many[j] = i % 2 == 0 ? "element:" + random.nextInt() : "" + random.nextInt(100_000);
      }
      pipeline.rpush("lists:" + i, many);
      pipeline.sadd("sets:" + i, many);
      pipeline.hset("hashes:" + i, many[0], many[1]);
    }
    for (int i = 0; i < 300; i++) {
      String[] thousand = new String[1_000];
      for (int j = 0; j < thousand.length; j++) {
        thousand[j] = "e" + (i * 1_000 + j);
      }
      pipeline.rpush("list of many", thousand);
      if (i < 100) {
        pipeline.sadd("set of many", thousand);
        pipeline.hset("hash of many", "field:" + i, "v".repeat(9_000));
        for (int j = 0; j < 100; j++) {
          pipeline.zadd("zset of many", random.nextGaussian() * 1e6, "member:" + i + ":" + j);
          pipeline.hset("hash of many", "field:" + i + ":" + j, thousand[j]);
        }
      }
    }
    pipeline.sync();
    redis.pexpireAt("list of many", FAR_FUTURE_MILLIS);
  }

  private static void stream(Jedis redis, String key, int entries) {
    Pipeline pipeline = redis.pipelined();
    for (int i = 1; i <= entries; i++) {
      pipeline.sendCommand(
          () -> bytes("XADD"),
          bytes(key),
          bytes(i + "-" + i % 3),
          bytes("field"),
          bytes("value:" + i),
          bytes("filler"),
          bytes("x".repeat(80)));
    }
    pipeline.sync();
    call(redis, "XDEL", key, "7-1");
    call(redis, "XGROUP", "CREATE", key, "group", "0");
    call(redis, "XREADGROUP", "GROUP", "group", "me", "COUNT", "20", "STREAMS", key, ">");
    call(redis, "XACK", key, "group", "3-0");
    call(redis, "XGROUP", "CREATECONSUMER", key, "group", "idle");
  }

  // ---------------------------------------------------------------- import

  private static void assertBadFilesAreRejected(ProcessCluster cluster, Path dump, Path directory)
      throws IOException {
    byte[] whole = Files.readAllBytes(dump);
    Path bad = directory.resolve("bad.rdb");
    Files.write(bad, Arrays.copyOf(whole, whole.length / 2));
    Launcher.Result truncated = cluster.flotilla("import", bad.toString());
    assertThat(truncated.exitCode()).as(truncated.output()).isEqualTo(BAD_FILE);
    assertThat(truncated.output()).contains("ends in the middle").contains("Nothing was loaded");
    assertThat(offsetIn(truncated.output()))
        .as("offset of the truncated item, which starts before the end of the file")
        .isBetween(1L, whole.length / 2L);
    byte[] flipped = whole.clone();
    flipped[whole.length - 3] ^= 1;
    Files.write(bad, flipped);
    Launcher.Result damaged = cluster.flotilla("import", bad.toString());
    assertThat(damaged.exitCode()).as(damaged.output()).isEqualTo(BAD_FILE);
    assertThat(damaged.output()).contains("checksum");
    try (RedisClusterClient client = client(cluster)) {
      assertThat(client.exists("int")).isFalse();
    }
  }

  private static RedisClusterClient client(ProcessCluster cluster) {
    InetSocketAddress first = cluster.client(0);
    return RedisClusterClient.builder()
        .nodes(Set.of(new HostAndPort(first.getHostString(), first.getPort())))
        .clientConfig(DefaultJedisClientConfig.builder().socketTimeoutMillis(SOCKET_MILLIS).build())
        .build();
  }

  private static long offsetIn(String message) {
    Matcher matcher = AT_BYTE.matcher(message);
    assertThat(matcher.find()).as(message).isTrue();
    return Long.parseLong(matcher.group(1));
  }

  /** A running import process, with its output and checkpoint files. */
  private record Running(Process process, Path output, Path checkpoint) {
    static Running start(ProcessCluster cluster, Path dump, String... options) throws IOException {
      Path output = cluster.directory().resolve("import.out");
      Files.deleteIfExists(output);
      String[] args =
          Stream.concat(Stream.of("import", dump.toString()), Stream.of(options))
              .toArray(String[]::new);
      Process process = Launcher.start(cluster.directory(), output, Map.of(), args);
      return new Running(
          process, output, dump.resolveSibling(dump.getFileName() + ".flotilla-import"));
    }

    /**
     * Waits until this many bytes of the file are acknowledged, and checks that the import still
     * runs.
     */
    void awaitAcknowledged(long bytes) {
      Awaitility.await("the import is in progress")
          .pollInterval(20, TimeUnit.MILLISECONDS)
          .until(() -> !process.isAlive() || acknowledged() >= bytes);
      assertStillRunning();
    }

    /**
     * Reads the offset from the checkpoint, which is replaced atomically; -1 if there is none yet.
     */
    private long acknowledged() throws IOException {
      try {
        Matcher offset = OFFSET.matcher(Files.readString(checkpoint));
        return offset.find() ? Long.parseLong(offset.group(1)) : -1;
      } catch (NoSuchFileException none) {
        return -1;
      }
    }

    /** Otherwise the fault would come too late to affect the import. */
    void assertStillRunning() {
      assertThat(process.isAlive()).as("the import still runs: %s", readOutput()).isTrue();
    }

    void awaitDone() throws InterruptedException {
      assertThat(process.waitFor(5, TimeUnit.MINUTES)).as("the import exits").isTrue();
      assertThat(process.exitValue()).as(readOutput()).isZero();
      assertThat(readOutput()).contains("Loaded and acknowledged").contains("1 libraries");
      assertThat(checkpoint).doesNotExist();
    }

    private String readOutput() {
      try {
        return Files.readString(output);
      } catch (IOException e) {
        return e.toString();
      }
    }
  }

  private static void importWithLeaderKill(ProcessCluster cluster, Path dump) throws Exception {
    int victim = cluster.leaderOf(1);
    Running load = Running.start(cluster, dump);
    load.awaitAcknowledged(0);
    cluster.kill(victim);
    load.assertStillRunning();
    System.out.println("Import: SIGKILL of " + ProcessCluster.nameOf(victim));
    load.awaitDone();
    System.out.println("Import: " + load.readOutput());
    cluster.up();
    cluster.awaitSettled();
  }

  private static void importWithCommandKill(ProcessCluster cluster, Path dump) throws Exception {
    Running first = Running.start(cluster, dump);
    first.awaitAcknowledged(1);
    first.process.destroyForcibly();
    first.process.waitFor();
    System.out.println("Import: SIGKILL of the command at byte " + first.acknowledged());

    Launcher.Result without = cluster.flotilla("import", dump.toString());
    assertThat(without.exitCode()).as(without.output()).isEqualTo(REJECTED);
    assertThat(without.output()).contains("--resume");

    Running second = Running.start(cluster, dump, "--resume");
    second.awaitDone();
    System.out.println("Import: " + second.readOutput());
  }

  // ---------------------------------------------------------------- verification

  private static void compare(Jedis from, Jedis to, ProcessCluster cluster) {
    List<String> keys = new ArrayList<>(new TreeSet<>(from.keys("*")));
    keys.remove("expired");
    assertThat(keys).hasSizeGreaterThan(SMALL_KEYS);
    List<String> differences = new ArrayList<>();
    try (RedisClusterClient client = client(cluster)) {
      assertThat(client.exists("expired")).isFalse();
      for (int at = 0; at < keys.size(); at += BATCH_SIZE) {
        List<String> some = keys.subList(at, Math.min(keys.size(), at + BATCH_SIZE));
        compareBatch(from, to, client, some, differences);
      }
    }
    for (String key : List.of("stream small", "stream large")) {
      for (String[] subcommand :
          List.of(new String[] {"GROUPS", key}, new String[] {"STREAM", key})) {
        List<String> theirs = infoFields(call(from, "XINFO", subcommand));
        List<String> ours = infoFields(call(to, "XINFO", subcommand));
        if (!ours.equals(theirs)) {
          differences.add(key + ": " + ours + " instead of " + theirs);
        }
      }
      if (!text(call(to, "XPENDING", key, "group"))
          .equals(text(call(from, "XPENDING", key, "group")))) {
        differences.add(key + ": pending entries differ");
      }
    }
    assertThat(differences.stream().limit(SHOWN)).as("%d differ", differences.size()).isEmpty();
  }

  private static void compareBatch(
      Jedis from,
      Jedis to,
      RedisClusterClient client,
      List<String> keys,
      List<String> differences) {
    List<Response<byte[]>> payloads = new ArrayList<>();
    List<Response<Long>> ourExpirations = new ArrayList<>();
    try (ClusterPipeline pipeline = client.pipelined()) {
      for (String key : keys) {
        payloads.add(pipeline.dump(bytes(key)));
        ourExpirations.add(pipeline.pexpireTime(key));
      }
    }
    List<Response<Long>> theirExpirations = new ArrayList<>();
    try (Pipeline pipeline = from.pipelined()) {
      keys.forEach(key -> theirExpirations.add(pipeline.pexpireTime(key)));
    }
    List<Response<String>> restored = new ArrayList<>();
    try (Pipeline pipeline = to.pipelined()) {
      for (int i = 0; i < keys.size(); i++) {
        String key = keys.get(i);
        byte[] payload = replyOf(payloads.get(i), () -> client.dump(bytes(key)));
        long expiresAtMillis = replyOf(ourExpirations.get(i), () -> client.pexpireTime(key));
        if (expiresAtMillis != theirExpirations.get(i).get()) {
          differences.add(key + ": expiration time differs");
        }
        if (payload == null) {
          differences.add(key + ": is missing");
        } else { // the digest includes whether the key has a TTL
          RestoreParams absolute = RestoreParams.restoreParams().absTtl();
          restored.add(
              pipeline.restore(bytes(key), Math.max(0, expiresAtMillis), payload, absolute));
        }
      }
    }
    restored.forEach(Response::get);
    String[] args = Stream.concat(Stream.of("DIGEST-VALUE"), keys.stream()).toArray(String[]::new);
    List<?> theirs = (List<?>) call(from, "DEBUG", args);
    List<?> ours = (List<?>) call(to, "DEBUG", args);
    assertThat(theirs).hasSameSizeAs(keys);
    for (int i = 0; i < keys.size(); i++) {
      if (!text(ours.get(i)).equals(text(theirs.get(i)))) {
        differences.add(
            keys.get(i) + ": " + text(ours.get(i)) + " instead of " + text(theirs.get(i)));
      }
    }
  }

  /** A pipeline does not follow redirects after a leader change, but a single call does. */
  private static <T> T replyOf(Response<T> piped, Supplier<T> retry) {
    try {
      return piped.get();
    } catch (JedisRedirectionException moved) {
      return retry.get();
    }
  }

  /** Returns the XINFO fields of a stream, except those about its layout and those new in 8.6. */
  private static List<String> infoFields(Object reply) {
    List<String> infoFields = new ArrayList<>();
    List<?> cells = (List<?>) reply;
    for (int i = 0; i + 1 < cells.size(); i += 2) {
      String name = text(cells.get(i));
      if (!name.matches("(radix-tree|idmp|pids|iids)-.*")) {
        infoFields.add(name + "=" + text(cells.get(i + 1)));
      }
    }
    return cells.size() == 1 ? List.of(text(cells)) : infoFields;
  }

  private static String text(Object reply) {
    return switch (reply) {
      case null -> "nil";
      case byte[] bytes -> new String(bytes, StandardCharsets.ISO_8859_1);
      case List<?> list -> list.stream().map(ImportTest::text).toList().toString();
      default -> reply.toString();
    };
  }
}
