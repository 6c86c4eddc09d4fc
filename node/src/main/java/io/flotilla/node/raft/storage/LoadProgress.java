package io.flotilla.node.raft.storage;

import io.flotilla.proto.text.ProtocolMessage;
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
          return "verifying its files, "
              + verified / MIB
              + " "
              + ProtocolMessage.SNAPSHOT_PROGRESS.text()
              + " read";
        };
  }

  /** The replicas load these verified snapshots in parallel, and then index their logs. */
  public void beginLoading(List<SnapshotFiles> snapshots) {
    long total = snapshots.stream().mapToLong(SnapshotFiles::latestBytes).sum();
    stage =
        () -> {
          long loaded = snapshots.stream().mapToLong(SnapshotFiles::loadedBytes).sum();
          return loaded < total
              ? loaded / MIB
                  + " of "
                  + Math.ceilDiv(total, MIB)
                  + " "
                  + ProtocolMessage.SNAPSHOT_PROGRESS.text()
              : ProtocolMessage.READING_LOGS.text();
        };
  }

  public void end() {
    stage = () -> "";
  }
}
