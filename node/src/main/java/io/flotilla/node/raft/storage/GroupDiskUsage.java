package io.flotilla.node.raft.storage;

import java.io.File;
import java.util.Arrays;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;

/**
 * A replica's disk usage.
 *
 * @param logBytes including preallocated space
 * @param snapshotBytes size of the latest snapshot; 0 if there is none
 * @param snapshotMillis when it was written, Unix milliseconds; 0 if there is none
 */
public record GroupDiskUsage(long logBytes, long snapshotBytes, long snapshotMillis) {
  public static final GroupDiskUsage NONE = new GroupDiskUsage(0, 0, 0);

  /** Uses {@link File}, which reports a concurrently purged file as empty instead of throwing. */
  public static GroupDiskUsage of(GroupDirectory directory) {
    File[] segments = directory.log().toFile().listFiles((parent, name) -> name.startsWith("log_"));
    long logBytes = segments == null ? 0 : Arrays.stream(segments).mapToLong(File::length).sum();
    SingleFileSnapshotInfo latest = directory.snapshots().latest();
    if (latest == null) {
      return new GroupDiskUsage(logBytes, 0, 0);
    }
    File snapshot = latest.getFile().getPath().toFile();
    return new GroupDiskUsage(logBytes, snapshot.length(), snapshot.lastModified());
  }
}
