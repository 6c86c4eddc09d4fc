package io.flotilla.statemachine.coordinator;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.UnloggedRead;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.coordinator.SimulatedCluster.Fate;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.ListingStamp;
import io.flotilla.statemachine.transactions.StampedParts;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * Reads the shards at different times while tokens are renamed across them, messages are reordered
 * and lost, coordinators die, leaders change and slots move. Whatever {@link StampedParts} accepts
 * must have each token once.
 */
final class ListingSimulationTest {
  private static final int STEPS = 1500;
  private static final List<String> TAGS = List.of("a", "b", "c", "d", "e", "f");
  private static final List<String> TOKENS = List.of("x", "y");

  private int accepted;
  private int rightlyRejected;

  private final class Run {
    final Random random;
    final SimulatedCluster cluster;
    final Map<ShardId, Long> known = new TreeMap<>();
    final List<Listing> listings = new ArrayList<>();
    @Nullable BooleanSupplier move;

    /** Like a search, it asks again for the slots that no part has had. */
    final class Listing {
      final StampedParts parts = new StampedParts(new TreeMap<>(known));
      final List<String> found = new ArrayList<>();
      SlotSet missing = SlotSet.ALL;

      void read(SimulatedShard shard) {
        ListingStamp stamp =
            ListingStamp.of(shard.leader.transactions().stamps().ofDatabase().toReply());
        SlotSet slots = stamp.served().intersection(missing);
        if (slots.isEmpty()) {
          return;
        }
        parts.add(shard.id, stamp);
        missing = missing.minus(slots);
        for (String token : TOKENS) {
          for (String tag : TAGS) {
            if (slots.has(HashSlot.of(Ascii.bytes(tag))) && exists(shard, key(tag, token))) {
              found.add(token);
            }
          }
        }
      }

      boolean end() {
        known.putAll(parts.indexes());
        boolean hasEachOnce = found.stream().sorted().toList().equals(TOKENS);
        if (parts.isWhole()) {
          assertThat(hasEachOnce).as("an accepted listing has %s", found).isTrue();
          accepted++;
        } else if (!hasEachOnce) {
          rightlyRejected++;
        }
        return parts.isWhole();
      }
    }

    Run(long seed, SimulatedCluster cluster) {
      this.random = new Random(seed);
      this.cluster = cluster;
      TOKENS.forEach(token -> cluster.ownerOf("a").run("SET " + key("a", token) + " v"));
    }

    void step() {
      SimulatedShard shard = pick(cluster.members);
      int choice = random.nextInt(200);
      if (choice < 20 && cluster.clients.size() < 3) {
        rename();
      } else if (choice < 50) {
        list(shard);
      } else if (choice < 52) {
        cluster.resolve(shard);
      } else if (choice < 54) {
        shard.rebuildFollower();
        shard.failOver();
      } else if (choice < 55 && !cluster.clients.isEmpty()) {
        pick(cluster.clients).kill();
      } else if (choice < 60) {
        moveSlot(shard);
      } else if (!cluster.inFlight.isEmpty()) {
        cluster.deliver(
            pick(cluster.inFlight),
            random.nextInt(20) > 0 ? Fate.DELIVERED : pick(List.of(Fate.values())));
      }
      cluster.wake();
    }

    /** The first key determines the home, which thus need not have any of the writes. */
    void rename() {
      String token = pick(TOKENS);
      for (String tag : TAGS) {
        String from = key(tag, token);
        if (exists(cluster.ownerOf(from), from)) {
          String to = key(pick(TAGS), token);
          String script =
              "EVAL return(redis.call('RENAME',KEYS[2],KEYS[3])) 3 %s %s %s"
                  .formatted(pick(TAGS), from, to);
          if (cluster.ownerOf(from).equals(cluster.ownerOf(to)) && move == null) {
            cluster.ownerOf(from).run("RENAME " + from + " " + to);
          } else {
            cluster.start(random.nextBoolean() ? script : "RENAME " + from + " " + to);
          }
          return;
        }
      }
    }

    void list(SimulatedShard shard) {
      if (listings.size() < 3) {
        listings.add(new Listing());
      }
      Listing listing = pick(listings);
      listing.read(shard);
      if (listing.missing.isEmpty()) {
        listings.remove(listing);
        listing.end();
      }
    }

    void moveSlot(SimulatedShard to) {
      String tag = pick(TAGS);
      if (move != null) {
        move = move.getAsBoolean() ? null : move;
      } else if (!cluster.ownerOf(tag).equals(to)) {
        move = cluster.beginMove(tag, to);
      }
    }

    /** Once nothing commits, the second attempt at the latest succeeds. */
    void heal() {
      cluster.deliverAll();
      while (cluster.hasOpenTransactions()) {
        cluster.members.forEach(cluster::resolve);
        cluster.deliverAll();
      }
      assertThat(move == null || move.getAsBoolean()).as("the slot move ends").isTrue();
      var unused = listAtOnce();
      assertThat(listAtOnce()).as("a listing of a quiet cluster is accepted").isTrue();
    }

    boolean listAtOnce() {
      Listing listing = new Listing();
      cluster.members.forEach(listing::read);
      return listing.end();
    }

    <T> T pick(List<T> choices) {
      return choices.get(random.nextInt(choices.size()));
    }
  }

  private static String key(String tag, String token) {
    return "{" + tag + "}" + token;
  }

  private static boolean exists(SimulatedShard shard, String key) {
    byte[][] argv = Notation.arguments("EXISTS " + key);
    UnloggedRead despiteLocks = new UnloggedRead().ignoresLocks(true);
    return Reply.ONE.equals(
        shard.leader.read(
            despiteLocks, requireNonNull(SimulatedShard.TABLE.find(argv)), argv, 0, 0));
  }

  @Test
  void acceptedListingsShowNoPartOfATransaction() {
    int runs = TestScale.of(20);
    for (int i = 0; i < runs; i++) {
      long seed = TestSeed.get() * 1_000_000 + i;
      try (SimulatedCluster cluster = new SimulatedCluster()) {
        Run run = new Run(seed, cluster);
        for (int step = 0; step < STEPS; step++) {
          run.step();
        }
        run.heal();
      } catch (AssertionError | RuntimeException e) {
        throw new AssertionError("simulation seed " + seed, e);
      }
    }
    assertThat(accepted).as("accepted listings").isGreaterThan(3 * runs);
    assertThat(rightlyRejected).as("listings with part of a transaction").isGreaterThan(runs);
  }

  @Test
  void undecidedLocksDoNotPreventAListing() {
    try (SimulatedCluster cluster = new SimulatedCluster()) {
      Run run = new Run(1, cluster);
      cluster.start("RENAME {a}x {b}x");
      cluster.deliverUnless(message -> message.kind() == TransactionStep.Kind.DECIDE);
      assertThat(run.listAtOnce()).isTrue();
      cluster.deliverUnless(message -> message.kind() == TransactionStep.Kind.COMMIT);
      assertThat(run.listAtOnce()).isFalse();
      cluster.deliverUnless(message -> message.kind() == TransactionStep.Kind.FORGET);
      assertThat(run.listAtOnce()).isTrue();
    }
  }
}
