package io.flotilla.statemachine.coordinator;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.coordinator.CoordinatedRequest.Kind;
import io.flotilla.statemachine.coordinator.SimulatedCluster.Fate;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * Runs concurrent requests while messages are reordered, lost and doubled, coordinators die,
 * resolvers fire at any time, leaders change, replicas install snapshots and slots move.
 *
 * <p>The reference is one shard that runs each request at its DECIDE. A read without locks must
 * match the reference at some instant between its start and its end.
 */
final class TransactionSimulationTest {
  private static final int STEPS = 400;
  private static final int MAX_CLIENTS = 5;
  private static final List<String> STRINGS = List.of("a", "b", "c", "d");
  private static final List<String> LISTS = List.of("{a}l", "{b}l", "{c}l");

  /** Uses a key that it does not declare. */
  private static final String SCRIPT =
      "\"return {redis.call('APPEND', KEYS[1], ARGV[1]), redis.call('GET', KEYS[2]), redis.call('APPEND', ARGV[2], ARGV[1])}\"";

  private static final String APPEND_TO_ALL =
      "\"local n = 0 for _, k in ipairs(redis.call('KEYS', '?')) do n = n + redis.call('APPEND', k, ARGV[1]) end return n\"";

  /** A request, with the replies that it may get. */
  private static final class Tracked {
    final Kind kind;

    /** Its commands on the reference. */
    final BatchItem.Transaction expected;

    final boolean isExec;
    final boolean readsOnly;
    final Set<String> allowed = new TreeSet<>();
    boolean tookEffect;

    Tracked(Kind kind, BatchItem.Transaction expected, boolean isExec, boolean readsOnly) {
      this.kind = kind;
      this.expected = expected;
      this.isExec = isExec;
      this.readsOnly = readsOnly;
    }
  }

  private static final class Run {
    final Random random;
    final SimulatedCluster cluster;
    final SimulatedShard reference = SimulatedShard.standalone();
    final Map<SimulatedClient, Tracked> open = new LinkedHashMap<>();
    final List<BatchItem.Watched> watched = new ArrayList<>();
    final List<BatchItem.Watched> watchedOnReference = new ArrayList<>();
    final List<ShardId> watchShards = new ArrayList<>();
    final Map<SimulatedClient, Tracked> all = new LinkedHashMap<>();
    final Set<Tracked> notRun = new LinkedHashSet<>();
    @Nullable BooleanSupplier move;
    int values;
    int commits;

    Run(long seed, SimulatedCluster cluster) {
      this.random = new Random(seed);
      this.cluster = cluster;
      cluster.onCommit = this::committed;
      // A copy may be missing, or come from the wrong shard and so be wrong.
      cluster.replicas =
          (shard, key) ->
              random.nextInt(4) == 0
                  ? null
                  : (random.nextBoolean() ? shard : pick(cluster.members))
                      .leader
                      .transactions()
                      .copy(key);
    }

    void run() {
      for (int step = 0; step < STEPS; step++) {
        step();
        checkEnded();
      }
      heal();
    }

    void step() {
      SimulatedShard shard = pick(cluster.members);
      int choice = random.nextInt(100);
      if (choice < 14 && open.size() < MAX_CLIENTS) {
        startRequest();
      } else if (choice < 20) {
        runOnOneShard();
      } else if (choice < 23) {
        watch(pick(STRINGS));
      } else if (choice < 25) {
        cluster.resolve(shard);
      } else if (choice < 26) {
        shard.failOver();
      } else if (choice < 28) {
        shard.rebuildFollower();
      } else if (choice < 29 && !open.isEmpty()) {
        pick(List.copyOf(open.keySet())).kill();
      } else if (choice < 32) {
        moveSlot(shard);
      } else if (!cluster.inFlight.isEmpty()) {
        SimulatedCluster.Message message = pick(cluster.inFlight);
        cluster.deliver(
            message, random.nextInt(12) > 0 ? Fate.DELIVERED : pick(List.of(Fate.values())));
      }
      cluster.wake();
    }

    void moveSlot(SimulatedShard to) {
      String key = pick(STRINGS);
      if (move != null) {
        move = move.getAsBoolean() ? null : move;
      } else if (!cluster.ownerOf(key).equals(to)
          && STRINGS.stream()
              .anyMatch(each ->
                  !each.equals(key) && cluster.ownerOf(each).equals(cluster.ownerOf(key)))) {
        move = cluster.beginMove(key, to);
      }
    }

