package io.flotilla.search.replica;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.coordinator.DisturbedCluster;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Compares every view with a scan of its shard by ordinary reads. Indexer steps and searches run
 * between any two log entries, amid transactions, expiration, eviction, slot moves, snapshots and
 * restarts with stale or damaged files.
 */
@Tag("slow")
final class IndexSimulationTest {
  private static final int OPERATIONS = 1200;
  private static final List<String> KEYS =
      IntStream.range(0, 30).mapToObj(i -> (i < 26 ? "d:{" : "x:{") + i % 7 + "}" + i).toList();
  private static final Pattern JSON_FIELD = Pattern.compile("\"([tn])\":\"?(\\w+)");

  /** A % is a key, a # a digit, and an & a value that is too long for a packed hash. */
  private static final List<String> WRITES =
      """
      HSET % t g# n #
      HSET % t g# n #
      HSET % t g# n # filler &
      HSET % n invalid
      HSETNX % t g#
      HINCRBY % n #
      HINCRBYFLOAT % n #
      HDEL % n
      HGETDEL % FIELDS 1 t
      HSETEX % PX #1 FIELDS 2 t g# n #
      HPEXPIRE % #1 FIELDS 1 t
      HGETEX % PX #1 FIELDS 1 n
      HPERSIST % FIELDS 2 t n
      JSON.SET % $ "{\\"t\\":\\"g#\\",\\"n\\":#}"
      JSON.SET % $ "{\\"t\\":\\"g#\\",\\"n\\":#}"
      JSON.MSET % $.n # % $.n #
      JSON.MERGE % $ "{\\"n\\":#}"
      JSON.NUMINCRBY % $.n #
      JSON.STRAPPEND % $.t "\\"x\\""
      JSON.DEL % $.t
      JSON.CLEAR % $
      SET % string PX #1
      DEL % %
      PEXPIRE % #1
      PERSIST %
      RENAME % %
      COPY % % REPLACE
      MOVE % 1
      SUNIONSTORE % missing
      EVAL "return redis.call('RESTORE', KEYS[2], 0, redis.call('DUMP', KEYS[1]), 'REPLACE')" 2 % %
      EVAL "redis.pcall('HINCRBY', KEYS[1], 'n', 1) return redis.call('DEL', ARGV[1])" 1 % %
      """
          .lines()
          .toList();

  private final Random random = new Random();
  private final List<SimulatedReplica> replicas = new ArrayList<>();
  private final List<CompletableFuture<?>> checks = new ArrayList<>();
  private final DisturbedCluster cluster = new DisturbedCluster(random, this::betweenEntries);
  private int comparedDocuments;

