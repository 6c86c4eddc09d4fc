package io.flotilla.node.raft;

import java.io.File;
import java.util.Arrays;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;

/**
 * What a replica has on disk.
 *
 * @param logBytes with the room that is allotted ahead
 * @param snapshotBytes of the newest snapshot; 0 if there is none
 * @param snapshotMillis when that was written, Unix milliseconds; 0 if there is none
 */
public record GroupFiles(long logBytes, long snapshotBytes, long snapshotMillis) {
  static final GroupFiles NONE = new GroupFiles(0, 0, 0);

  /** Asks by {@link File}, to which a file that was purged meanwhile is empty and no failure. */
  static GroupFiles of(GroupFolder folder) {
    File[] segments = folder.log().toFile().listFiles((parent, name) -> name.startsWith("log_"));
    long logBytes = segments == null ? 0 : Arrays.stream(segments).mapToLong(File::length).sum();
    SingleFileSnapshotInfo latest = folder.snapshots().latest();
    if (latest == null) {
      return new GroupFiles(logBytes, 0, 0);
    }
    File snapshot = latest.getFile().getPath().toFile();
    return new GroupFiles(logBytes, snapshot.length(), snapshot.lastModified());
  }
}
