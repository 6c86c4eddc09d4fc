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
 * Editions of the product for faults that can only be had from inside: made as a {@link
 * SeededFault} is, for no release has a way to do so.
 */
final class Editions {
  private static final String RATIS_MACHINE =
      "node/src/main/java/io/flotilla/node/raft/RatisMachine.java";

  private Editions() {}

  /** What is changed in the product for these extras. */
  static List<SeededFault.Edit> edits(Set<Extra> extras) {
    List<SeededFault.Edit> edits = new ArrayList<>();
    if (extras.contains(Extra.CLOCKS)) {
      edits.addAll(ClockEdition.edits());
    }
    if (extras.contains(Extra.HELD_DISKS)) {
      edits.add(heldDisk());
      edits.add(heldTruncation());
    }
    if (extras.contains(Extra.POWER_LOSS)) {
      edits.addAll(PowerLossEdition.edits());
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
      source.rest(Duration.ofMillis(2));
    }
  }
} catch (java.io.IOException notArmed) {
  return;
}
"""
            .formatted(FailPoints.ARMED, FailPoints.REACHED));
  }

  /**
   * A disk that stands still: the thread that writes a replica's log waits where it is about to
   * write out what it has gathered, so a process that is killed meanwhile has written none of it.
   */
  private static SeededFault.Edit heldDisk() {
    return new SeededFault.Edit(
        RATIS_MACHINE,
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
            .formatted(NodeProcesses.HELD_DISK));
  }

  /** A held disk also stalls a log truncation, which begins by trimming the open segment. */
  private static SeededFault.Edit heldTruncation() {
    return new SeededFault.Edit(
        PowerLossEdition.LOG_FILE,
        "    changing().truncate(bytes);",
        """
        String held = System.getenv("%s");
        while (held != null && java.nio.file.Files.exists(java.nio.file.Path.of(held))) {
          java.util.concurrent.locks.LockSupport.parkNanos(5_000_000);
        }
        changing().truncate(bytes);
        """
            .formatted(NodeProcesses.HELD_DISK));
  }

  /**
   * Makes the edition that a run needs.
   *
   * @param place where it goes; nothing is made if the product as it is will do
   * @return the environment in which nodes are of this edition
   */
  static Map<String, String> make(Set<Extra> extras, Path root, Path real, Path place)
      throws IOException {
    List<SeededFault.Edit> edits = edits(extras);
    return edits.isEmpty() ? Map.of() : make("edition", edits, root, real, place);
  }

  /** Makes a distribution with these edits. */
  static Map<String, String> make(
      String name, List<SeededFault.Edit> edits, Path root, Path real, Path place)
      throws IOException {
    Mutant.make(name, edits, root, real, Files.createDirectories(place));
    return Map.of("FLOTILLA_DIST", Mutant.distribution(place).toString(), "FLOTILLA_AOT", "off");
  }
}
