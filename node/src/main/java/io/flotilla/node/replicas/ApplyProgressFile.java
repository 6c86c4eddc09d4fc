package io.flotilla.node.replicas;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.proto.text.ProtocolMessage;
import java.io.IOException;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.Nullable;

/**
 * Records which entry a replica is applying, so that the next start can name the one at which the
 * process died. A JVM that runs out of memory or is killed runs no more Java code.
 *
 * <p>The file is memory-mapped: marking an entry costs a few stores, and the kernel keeps them when
 * the process ends. It is never synced and only feeds a message, so it may be lost or deleted.
 *
 * <pre>
 *   activity  term  index     what is running; the activity is 0 between entries
 *   activity  term  index     the same, as the previous process left it
 * </pre>
 *
 * <p>Used on the replica's loop.
 */
public final class ApplyProgressFile {
  private static final long IDLE = 0;
  private static final long APPLYING = 1;
  private static final long LOADING_SNAPSHOT = 2;

  private static final int TERM = Long.BYTES;
  private static final int INDEX = 2 * Long.BYTES;
  private static final int RECORD_BYTES = 3 * Long.BYTES;

  private final ByteBuffer mapped;
  private final @Nullable String previousExit;

  private ApplyProgressFile(ByteBuffer mapped, @Nullable String previousExit) {
    this.mapped = mapped;
    this.previousExit = previousExit;
  }

  /** Opens the group's marker in this directory, and reads what the previous process left. */
  public static ApplyProgressFile open(Path directory, GroupId group) throws IOException {
    Files.createDirectories(directory);
    try (FileChannel file =
        FileChannel.open(
            directory.resolve(group.toString()),
            StandardOpenOption.CREATE,
            StandardOpenOption.READ,
            StandardOpenOption.WRITE)) {
      ByteBuffer left = ByteBuffer.allocate(2 * RECORD_BYTES);
      file.read(left, 0);
      ByteBuffer next = ByteBuffer.allocate(2 * RECORD_BYTES);
      // Use write() instead of the mapping, so that a full disk fails here and not in a page fault
      // during apply.
      file.write(next.put(RECORD_BYTES, left, 0, RECORD_BYTES), 0);
      return new ApplyProgressFile(
          file.map(FileChannel.MapMode.READ_WRITE, 0, RECORD_BYTES), describe(group, left));
    }
  }

  /** Deletes the marker of a replica that has been removed. */
  static void delete(Path directory, GroupId group) throws IOException {
    Files.deleteIfExists(directory.resolve(group.toString()));
  }

  private static @Nullable String describe(GroupId group, ByteBuffer left) {
    long activity = left.getLong(0);
    String entry = group + "/" + left.getLong(TERM) + "/" + left.getLong(INDEX);
    String ifOutOfMemory =
        " If it ran out of memory (exit code 3), raise -Xmx in FLOTILLA_NODE_OPTS.";
    if (activity == LOADING_SNAPSHOT) {
      return ProtocolMessage.PREVIOUS_EXIT.text()
          + " while loading snapshot "
          + entry
          + "."
          + ifOutOfMemory;
    }
    if (activity != APPLYING) {
      return null;
    }
    boolean again = left.slice(0, RECORD_BYTES).equals(left.slice(RECORD_BYTES, RECORD_BYTES));
    return ProtocolMessage.PREVIOUS_EXIT.text()
        + " while applying entry "
        + entry
        + (again
            ? ", as did the one before it."
                + ifOutOfMemory
                + " If no replica can apply the entry, set raft.skip-entries: [\""
                + entry
                + "\"] on every node."
            : ". If it was killed, nothing needs to be done." + ifOutOfMemory)
        + " See docs/troubleshooting.md#a-node-crashes-at-every-start.";
  }

  /** What the previous process was doing in this replica when it died; null if nothing. */
  public @Nullable String previousExit() {
    return previousExit;
  }

  void beginApply(long term, long index) {
    begin(APPLYING, term, index);
  }

  void beginSnapshotLoad(long term, long index) {
    begin(LOADING_SNAPSHOT, term, index);
  }

  private void begin(long activity, long term, long index) {
    mapped.putLong(TERM, term).putLong(INDEX, index);
    VarHandle.releaseFence(); // the fences keep the compiler from reordering or dropping the stores
    mapped.putLong(0, activity);
    VarHandle.releaseFence();
  }

  void end() {
    VarHandle.releaseFence();
    mapped.putLong(0, IDLE);
  }
}
