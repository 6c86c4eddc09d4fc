package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Completes the logs of a stopped node from its {@link Journal}, and validates them.
 *
 * <p>Replay only writes bytes to the offsets at which they were appended, so it can be interrupted
 * and repeated. Afterward a segment is in a state that it could have reached without the journal,
 * and {@link LogPreflight} judges it by the same rules. The journal is not read unless a replica
 * has a {@link JournalLink}, and none has after a clean stop.
 *
 * <p>Not thread-safe.
 */
public final class JournalRecovery {
  private static final Logger log = LoggerFactory.getLogger(JournalRecovery.class);

  private final FileOpener files;
  private final Path journal;

  /** The batches by journal id. All links have the same id unless files were mixed up. */
  private final Map<Long, List<ByteBuffer>> batches = new HashMap<>();

  /**
   * @param dir the node's Raft directory
   */
  public JournalRecovery(Path dir) {
    this(dir, FileOpener.SYSTEM);
  }

  JournalRecovery(Path dir, FileOpener files) {
    this.files = files;
    this.journal = dir.resolve(Journal.FILE_NAME);
  }

  /**
   * Makes a replica's directory independent of the journal, and validates it.
   *
   * @param entryBytesMax the largest entry that the log may hold
   * @return the last log index; -1 if there is none
   * @throws CorruptStorageException if the replica must not start
   */
  public long recover(GroupDirectory directory, int entryBytesMax) throws IOException {
    try {
      return replayAndInspect(directory, entryBytesMax);
    } catch (FileSystemException e) {
      throw ReplicaFiles.unreadable(directory.root(), e);
    }
  }

  private long replayAndInspect(GroupDirectory directory, int entryBytesMax) throws IOException {
    JournalLink link = JournalLink.read(directory);
    if (link == null) {
      if (Files.isDirectory(directory.log())) {
        // A killed process may have deleted a link without an fsync. It must not come back after
        // its journal has been discarded.
        files.syncDirectory(directory.log());
      }
      return LogPreflight.inspect(directory, entryBytesMax);
    }
    Path segment = directory.log().resolve(link.segmentName());
    if (!Files.exists(segment)) {
      throw new CorruptStorageException(directory.group(), segment, "the log segment is missing");
    }
    ReplicaFiles.requireReadable(segment);
    List<JournalRecord> records = recordsOf(directory, link);
    try (FileChannel channel = files.open(segment, StandardOpenOption.WRITE)) {
      for (JournalRecord record : records) {
        DurableFiles.write(channel, record.bytes(), record.offset());
      }
      channel.force(false);
    } catch (IOException e) {
      throw new IOException(
          "cannot restore "
              + segment
              + " from the journal: "
              + e.getMessage()
              + ". Nothing is lost; free disk space or repair the disk, and start the node again",
          e);
    }
    long replayed = records.isEmpty() ? -1 : records.getLast().index();
    long last = LogPreflight.inspectReplayed(directory, entryBytesMax, replayed);
    directory.marker().raiseTo(() -> replayed, 0);
    JournalLink.delete(files, directory);
    if (!records.isEmpty()) {
      log.info(
          "restored log entries from the journal: group={} file={} firstIndex={} lastIndex={}",
          directory.group(),
          segment,
          records.getFirst().index(),
          replayed);
    }
    return last;
  }

  private List<JournalRecord> recordsOf(GroupDirectory directory, JournalLink link)
      throws IOException {
    List<ByteBuffer> all = batches.get(link.journalId());
    if (all == null) {
      if (Files.exists(journal)) {
        ReplicaFiles.requireReadable(journal);
      }
      try {
        all = JournalFile.read(journal, link.journalId());
      } catch (JournalFile.DamagedException e) {
        throw new CorruptStorageException(
            directory.group(), journal, String.valueOf(e.getMessage()));
      }
      batches.put(link.journalId(), all);
    }
    List<JournalRecord> records = new ArrayList<>();
    for (ByteBuffer batch : all) {
      for (ByteBuffer rest = batch.duplicate(); rest.hasRemaining(); ) {
        JournalRecord record = JournalRecord.read(rest);
        if (record.segmentId() == link.segmentId()) {
          records.add(record);
        }
      }
    }
    return records;
  }
}
