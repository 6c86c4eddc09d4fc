package io.flotilla.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.storage.SimulatedNode.Content;
import io.flotilla.node.raft.storage.SimulatedNode.Entry;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Cuts the power at every write of three logs and their journal, and again during recovery. The
 * node must start, with every acknowledged entry and without any that it had removed.
 *
 * <p>The seed determines the operations; how Ratis's threads interleave with them varies. {@code
 * -Djournal.seeds=N} runs more seeds.
 */
@Tag("slow")
final class JournalCrashTest {
  private static final int GROUPS = 3;
  private static final int STEPS = 150;

  /** One recovery in this many is itself interrupted at each of its writes. */
  private static final int INTERRUPTED_RECOVERIES = 25;

  private enum Operation {
    NEW_TERM,
    TRUNCATE,
    COMPACT,
    INSTALL,
    REMOVE
  }

  @TempDir Path dir;

  private final AtomicReference<@Nullable AssertionError> violation = new AtomicReference<>();
  private final Set<Operation> operations = new TreeSet<>();
  private Predicate<Path> skippedFsyncs = file -> false;
  private int crashes;
  private int crashesInRecovery;
  private int batches;

  static IntStream seeds() {
    return IntStream.range(0, Integer.getInteger("journal.seeds", TestScale.of(2)));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void acknowledgedEntriesSurviveCrashAtEveryWrite(int number) throws IOException {
    simulate(TestSeed.get() + number);

    assertThat(operations).containsExactly(Operation.values());
    assertThat(batches)
        .as("batches, which must wrap around the ring")
        .isGreaterThan(2 * SimulatedNode.LIMITS.ringBytes() / JournalFile.BLOCK_BYTES);
    assertThat(crashes).isGreaterThan(STEPS);
    assertThat(crashesInRecovery).isPositive();
  }

  @Test
  void journalWithoutFsyncIsDetected() {
    assertDetected(file -> file.endsWith(Journal.FILE_NAME));
  }

  /** Only the segments that are linked to the journal, so the logs' own fsyncs mostly remain. */
  @Test
  void checkpointWithoutFsyncIsDetected() {
    assertDetected(file ->
        file.getFileName().toString().startsWith("log_inprogress")
            && Files.exists(file.resolveSibling(JournalLink.FILE_NAME)));
  }

  @Test
  void linkWithoutFsyncIsDetected() {
    assertDetected(Files::isDirectory);
  }

  private void assertDetected(Predicate<Path> withoutFsync) {
    skippedFsyncs = withoutFsync;
    assertThatThrownBy(() -> simulate(TestSeed.get()))
        .isInstanceOf(AssertionError.class)
        .hasMessageContaining("after crash");
  }

  /** Runs a node until it crashes, and then another on the remains until it stops cleanly. */
  private void simulate(long seed) throws IOException {
    Random random = new Random(seed);
    Path second = dir.resolve("second");
    try (SimulatedNode node = new SimulatedNode(dir.resolve("first"))) {
      run(node, Map.of(), random, seed);
      node.disk.crashInto(second, random);
    }
    throwViolation();
    Map<GroupId, Content> recovered = SimulatedNode.read(second);
    try (SimulatedNode node = new SimulatedNode(second)) {
      run(node, recovered, random, seed);
    }
    throwViolation();
  }

  private void throwViolation() {
    AssertionError first = violation.get();
    if (first != null) {
      throw first;
    }
  }

  private void run(SimulatedNode node, Map<GroupId, Content> existing, Random random, long seed)
      throws IOException {
    for (int i = 0; i < GROUPS; i++) {
      GroupId group = new GroupId(new UUID(1, i));
      node.open(group, existing.getOrDefault(group, Content.empty()));
    }
    Random losses = new Random(random.nextLong());
    node.disk.skipFsyncs(skippedFsyncs);
    node.disk.onWrite(() -> crash(node, losses, seed));
    assertThat(node.journal.open()).isTrue();
    for (int step = 1; step <= STEPS && violation.get() == null; step++) {
      SimulatedNode.Log log = node.logs().get(random.nextInt(GROUPS));
      for (int n = 1 + random.nextInt(3); n > 0; n--) {
        boolean large = random.nextInt(25) == 0;
        log.append(large ? SimulatedNode.LIMITS.entryBytes() : 1 + random.nextInt(1500), random);
      }
      if (step % 10 == 0) {
        perform(Operation.values()[step / 10 % Operation.values().length], node, log, random);
      } else if (random.nextInt(3) == 0) {
        log.settle();
      } else if (random.nextInt(8) == 0) {
        node.journal.maintain();
        log.raiseMarker();
      }
    }
    batches += node.disk.fsyncs(Journal.FILE_NAME);
    assertThat(node.failures).isEmpty();
  }

  private void perform(
      Operation operation, SimulatedNode node, SimulatedNode.Log log, Random random)
      throws IOException {
    operations.add(operation);
    switch (operation) {
      case NEW_TERM -> log.beginTerm();
      case TRUNCATE -> {
        long removable = Math.min(12, log.lastIndex() - log.snapshotIndex());
        log.replaceFrom(log.lastIndex() - random.nextLong(removable), random);
      }
      case COMPACT -> log.compact();
      case INSTALL -> log.install(log.lastIndex() + random.nextInt(3));
      case REMOVE -> {
        node.remove(log);
        node.open(log.group(), Content.empty());
      }
    }
  }

  /** Called with the disk's monitor held, on any thread that writes. */
  private void crash(SimulatedNode node, Random random, long seed) {
    if (violation.get() != null) {
      return;
    }
    crashes++;
    Map<GroupId, Long> acknowledged = new HashMap<>();
    node.logs().forEach(log -> acknowledged.put(log.group(), log.flushIndex()));
    Path image = dir.resolve("image");
    try {
      node.disk.crashInto(image, random);
      SimulatedDisk disk = new SimulatedDisk(image);
      if (crashes % INTERRUPTED_RECOVERIES == 0) {
        disk.onWrite(() -> {
          crashesInRecovery++;
          crashAgain(disk, node, acknowledged, random);
        });
      }
      SimulatedNode.recover(image, disk);
      crashAgain(disk, node, acknowledged, random);
      DurableFiles.removeTree(image);
    } catch (IOException | RuntimeException | AssertionError e) {
      violation.set(new AssertionError("seed " + seed + ", after crash " + crashes + ": " + e, e));
    }
  }

  private void crashAgain(
      SimulatedDisk disk, SimulatedNode node, Map<GroupId, Long> acknowledged, Random random) {
    Path image = dir.resolve("second-image");
    try {
      disk.crashInto(image, random);
      verify(SimulatedNode.read(image), node.logs(), acknowledged);
      DurableFiles.removeTree(image);
    } catch (IOException e) {
      throw new AssertionError("the node does not start: " + e.getMessage(), e);
    }
  }

  private static void verify(
      Map<GroupId, Content> recovered,
      List<SimulatedNode.Log> logs,
      Map<GroupId, Long> acknowledged) {
    assertThat(recovered.keySet()).isEqualTo(acknowledged.keySet());
    for (SimulatedNode.Log log : logs) {
      Content content = Objects.requireNonNull(recovered.get(log.group()));
      long last = Objects.requireNonNull(acknowledged.get(log.group()));
      for (long index = content.snapshot() + 1; index <= last; index++) {
        Entry found = content.entries().get(index);
        if (found == null || !found.equals(log.entries.get(index))) {
          throw new AssertionError("acknowledged entry " + index + " is lost: " + log.group());
        }
      }
      content
          .entries()
          .forEach((index, found) -> {
            if (!found.equals(log.entries.get(index)) && !found.equals(log.truncating.get(index))) {
              throw new AssertionError("removed entry " + index + " is back: " + log.group());
            }
          });
    }
  }
}