    void watch(String key) {
      SimulatedShard owner = cluster.ownerOf(key);
      if (owner.read("WATCH " + key) instanceof Reply.Array token) {
        watched.add(watched(key, token));
        watchShards.add(owner.id);
        watchedOnReference.add(watched(key, (Reply.Array) reference.read("WATCH " + key)));
      }
    }

    static BatchItem.Watched watched(String key, Reply.Array token) {
      return new BatchItem.Watched(
          Ascii.bytes(key), ((Reply.Int) token.elements().getFirst()).value());
    }

    void runOnOneShard() {
      boolean string = random.nextBoolean();
      String key = pick(string ? STRINGS : LISTS);
      String line =
          (string
                  ? pick(List.of("APPEND %s %s", "GETDEL %s", "GET %s"))
                  : pick(List.of("RPUSH %s %s", "LPOP %s")))
              .formatted(key, value());
      Reply reply =
          line.startsWith("GET ")
              ? cluster.ownerOf(key).read(line)
              : cluster.ownerOf(key).run(line);
      if (!(reply instanceof Reply.Deferred)) {
        assertThat(Notation.inline(reply)).as(line).isEqualTo(Notation.inline(reference.run(line)));
        sampleReads();
      }
    }

    void startRequest() {
      String one = pick(STRINGS);
      String two = pick(STRINGS);
      switch (random.nextInt(16)) {
        case 0 ->
            start(Kind.ORDINARY, false, "MSET " + one + " " + value() + " " + two + " " + value());
        case 1, 2 -> start(Kind.ORDINARY, true, "MGET a b c d");
        case 3 -> start(Kind.ORDINARY, false, "RENAME " + one + " " + two);
        case 4 ->
            start(Kind.ORDINARY, false, "LMOVE " + pick(LISTS) + " " + pick(LISTS) + " LEFT RIGHT");
        case 5 ->
            start(
                Kind.ORDINARY,
                false,
                "EVAL " + SCRIPT + " 2 " + one + " " + two + " " + value() + " " + pick(STRINGS));
        case 6 -> start(Kind.BLOCKING, false, "BLPOP " + pick(LISTS) + " " + pick(LISTS) + " 0");
        case 7 ->
            start(
                Kind.PIPELINE,
                false,
                "APPEND " + one + " " + value(),
                "GET " + two,
                "RPUSH " + pick(LISTS) + " " + value());
        case 8 ->
            start(
                Kind.ORDINARY,
                true,
                "GET " + one,
                "LRANGE " + pick(LISTS) + " 0 -1",
                "LCS " + one + " " + two + " LEN");
        case 9 ->
            start(
                Kind.ORDINARY,
                false,
                random.nextInt(4) == 0 ? "FLUSHALL" : "DEL " + one + " " + two);
        case 10 ->
            start(
                Kind.GROUP,
                false,
                String.join(" ", "EVAL", SCRIPT, "2", one, two, value(), pick(STRINGS)),
                "RENAME " + two + " " + pick(STRINGS),
                String.join(" ", "EVAL", SCRIPT, "2", two, one, value(), pick(STRINGS)));
        case 13 ->
            start(
                Kind.ORDINARY,
                false,
                "GETDEL " + one,
                pick(List.of("FLUSHDB", "FLUSHALL", "KEYS " + two, "SCAN 0 COUNT 99 MATCH " + two)),
                "APPEND " + two + " " + value(),
                "DBSIZE");
        case 14 -> start(Kind.ORDINARY, false, "EVAL " + APPEND_TO_ALL + " 0 " + value());
        case 15 ->
            start(
                Kind.ORDINARY,
                false,
                "RPUSH {a}l " + one,
                "SORT {a}l BY * ALPHA LIMIT 0 3 DESC GET * STORE " + pick(LISTS));
        default ->
            start(
                Kind.ORDINARY,
                false,
                "APPEND " + one + " " + value(),
                "APPEND " + two + " " + value(),
                "MGET a b c d");
      }
    }