  static LongStream seeds() {
    return LongStream.range(0, Math.max(2, TestScale.of(3)))
        .map(run -> 1000 * TestSeed.get() + run);
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void everySearchEqualsAScan(long seed, @TempDir Path root) throws IOException {
    random.setSeed(seed);
    // With little memory, the dirty keys overflow and a capture has one or two values.
    for (int shard = 0; shard < 3; shard++) {
      replicas.add(new SimulatedReplica(cluster, shard, root, shard == seed % 3 ? 400 : 1 << 20));
    }
    for (int i = 0; i < OPERATIONS; i++) {
      operate(pick(replicas));
    }
    for (SimulatedReplica replica : replicas) {
      replica.close();
      assertThat(replica.failures).isEmpty();
    }
    checks.forEach(CompletableFuture::join);
    assertThat(comparedDocuments).isGreaterThan(OPERATIONS / 10);
  }

  private void operate(SimulatedReplica replica) throws IOException {
    replica.nanos += 50_000_000;
    switch (random.nextInt(10)) {
      case 0, 1 -> cluster.disturb(pick(KEYS));
      case 2 -> replica.applyClockEntry();
      case 3 ->
          cluster.runTransaction(
              List.of(write(), write(), write()), () -> cluster.disturb(pick(KEYS)));
      default -> cluster.run(write());
    }
    switch (random.nextInt(150)) {
      case 0 -> cluster.snapshot(replica.shard).run();
      case 1 -> replica.restart();
      case 2 -> {
        replica.restart();
        damageFile(replica.directory);
      }
      default -> betweenEntries();
    }
  }

  private String write() {
    return Pattern.compile("[%#&]")
        .matcher(pick(WRITES))
        .replaceAll(match ->
            switch (match.group()) {
              case "%" -> pick(KEYS);
              case "#" -> Integer.toString(1 + random.nextInt(9));
              default -> "v".repeat(600);
            });
  }

  private void damageFile(Path directory) throws IOException {
    try (Stream<Path> paths = Files.walk(Files.createDirectories(directory))) {
      List<Path> files =
          paths
              .filter(each -> Files.isRegularFile(each) && each.toFile().length() > 0)
              .sorted()
              .toList();
      // Lucene's files vary between runs, so they must not affect the later choices.
      int choice = random.nextInt(Integer.MAX_VALUE);
      if (!files.isEmpty()) {
        Path file = files.get(choice % files.size());
        byte[] content = Files.readAllBytes(file);
        content[choice % content.length] ^= 0x55;
        Files.write(file, content);
      }
    }
  }

  private void betweenEntries() {
    SimulatedReplica replica = pick(replicas);
    switch (random.nextInt(6)) {
      case 0, 1 ->
          search(
              replica,
              random.nextInt(3) > 0 ? SimulatedReplica.HASHES : SimulatedReplica.DOCUMENTS);
      case 2 -> replica.step();
      default -> {}
    }
  }

  private void search(SimulatedReplica replica, long id) {
    int digit = random.nextInt(12);
    String query = digit > 7 ? "*" : "(@t:{g%d}) | (@n:[%d +inf])".formatted(digit, digit);
    Predicate<Map<String, String>> matches =
        fields ->
            digit > 7
                || fields.getOrDefault("t", "").equals("g" + digit)
                || Long.parseLong(fields.getOrDefault("n", "-1")) >= digit;
    SlotSet wanted =
        random.nextInt(4) > 0
            ? SlotSet.ALL
            : SlotSet.ALL.minus(SlotSet.of(IntStream.of(slotOf(pick(KEYS)))));
    long startMillis = cluster.nowMillis();
    checks.add(
        replica
            .request(id, wanted)
            .handle((view, failure) -> {
              if (view == null) {
                return assertThat(failure).isInstanceOf(CancellationException.class);
              }
              Map<String, Map<String, String>> expected = new TreeMap<>();
              for (String key : KEYS) {
                boolean served =
                    wanted.has(slotOf(key)) && cluster.leader(replica.shard).owns(slotOf(key));
                assertThat(view.slots().has(slotOf(key))).isEqualTo(served);
                if (served && key.startsWith("d:")) {
                  read(replica.shard, id, key, startMillis)
                      .filter(matches)
                      .ifPresent(fields -> expected.put(key, fields));
                }
              }
              comparedDocuments += expected.size();
              return assertThat(SimulatedReplica.search(id, view, query))
                  .as(query)
                  .isEqualTo(expected);
            }));
    replica.step();
  }

  /** The indexed fields of a key, unless it is absent, has another type or cannot be indexed. */
  private Optional<Map<String, String>> read(int shard, long id, String key, long nowMillis) {
    String line = (id == SimulatedReplica.HASHES ? "HGETALL " : "JSON.GET ") + key;
    Reply reply = requireNonNull(cluster.peek(shard, line, 0));
    Map<String, String> fields = new TreeMap<>();
    if (reply instanceof Reply.Bulk json) {
      JSON_FIELD
          .matcher(SimulatedReplica.text(json))
          .results()
          .forEach(each -> fields.put(each.group(1), each.group(2)));
    } else if (reply instanceof Reply.Map hash && !hash.keysAndValues().isEmpty()) {
      fields.putAll(SimulatedReplica.fields(hash));
      fields.remove("filler");
    } else {
      return Optional.empty();
    }
    assertThat(cluster.peek(shard, line, nowMillis))
        .as("%s expired before the search", key)
        .isNotNull();
    return fields.containsValue("invalid") ? Optional.empty() : Optional.of(fields);
  }

  private static int slotOf(String key) {
    return HashSlot.of(Ascii.bytes(key));
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
