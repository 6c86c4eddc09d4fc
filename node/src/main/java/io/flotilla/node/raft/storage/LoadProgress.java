package io.flotilla.node.raft.storage;

import java.util.List;
import java.util.function.Supplier;

/** How far a starting node has come in opening its replicas. Thread-safe. */
public final class LoadProgress {
  private static final long MIB = 1 << 20;

  private volatile Supplier<String> stage = () -> "";

  /** Describes the current stage; empty before the first and after the last. */
  public String describe() {
    return stage.get();
  }

  public void beginVerifying(Supplier<List<SnapshotFiles>> snapshots) {
    stage =
        () -> {
          long verified = snapshots.get().stream().mapToLong(SnapshotFiles::verifiedBytes).sum();
          return "verifying its files, " + verified / MIB + " MiB of snapshots read";
        };
  }

  /** The replicas load these verified snapshots in parallel, and then index their logs. */
  public void beginLoading(List<SnapshotFiles> snapshots) {
    long total = snapshots.stream().mapToLong(SnapshotFiles::latestBytes).sum();
    stage =
        () -> {
          long loaded = snapshots.stream().mapToLong(SnapshotFiles::loadedBytes).sum();
          return loaded < total
              ? loaded / MIB + " of " + Math.ceilDiv(total, MIB) + " MiB of snapshots"
              : "reading its logs";
        };
  }

  public void end() {
    stage = () -> "";
  }
}
