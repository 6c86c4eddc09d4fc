package io.flotilla.statemachine.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.statemachine.apply.BlockedClientEffects.Effect;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.SlotExport;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.simulation.ReplicaTrio.Outcome;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * State that is in neither the log nor a snapshot makes replicas diverge, and shows only when they
 * reach the same index by different routes.
 *
 * <p>A slot moves between two shards, each a {@link ReplicaTrio}, under blocked clients, expiry,
 * eviction, scripts and locks. {@code -Dagreement.seeds=1000} runs more seeds.
 */
final class ReplicaAgreementSimulationTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final BatchId BATCH = new BatchId(new NodeId("aa".repeat(20)), 1, 1);
  private static final SlotSet SLOTS = SlotSet.of(IntStream.of(HashSlot.of(Ascii.bytes("k"))));
  private static final int MOVES = 4;

  /** These never block, and {@link ModuleTypesSimulationTest} covers them. */
  private static final Set<String> MODULE_COMMANDS =
      TABLE.all().stream()
          .map(Command::fullName)
          .filter(name -> name.contains("."))
          .collect(Collectors.toSet());

  /** Some events are rare, so the runs continue until all have occurred. */
  private static final int MAX_RUNS = 200;

  /** Events that the runs must have exercised. */
  private enum Event {
    CLIENT_SERVED,
    CLIENT_TIMED_OUT,
    CLIENT_DROPPED_BY_NEW_TERM,
    CLIENT_REDIRECTED_BY_MOVE,
    CLIENT_DEFERRED,
    COMMAND_DEFERRED,
    KEY_EXPIRED_UNDER_CLIENT,
    KEY_EVICTED_UNDER_CLIENT,
    READ_RIGHT_AFTER_EXPIRY,
    RESTART_RIGHT_AFTER_EXPIRY,
    SCRIPT_RAN,
    MOVE_COMMITTED,
    MOVE_ABORTED,
    COMMAND_MET_LOCK,
    FREEZE_MET_LOCK
  }

  @ParameterizedTest(name = "level {0}, then {1}")
  @CsvSource({"2, 2", "2, 3", "3, 3", "4, 5", "5, 5", "7, 7"})
  void replicasAgreeAfterEveryEntry(int firstLevel, int lastLevel) {
    Set<Event> seen = EnumSet.noneOf(Event.class);
    Set<Event> expected = EnumSet.allOf(Event.class);
    if (firstLevel < FeatureLevel.ENTRY_BUDGET) {
      expected.removeAll(Set.of(Event.CLIENT_DEFERRED, Event.COMMAND_DEFERRED));
    }
    if (firstLevel < FeatureLevel.CROSS_SHARD_TRANSACTIONS) {
      expected.removeAll(Set.of(Event.COMMAND_MET_LOCK, Event.FREEZE_MET_LOCK));
    } else { // The rarest events need several times as many runs, and the lower levels cover them.
      expected =
          EnumSet.of(
              Event.COMMAND_MET_LOCK,
              Event.FREEZE_MET_LOCK,
              Event.CLIENT_SERVED,
              Event.CLIENT_DEFERRED,
              Event.MOVE_COMMITTED);
    }
    int runs = Integer.getInteger("agreement.seeds", TestScale.of(15));
    for (int run = 0; run < runs || (run < MAX_RUNS && !seen.containsAll(expected)); run++) {
      long seed = TestSeed.get() + run;
      try {
        new Run(seed, seen).run(firstLevel, lastLevel);
      } catch (IOException | RuntimeException | AssertionError e) {
        throw new AssertionError("-Dtests.seed=" + seed + ": " + e, e);
      }
    }
    assertThat(seen).containsAll(expected);
  }

  private static final class Run {
    private final Random random;
    private final Random budgets;
    private final Set<Event> seen;
    private final RandomHistory history;
    private final BlockingWorkload workload;
    private final LockWorkload locks;
    private final List<Waiter.Name> blocked = new ArrayList<>();
    private ReplicaTrio owner = new ReplicaTrio(TABLE);
    private ReplicaTrio other = new ReplicaTrio(TABLE);
    private long nowMillis;
    private boolean justExpired;

    Run(long seed, Set<Event> seen) {
      this.random = new Random(seed);
      this.budgets = new Random(~seed);
      this.seen = seen;
      this.history = new RandomHistory(TABLE, random, MODULE_COMMANDS);
      this.workload = new BlockingWorkload(TABLE, history, random);
      this.locks = new LockWorkload(random);
    }

    void run(int firstLevel, int lastLevel) throws IOException {
      Map<String, String> cache = Map.of("maxmemory", "1", "maxmemory-policy", "allkeys-lru");
      for (ReplicaTrio shard : List.of(owner, other)) {
        commit(shard, new LogEntry.Genesis(0, new SipHash(3, 4)));
        commit(shard, new LogEntry.Raise(0, firstLevel));
        commit(shard, new LogEntry.Settle(0, Integer.MAX_VALUE, cache));
        if (firstLevel >= FeatureLevel.CROSS_SHARD_TRANSACTIONS) {
          commit(shard, LockWorkload.attach(shard.leader()));
        }
      }
      commit(owner, new LogEntry.Own(0, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
      for (int move = 1; move <= MOVES; move++) {
        steps(random.nextInt(120));
        if (move == MOVES / 2) {
          sweep();
          commit(owner, new LogEntry.Raise(nowMillis, lastLevel));
          commit(other, new LogEntry.Raise(nowMillis, lastLevel));
        }
        moveSlot(move);
      }
    }

    private void steps(int count) throws IOException {
      for (int i = 0; i < count; i++) {
        step();
      }
    }

    private void archive() throws IOException {
      ShardStateMachine leader = owner.leader();
      if (leader.featureLevel() >= FeatureLevel.ARCHIVE && random.nextInt(20) == 0) {
        long generation = leader.archiveState().getGeneration() + random.nextInt(2);
        long index = leader.appliedIndex() - random.nextInt(40);
        commit(owner, new LogEntry.Archived(nowMillis, generation, random.nextInt(8) != 0, index));
      }
    }

    /** The next entry has the old time again. */
    private void resetClock() throws IOException {
      ShardStateMachine leader = owner.leader();
      if (leader.featureLevel() >= FeatureLevel.CLOCK_RESET && random.nextInt(20) == 0) {
        commit(owner, new LogEntry.ResetClock(nowMillis / 2, leader.appliedTerm()));
      }
    }

    private void step() throws IOException {
      LogEntry anyEntry = history.next();
      nowMillis = Math.max(nowMillis, anyEntry.timestampMillis());
      BatchItem.LocalRead read = workload.read();
      owner.leader().read(read.command(), read.argv(), nowMillis, random.nextLong());
      List<ByteString> scripts = owner.leader().localScripts().takeUnproposed();
      if (!scripts.isEmpty()) {
        commit(owner, new LogEntry.Scripts(nowMillis, scripts));
      }
      archive();
      resetClock();
      switch (random.nextInt(40)) {
        case 0, 1, 2, 3, 4, 5, 6, 7, 8, 9 -> sweep();
        case 10, 11 -> evict();
        case 12, 13 -> timeOut();
        case 14, 15 -> commit(owner, anyEntry);
        case 16 -> {
          owner.newTerm();
          commit(owner, new LogEntry.Advance(nowMillis));
        }
        default -> batch();
      }
    }

    private void batch() throws IOException {
      List<BatchItem> items =
          justExpired && random.nextBoolean() ? workload.refill() : workload.items();
      note(
          Event.READ_RIGHT_AFTER_EXPIRY,
          justExpired && items.getFirst() instanceof BatchItem.LocalRead);
      justExpired = false;
      if (owner.leader().featureLevel() >= FeatureLevel.CROSS_SHARD_TRANSACTIONS
          && random.nextInt(3) == 0) {
        items = new ArrayList<>(items);
        items.add(random.nextInt(items.size() + 1), locks.next(owner.leader()));
      }
      note(Event.COMMAND_MET_LOCK, owner.leader().locks().mustWait(items.getFirst()));
      long index = owner.leader().appliedIndex() + 1;
      List<Reply> replies =
          commit(owner, new LogEntry.Batch(BATCH, nowMillis, items, budget())).replies();
      for (int position = 0; position < replies.size(); position++) {
        note(Event.SCRIPT_RAN, Shown.reply(replies.get(position)).equals("\"script\""));
        note(Event.COMMAND_DEFERRED, replies.get(position) instanceof Reply.Deferred);
        if (replies.get(position) instanceof Reply.Waits) {
          blocked.add(new Waiter.Name(index, position));
        }
      }
    }

    /** Returns a budget that is occasionally small enough for ordinary commands to exceed. */
    private EntryBudget budget() {
      return budgets.nextInt(4) > 0
          ? EntryBudget.UNLIMITED
          : new EntryBudget(
              budgets.nextInt(4000),
              budgets.nextInt(2000),
              budgets.nextInt(600),
              budgets.nextInt(80));
    }

    private void sweep() throws IOException {
      ShardStateMachine leader = owner.leader();
      boolean wasReady = leader.hasReadyKeys();
      nowMillis += random.nextInt(20);
      Outcome outcome = owner.commit(new LogEntry.Sweep(nowMillis, leader.due(nowMillis, 3)));
      justExpired |= !outcome.effects().isEmpty() || (leader.hasReadyKeys() && !wasReady);
      note(Event.KEY_EXPIRED_UNDER_CLIENT, justExpired);
      boolean restarted = maybeRestart(owner);
      note(Event.RESTART_RIGHT_AFTER_EXPIRY, justExpired && restarted);
    }

    private void evict() throws IOException {
      ShardStateMachine leader = owner.leader();
      long before = leader.evictedKeys();
      boolean wasReady = leader.hasReadyKeys();
      List<BatchItem.Watched> victims = leader.evictionCandidates(random.nextInt(2000), nowMillis);
      Outcome outcome = commit(owner, new LogEntry.Evict(nowMillis, victims));
      note(
          Event.KEY_EVICTED_UNDER_CLIENT,
          !wasReady && leader.evictedKeys() > before && !outcome.effects().isEmpty());
    }

    private void timeOut() throws IOException {
      blocked.removeIf(name -> !owner.leader().isBlocked(name));
      if (!blocked.isEmpty()) {
        commit(
            owner, new LogEntry.Withdraw(nowMillis, blocked.get(random.nextInt(blocked.size()))));
      }
    }

    private void moveSlot(int number) throws IOException {
      boolean committed;
      try {
        copySlot(number);
        committed = random.nextInt(3) > 0;
      } catch (SlotExport.ExportFailedException flushedMeanwhile) {
        committed = false;
      }
      owner.leader().moves().endExport();
      MoveStep finish =
          MoveStep.newBuilder()
              .setNumber(number)
              .setFinish(MoveStep.Finish.newBuilder().setEpoch(committed ? number + 1 : 0))
              .build();
      commit(owner, new LogEntry.Move(nowMillis, finish));
      commit(other, new LogEntry.Move(nowMillis, finish));
      seen.add(committed ? Event.MOVE_COMMITTED : Event.MOVE_ABORTED);
      if (committed) {
        ReplicaTrio source = owner;
        owner = other;
        other = source;
      }
    }

    private void copySlot(int number) throws IOException {
      SlotExport export = owner.leader().moves().beginExport(number, SLOTS);
      commit(other, new LogEntry.Move(nowMillis, export.openStep()));
      for (int untilFreeze = random.nextInt(6);
          !other.leader().moves().status(number).getSealed();
          untilFreeze--) {
        if (untilFreeze == 0) {
          MoveStep.Builder freeze =
              MoveStep.newBuilder()
                  .setNumber(number)
                  .setFreeze(MoveStep.Freeze.newBuilder().addAllSlots(EntryCodec.ranges(SLOTS)));
          commit(owner, new LogEntry.Move(nowMillis, freeze.build()));
          if (!owner.leader().moves().status(number).getTakesPart()) {
            seen.add(Event.FREEZE_MET_LOCK);
            commit(
                owner,
                new LogEntry.Batch(
                    BATCH, nowMillis, locks.aborts(owner.leader()), EntryBudget.UNLIMITED));
            commit(owner, new LogEntry.Move(nowMillis, freeze.build()));
          }
        }
        steps(random.nextInt(4));
        commit(other, new LogEntry.Move(nowMillis, export.next(1 + random.nextInt(2000))));
      }
    }

    private Outcome commit(ReplicaTrio shard, LogEntry entry) throws IOException {
      Outcome outcome = shard.commit(entry);
      for (Effect effect : outcome.effects()) {
        seen.add(
            switch (effect) {
              case Effect.Served served -> Event.CLIENT_SERVED;
              case Effect.Withdrawn withdrawn -> Event.CLIENT_TIMED_OUT;
              case Effect.Dropped dropped -> Event.CLIENT_DROPPED_BY_NEW_TERM;
              case Effect.Deferred deferred -> Event.CLIENT_DEFERRED;
              case Effect.Redirected redirected -> Event.CLIENT_REDIRECTED_BY_MOVE;
            });
      }
      maybeRestart(shard);
      return outcome;
    }

    /** Snapshots and restarts are likelier right after an expiry, where ready keys can be lost. */
    private boolean maybeRestart(ReplicaTrio shard) throws IOException {
      int oneIn = justExpired ? 2 : 10;
      if (random.nextInt(oneIn) == 0) {
        shard.takeSnapshot();
      }
      boolean restarts = random.nextInt(oneIn) == 0;
      if (restarts) {
        shard.restart();
      }
      return restarts;
    }

    private void note(Event event, boolean happened) {
      if (happened) {
        seen.add(event);
      }
    }
  }
}
