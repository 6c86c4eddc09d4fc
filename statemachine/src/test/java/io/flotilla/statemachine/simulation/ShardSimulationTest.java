package io.flotilla.statemachine.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Runs thousands of histories of one shard, with random commands, crashes, restarts, snapshots,
 * installs, elections and clock skew. A failure prints its seed. {@link ModelShard} compares the
 * replicas with each other; this test compares them with a reference model of keys with TTLs: reads
 * reflect the log, and a key that was seen as expired never reappears.
 *
 * <p>It runs {@code -Dsimulation.seeds} consecutive seeds, starting at {@code -Dtests.seed}.
 */
class ShardSimulationTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final Command GET = Objects.requireNonNull(TABLE.find(Ascii.bytes("get")));
  private static final NodeId NODE = new NodeId("bb".repeat(20));
  private static final int SEEDS = TestScale.of(1000);
  private static final int STEPS = 160;

  @Test
  void replicasAgreeAndReadsMatchModelInEveryHistory() {
    long first = TestSeed.get();
    long seeds = Long.getLong("simulation.seeds", SEEDS);
    long checks = 0;
    long reads = 0;
    long expiries = 0;
    long served = 0;
    for (long i = 0; i < seeds; i++) {
      History history = new History(first + i);
      try {
        history.run();
      } catch (AssertionError | RuntimeException e) {
        throw new AssertionError("repeat with -Dtests.seed=" + (first + i), e);
      }
      checks += history.shard.checksAgreed();
      reads += history.reads;
      expiries += history.seenExpired;
      served += history.queue.served();
    }
    if (seeds >= SEEDS) {
      assertThat(checks).as("checks").isGreaterThan(seeds);
      assertThat(reads).as("reads").isGreaterThan(seeds);
      assertThat(expiries).as("keys that a read saw expire").isGreaterThan(seeds / 10);
      assertThat(served).as("waiters that were served").isGreaterThan(seeds / 10);
    }
  }

  /** A key in the reference model. */
  private record ModelEntry(String value, long expiresAt) {}

  private static final class History {
    final Random random;
    final ModelShard shard;
    final ModelQueue queue;
    final RandomHistory others;
    final Map<String, ModelEntry> model = new HashMap<>();
    final Map<String, ModelEntry> gone = new HashMap<>();
    long wall = 10_000_000;
    long lastTimestamp;
    long number;
    long reads;
    long seenExpired;

    History(long seed) {
      random = new Random(seed);
      shard = new ModelShard(TABLE, 3);
      queue = new ModelQueue(shard);
      others = new RandomHistory(TABLE, random, Set.of("flushall", "flushdb"));
      others.initialEntries().forEach(shard::commit);
      for (int i = 0; i < shard.size(); i++) {
        shard.replica(i).skewMillis = random.nextInt(400) - 200L;
      }
    }

    void run() {
      for (int step = 0; step < STEPS; step++) {
        wall += random.nextInt(30);
        ModelShard.Replica any = shard.replica(random.nextInt(shard.size()));
        switch (random.nextInt(19)) {
          case 0 -> elect();
          case 1 -> any.crash();
          case 2 -> any.beginSnapshot();
          case 3 -> any.finishSnapshot();
          case 4 -> any.install(shard.replica(random.nextInt(shard.size())));
          case 5 -> shard.commit(new LogEntry.Check(timestamp(), ++number));
          case 6, 7 -> shard.commit(others.next());
          case 8, 9, 10 -> write();
          case 11, 12 -> read();
          case 13 -> any.step(1 + random.nextInt(10));
          case 14, 15, 16 -> queue.step(random, timestamp());
          default -> any.maybeApply();
        }
      }
      long last = shard.commit(new LogEntry.Check(timestamp(), ++number));
      for (int i = 0; i < shard.size(); i++) {
        shard.replica(i).catchUp();
        while (shard.replica(i).machine().step(100)) {
          assertThat(shard.replica(i).machine().appliedIndex()).isEqualTo(last);
        }
      }
    }

    /**
     * A new leader's time starts at the replicated clock or its own clock, whichever is later
     * (docs/architecture.md#determinism).
     */
    private void elect() {
      shard.elect(random.nextInt(shard.size()));
      shard.leader().catchUp();
      queue.elected();
      lastTimestamp = shard.leader().machine().replicatedTimeMillis();
    }

    private long timestamp() {
      lastTimestamp = Math.max(lastTimestamp, wall + shard.leader().skewMillis);
      return lastTimestamp;
    }

    private void write() {
      String key = "{t}" + random.nextInt(4);
      String value = "v" + ++number;
      long timestamp = timestamp();
      long ttlMillis = 1L + random.nextInt(120);
      boolean expires = random.nextBoolean();
      byte[][] argv =
          expires ? argv("SET", key, value, "PX", "" + ttlMillis) : argv("SET", key, value);
      shard.commit(
          new LogEntry.Batch(
              new BatchId(NODE, 2, number), timestamp, List.of(new BatchItem.Single(argv))));
      shard.leader().catchUp();
      long replicatedTime = shard.leader().machine().replicatedTimeMillis();
      model.put(key, new ModelEntry(value, expires ? replicatedTime + ttlMillis : Long.MAX_VALUE));
      gone.remove(key);
    }

    /** A read at the leader, applied up to the end of the log, as the node runs it. */
    private void read() {
      String key = "{t}" + random.nextInt(4);
      ModelShard.Replica leader = shard.leader();
      leader.catchUp();
      long now = Math.max(timestamp(), leader.machine().replicatedTimeMillis());
      Reply reply = leader.machine().read(GET, argv("GET", key), now, 1);
      if (reply == null) {
        shard.commit(new LogEntry.Advance(now));
        leader.catchUp();
        reply = leader.machine().read(GET, argv("GET", key), now, 1);
        assertThat(reply).as("a read succeeds once the clock has advanced to its time").isNotNull();
      }
      reads++;
      ModelEntry known = model.get(key);
      boolean exists = known != null && known.expiresAt > now && !gone.containsKey(key);
      assertThat(Shown.reply(Objects.requireNonNull(reply)))
          .as("GET %s at %s, model %s", key, now, known)
          .isEqualTo(exists ? "\"" + Objects.requireNonNull(known).value + "\"" : "Nil[]");
      if (known != null && !exists && gone.put(key, known) == null) {
        seenExpired++;
      }
    }

    private static byte[][] argv(String... args) {
      byte[][] argv = new byte[args.length][];
      for (int i = 0; i < argv.length; i++) {
        argv[i] = Ascii.bytes(args[i]);
      }
      return argv;
    }
  }
}
