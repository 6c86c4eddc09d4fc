package io.flotilla.chaos.harness;

import io.flotilla.chaos.cluster.NodeProcesses;
import io.flotilla.chaos.cluster.NodeProcesses.Extra;
import io.flotilla.chaos.nemesis.FailPoints;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Creates instrumented builds for faults that must be injected inside the process. They are built
 * like a {@link SeededFault}, because releases have no such hooks.
 */
final class InstrumentedBuilds {
  private static final String RATIS_STATE_MACHINE =
      "node/src/main/java/io/flotilla/node/raft/RatisStateMachine.java";

  private InstrumentedBuilds() {}

  /** Returns the source edits that these extras need. */
  static List<SeededFault.Edit> edits(Set<Extra> extras) {
    List<SeededFault.Edit> edits = new ArrayList<>();
    if (extras.contains(Extra.CLOCKS)) {
      edits.addAll(ClockInstrumentation.edits());
    }
    if (extras.contains(Extra.STALLED_DISKS)) {
      edits.add(stalledDisk());
      edits.add(stalledJournal());
      edits.add(stalledTruncation());
    }
    if (extras.contains(Extra.POWER_LOSS)) {
      edits.addAll(PowerLossInstrumentation.edits());
    }
    if (extras.contains(Extra.FAIL_POINTS)) {
      edits.add(failPoints());
    }
    return edits;
  }

  private static SeededFault.Edit failPoints() {
    return new SeededFault.Edit(
        "node/src/main/java/io/flotilla/node/migration/SlotMover.java",
        "log.debug(\"migration {}: {}\", batch.getNumber(), point);",
"""
java.nio.file.Path armed = java.nio.file.Path.of("%s");
try {
  if (java.nio.file.Files.readString(armed).equals(point.name())) {
    java.nio.file.Files.writeString(java.nio.file.Path.of("%s"), "" + shard(batch.getToShard()).getNumber());
    while (java.nio.file.Files.exists(armed)) {
      source.sleep(Duration.ofMillis(2));
    }
  }
} catch (java.io.IOException notArmed) {
  return;
}
"""
            .formatted(FailPoints.ARMED, FailPoints.REACHED));
  }

  /**
   * Simulates a stalled disk: a replica's log writer blocks just before it flushes its buffer, so a
   * process killed meanwhile has written none of it.
   */
  private static SeededFault.Edit stalledDisk() {
    return new SeededFault.Edit(
        RATIS_STATE_MACHINE,
        "  @Override\n  public void notifyLeaderReady() {",
        """
          @Override
          public CompletableFuture<Void> flush(long index) {
            String held = System.getenv("%s");
            while (held != null && java.nio.file.Files.exists(java.nio.file.Path.of(held))) {
              java.util.concurrent.locks.LockSupport.parkNanos(5_000_000);
            }
            return super.flush(index);
          }

          @Override
          public void notifyLeaderReady() {\
        """
            .formatted(NodeProcesses.STALLED_DISK));
  }

  /** A stalled disk also blocks the journal, before it writes a batch. */
  private static SeededFault.Edit stalledJournal() {
    return new SeededFault.Edit(
        PowerLossInstrumentation.STORAGE + "Journal.java",
        "    append(batch);",
        """
        String held = System.getenv("%s");
        while (held != null && java.nio.file.Files.exists(java.nio.file.Path.of(held))) {
          java.util.concurrent.locks.LockSupport.parkNanos(5_000_000);
        }
        append(batch);
        """
            .formatted(NodeProcesses.STALLED_DISK));
  }

  /** A stalled disk also blocks log truncation, which starts by trimming the open segment. */
  private static SeededFault.Edit stalledTruncation() {
    return new SeededFault.Edit(
        PowerLossInstrumentation.LOG_FILE,
        "    invalidateSize().truncate(bytes);",
        """
        String held = System.getenv("%s");
        while (held != null && java.nio.file.Files.exists(java.nio.file.Path.of(held))) {
          java.util.concurrent.locks.LockSupport.parkNanos(5_000_000);
        }
        invalidateSize().truncate(bytes);
        """
            .formatted(NodeProcesses.STALLED_DISK));
  }

  /**
   * Creates the instrumented build that a run needs.
   *
   * @param outputDirectory the output directory; nothing is built if the unmodified product
   *     suffices
   * @return the environment that makes nodes run this build
   */
  static Map<String, String> build(
      Set<Extra> extras, Path root, Path baseDistribution, Path outputDirectory)
      throws IOException {
    List<SeededFault.Edit> edits = edits(extras);
    return edits.isEmpty()
        ? Map.of()
        : build("edition", edits, root, baseDistribution, outputDirectory);
  }

  /** Builds a distribution with these edits. */
  static Map<String, String> build(
      String name,
      List<SeededFault.Edit> edits,
      Path root,
      Path baseDistribution,
      Path outputDirectory)
      throws IOException {
    Mutant.build(name, edits, root, baseDistribution, Files.createDirectories(outputDirectory));
    return Map.of(
        "FLOTILLA_DIST", Mutant.distribution(outputDirectory).toString(), "FLOTILLA_AOT", "off");
  }
}
