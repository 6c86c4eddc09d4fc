package io.flotilla.chaos.harness;

import static io.flotilla.chaos.harness.SeededFault.NODE;
import static io.flotilla.chaos.harness.SeededFault.STATE_MACHINE;

import io.flotilla.chaos.harness.SeededFault.Edit;
import io.flotilla.chaos.workload.ArchiveWorkload;
import io.flotilla.chaos.workload.BankWorkload;
import java.util.List;

/** The seeded faults in continuous backup. */
final class ArchiveFaults {
  private ArchiveFaults() {}

  static List<SeededFault> all() {
    return List.of(
        new SeededFault(
            "skipped-shortening",
            "a recovery ends each log by its timestamps alone",
            List.of(
                new Edit(
                    STATE_MACHINE + "archive/CutFinder.java",
                    "while (!unchecked.isEmpty()) {",
                    "while (ends.isEmpty()) {"),
                // The shards of one node share its clock, so this stands for skew, and is no bug.
                new Edit(
                    NODE + "archive/recovery/Planner.java",
                    "indexAt(log, millis);",
                    "indexAt(log, millis - 500L * log.shard().getNumber());")),
            List.of(),
            List.of("bank", "archive"),
            15,
            List.of(BankWorkload.WRONG_TOTAL_IN_BACKUP),
            SeededFault.Clients.ACROSS_SHARDS),
        new SeededFault(
            "premature-archived",
            "a shard records a log segment as archived before the store has confirmed it",
            List.of(
                unconfirmed(
                    "archive/SegmentUpload.java",
                    "writer.write(writer.keys().segment(built, timeMillis), content);",
                    3)),
            List.of("kill"),
            List.of("archive"),
            30,
            List.of(ArchiveWorkload.HOLE)),
        new SeededFault(
            "early-manifest",
            "a base's manifest is written before the store has confirmed its parts",
            List.of(unconfirmed("archive/SnapshotUploads.java", "writer.write(key, part);", 30)),
            List.of("kill"),
            List.of("archive"),
            30,
            List.of(ArchiveWorkload.DAMAGED)));
  }

  /**
   * Makes the caller continue while a slow store performs its write. The throw keeps an enclosing
   * catch clause valid.
   */
  private static Edit unconfirmed(String file, String write, int seconds) {
    return new Edit(
        NODE + file,
        write,
        """
        Thread.startVirtualThread(new java.util.concurrent.FutureTask<>(() -> {
          java.util.concurrent.locks.LockSupport.parkNanos(%d_000_000_000L);
          %s
          return true;
        }));
        if (writer == null) {
          throw new IOException();
        }
        """
            .formatted(seconds, write));
  }
}
