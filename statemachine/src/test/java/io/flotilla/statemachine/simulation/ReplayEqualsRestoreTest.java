package io.flotilla.statemachine.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.ConsistencyCheckResult;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

/**
 * Tests determinism over random histories of all commands: a replica restored from a snapshot
 * behaves exactly like one that replayed the log, and a log replayed twice gives the same replies
 * and state.
 */
class ReplayEqualsRestoreTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final long GROUP = 42;

  /** A state machine with the last digest that it reported. */
  private static final class Replica {
    final AtomicReference<ConsistencyCheckResult> last = new AtomicReference<>();
    final ShardStateMachine machine = new ShardStateMachine(TABLE, GROUP, last::set);
    long index;

    List<String> apply(LogEntry entry) {
      return Shown.replies(machine.apply(1, index++, entry));
    }

    String digest() {
      apply(new LogEntry.Check(0, index));
      while (machine.step(1000)) {
        assertThat(machine.hasWork()).isTrue();
      }
      return last.get().digest();
    }
  }

  @Property(tries = 200)
  void restoredReplicaMatchesReplayedReplica(@ForAll long seed) throws IOException {
    Random random = new Random(seed);
    RandomHistory history = new RandomHistory(TABLE, random);
    compareRestoredWithReplayed(random, history.initialEntries(), machine -> history.next());
  }

  @Property(tries = 150)
  void restoredReplicaMatchesAcrossSwapsMovesAndEvictions(@ForAll long seed) throws IOException {
    Random random = new Random(seed);
    RandomHistory history = new RandomHistory(TABLE, random);
    List<LogEntry> initial = new ArrayList<>(history.initialEntries());
    PlainWorkload plain = new PlainWorkload(random, Scope.Mode.PLAIN, initial.size());
    initial.add(PlainWorkload.openSender());
    String policy = random.nextBoolean() ? "allkeys-random" : "volatile-ttl";
    initial.add(
        new LogEntry.Settle(
            0, Integer.MAX_VALUE, Map.of("maxmemory", "1", "maxmemory-policy", policy)));
    compareRestoredWithReplayed(
        random,
        initial,
        machine -> {
          long now = machine.replicatedTimeMillis();
          LogEntry entry =
              switch (random.nextInt(20)) {
                case 0 -> new LogEntry.Evict(now, machine.evictionCandidates(300, now));
                case 1 -> new LogEntry.Sweep(now, machine.due(now, 5));
                default -> plain.spread(history.next());
              };
          return EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(entry)));
        });
  }

  /** Runs a log whose later entries a leader with the given state proposes. */
  private static void compareRestoredWithReplayed(
      Random random, List<LogEntry> initial, Function<ShardStateMachine, LogEntry> next)
      throws IOException {
    Replica replayed = new Replica();
    List<LogEntry> log = new ArrayList<>(initial);
    log.forEach(replayed::apply);
    for (int i = random.nextInt(150); i > 0; i--) {
      log.add(next.apply(replayed.machine));
      replayed.apply(log.getLast());
    }

    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    replayed.machine.beginSnapshot(snapshot::writeBytes);
    final long indexAfterSnapshot = replayed.index;
    List<LogEntry> rest = new ArrayList<>();
    List<List<String>> replies = new ArrayList<>();
    for (int i = 0; i < 60; i++) {
      LogEntry entry = next.apply(replayed.machine);
      rest.add(entry);
      replies.add(
          replayed.apply(entry)); // the snapshot is written while the shard keeps applying entries
      if (random.nextInt(3) == 0) {
        replayed.machine.step(1 + random.nextInt(5));
      }
    }
    while (replayed.machine.step(3)) {
      assertThat(replayed.machine.hasWork()).isTrue();
    }

    Replica restored = new Replica();
    restored.machine.restore(new ByteArrayInputStream(snapshot.toByteArray()));
    assertThat(restored.machine.appliedIndex()).isEqualTo(indexAfterSnapshot - 1);
    restored.index = indexAfterSnapshot;
    for (int i = 0; i < rest.size(); i++) {
      assertThat(restored.apply(rest.get(i)))
          .as("replies of entry %s, %s", i, rest.get(i))
          .isEqualTo(replies.get(i));
    }
    assertThat(restored.digest()).isEqualTo(replayed.digest());
    assertThat(restored.machine.bytes()).isEqualTo(replayed.machine.bytes());

    Replica again = new Replica();
    log.forEach(again::apply);
    rest.forEach(again::apply);
    assertThat(again.digest()).isEqualTo(replayed.last.get().digest());
  }

  /**
   * Large keys span many chunks and are written to between them. The snapshot is still exact, the
   * digest does not depend on the step sizes, and no chunk is large.
   */
  @Property(tries = 60)
  void largeKeysAreSnapshottedExactlyDuringWrites(@ForAll long seed) throws IOException {
    Random random = new Random(seed);
    RandomHistory history =
        new RandomHistory(TABLE, random, Set.of("flushall", "flushdb", "sort", "lcs"));
    List<LogEntry> log = new ArrayList<>(history.initialEntries());
    log.addAll(history.largeKeys());
    Replica walked = new Replica();
    Replica whole = new Replica();
    log.forEach(walked::apply);
    log.forEach(whole::apply);
    assertThat(walked.digest()).isEqualTo(whole.digest());

    List<byte[]> chunks = new ArrayList<>();
    walked.machine.beginSnapshot(chunks::add);
    long checked = walked.index;
    walked.apply(new LogEntry.Check(0, checked));
    whole.digest();
    for (int i = 0; walked.machine.hasWork(); i++) {
      if (i < 200) {
        walked.apply(history.next());
      }
      walked.machine.step(1 + random.nextInt(100_000));
    }
    assertThat(walked.last.get().index()).isEqualTo(checked);
    assertThat(walked.last.get().digest()).isEqualTo(whole.last.get().digest());
    assertThat(chunks).as("seed %s", seed).allMatch(chunk -> chunk.length < 600_000);

    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    chunks.forEach(snapshot::writeBytes);
    Replica restored = new Replica();
    restored.machine.restore(new ByteArrayInputStream(snapshot.toByteArray()));
    restored.index = checked;
    assertThat(restored.digest()).isEqualTo(whole.last.get().digest());
    assertThat(restored.machine.bytes()).isEqualTo(whole.machine.bytes());
  }

  /** A corrupt snapshot is rejected, and no part of it or of the old state remains. */
  @Property(tries = 150)
  void corruptSnapshotIsRejectedAndLeavesEmptyState(@ForAll long seed) throws IOException {
    Random random = new Random(seed);
    RandomHistory history = new RandomHistory(TABLE, random);
    Replica replica = new Replica();
    history.initialEntries().forEach(replica::apply);
    for (int i = 0; i < 60; i++) {
      replica.apply(history.next());
    }
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    replica.machine.beginSnapshot(snapshot::writeBytes);
    while (replica.machine.step(100)) {
      assertThat(replica.machine.hasWork()).isTrue();
    }
    byte[] bytes = snapshot.toByteArray();
    byte[] damaged;
    if (random.nextInt(3) == 0) {
      damaged = java.util.Arrays.copyOf(bytes, random.nextInt(bytes.length));
    } else {
      damaged = bytes.clone();
      damaged[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
    }
    Replica target = new Replica();
    List<LogEntry> log = new ArrayList<>(history.initialEntries());
    log.add(history.next());
    log.forEach(target::apply);
    boolean rejected = false;
    try {
      target.machine.restore(new ByteArrayInputStream(damaged));
    } catch (CorruptException expected) {
      rejected = true;
    }
    assertThat(rejected).as("a corrupt snapshot of %s bytes is rejected", bytes.length).isTrue();
    assertThat(target.machine.isInitialized()).isFalse();
    assertThat(target.machine.keys()).isZero();
    assertThat(target.machine.owned()).isEmpty();
  }
}