    void start(Kind kind, boolean readsOnly, String... lines) {
      List<byte[][]> commands = Stream.of(lines).map(Notation::arguments).toList();
      boolean isExec = kind == Kind.ORDINARY && lines.length > 1;
      boolean watches = isExec && !readsOnly;
      Tracked request =
          new Tracked(
              kind,
              new BatchItem.Transaction(
                  watches ? List.copyOf(watchedOnReference) : List.of(), commands),
              isExec,
              readsOnly);
      SimulatedClient client =
          isExec
              ? cluster.start(
                  kind,
                  watches ? List.copyOf(watchShards) : List.of(),
                  new BatchItem.Transaction(watches ? List.copyOf(watched) : List.of(), commands))
              : cluster.start(
                  kind,
                  List.of(),
                  commands.stream().map(BatchItem.Single::new).toArray(BatchItem[]::new));
      if (watches) {
        Stream.of(watched, watchedOnReference, watchShards).forEach(List::clear);
      }
      open.put(client, request);
      all.put(client, request);
      sampleReads();
    }

    void committed(SimulatedClient client) {
      Tracked request = requireNonNull(all.get(client));
      assertThat(request.tookEffect).as("a request ran twice").isFalse();
      assertThat(notRun)
          .as("a request ran after it was reported as not run")
          .doesNotContain(request);
      Reply reply = reference.run(0, request.expected);
      assertThat(reply)
          .as("a watched key changed before the commit")
          .isInstanceOf(Reply.Array.class);
      request.tookEffect =
          request.kind != Kind.BLOCKING
              || !((Reply.Array) reply).elements().contains(Reply.NIL_ARRAY);
      request.allowed.clear();
      request.allowed.add(Notation.inline(reply));
      commits++;
      sampleReads();
    }

    void sampleReads() {
      open.values().stream()
          .filter(each -> each.readsOnly && !each.tookEffect)
          .forEach(each -> each.allowed.add(Notation.inline(reference.run(0, each.expected))));
    }

    void checkEnded() {
      for (SimulatedClient client : open.keySet().stream().filter(each -> each.ended).toList()) {
        Tracked request = requireNonNull(open.remove(client));
        if (client.outcome instanceof Coordinator.Outcome.Replied replied
            && !replied.replies().contains(Reply.NIL_ARRAY)) {
          assertThat(request.allowed)
              .contains(
                  Notation.inline(
                      request.isExec
                          ? replied.replies().getFirst()
                          : Reply.array(replied.replies())));
          assertThat(request.readsOnly || request.tookEffect)
              .as("an acknowledged write was committed")
              .isTrue();
        } else if (!(client.outcome instanceof Coordinator.Outcome.Failed failed
            && failed.failure() == Shards.Failure.UNKNOWN)) {
          assertThat(request.tookEffect).as("%s after a commit", client.outcome).isFalse();
          notRun.add(request);
        }
      }
    }

    /** Without further faults, every request ends or blocks on empty lists, and no lock remains. */
    void heal() {
      cluster.deliverAll();
      for (int round = 0; cluster.hasOpenTransactions(); round++) {
        assertThat(round).as("rounds of resolution").isLessThan(20);
        cluster.members.forEach(cluster::resolve);
        cluster.deliverAll();
      }
      assertThat(move == null || move.getAsBoolean()).as("the slot move ends").isTrue();
      cluster.deliverAll();
      checkEnded();
      assertThat(cluster.inFlight).isEmpty();
      open.forEach((client, request) -> {
        assertThat(client.blocked).isTrue();
        assertThat(Notation.inline(reference.run(0, request.expected)))
            .as("a client missed its wake-up")
            .isEqualTo(Notation.inline(Reply.array(Reply.NIL_ARRAY)));
      });
      STRINGS.forEach(key -> assertSame(key, "GET " + key));
      LISTS.forEach(key -> assertSame(key, "LRANGE " + key + " 0 -1"));
      cluster.members.forEach(SimulatedShard::assertReplicasAgree);
    }

    void assertSame(String key, String line) {
      assertThat(Notation.inline(cluster.ownerOf(key).read(line)))
          .as(line)
          .isEqualTo(Notation.inline(reference.read(line)));
    }

    String value() {
      return "v" + ++values;
    }

    <T> T pick(List<T> choices) {
      return choices.get(random.nextInt(choices.size()));
    }
  }

  @Test
  void requestsAreStrictlySerializableAndRunAtMostOnce() {
    int runs = TestScale.of(100);
    int commits = 0;
    for (int i = 0; i < runs; i++) {
      long seed = TestSeed.get() * 1_000_000 + i;
      try (SimulatedCluster cluster = new SimulatedCluster()) {
        Run run = new Run(seed, cluster);
        run.run();
        commits += run.commits;
      } catch (AssertionError | RuntimeException e) {
        throw new AssertionError("simulation seed " + seed, e);
      }
    }
    assertThat(commits).as("commits").isGreaterThan(5 * runs);
  }
}
