package io.flotilla.node.raft.storage;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * A small file next to a replica's open segment, which states that the segment is complete only
 * together with the journal.
 *
 * <p>Recovery replays only the records that a link refers to, and no id is used twice. Deleting the
 * link, or moving the replica's directory away, therefore cancels all of the segment's records.
 *
 * <p>The file's name begins like a segment's. Every version without the journal rejects such a
 * file, and so cannot open a log that may lack acknowledged entries.
 *
 * <p>An empty <em>flag</em> file in the parent directory is durably created after the link and
 * deleted before it. A flag without a link therefore proves that the link was lost.
 *
 * <pre>
 *   CRC-32C of the rest (4) · journal id (8) · segment id (8) · the segment's file name
 * </pre>
 */
record JournalLink(long journalId, long segmentId, String segmentName) {
  static final String FILE_NAME = "log_continues_in_journal";
  static final String FLAG_NAME = "journal-in-use";

  private static final String TEMPORARY_NAME = "journal-link.tmp";
  private static final int NAME_OFFSET = Integer.BYTES + 2 * Long.BYTES;

  /** Returns the replica's link, or null if it has none. */
  static @Nullable JournalLink read(GroupDirectory directory) throws IOException {
    Path file = directory.log().resolve(FILE_NAME);
    if (!Files.exists(file)) {
      if (Files.exists(directory.root().resolve(FLAG_NAME))) {
        throw new CorruptStorageException(
            directory.group(), file, "the link to the journal is missing");
      }
      return null;
    }
    ByteBuffer bytes = ByteBuffer.wrap(ReplicaFiles.read(file));
    if (bytes.limit() <= NAME_OFFSET || bytes.getInt() != checksum(bytes)) {
      throw new CorruptStorageException(
          directory.group(), file, "the link to the journal is damaged");
    }
    return new JournalLink(bytes.getLong(), bytes.getLong(), UTF_8.decode(bytes).toString());
  }

  ByteBuffer encode() {
    byte[] name = segmentName.getBytes(UTF_8);
    ByteBuffer bytes = ByteBuffer.allocate(NAME_OFFSET + name.length);
    bytes.putInt(0).putLong(journalId).putLong(segmentId).put(name).flip();
    return bytes.putInt(0, checksum(bytes));
  }

  /** Creates the link atomically, and makes both it and the segment's name durable. */
  void write(FileOpener files, GroupDirectory directory) throws IOException {
    Path temporary = directory.log().resolve(TEMPORARY_NAME);
    try (FileChannel channel = files.open(temporary, CREATE, TRUNCATE_EXISTING, WRITE)) {
      DurableFiles.write(channel, encode(), 0);
      channel.force(true);
    }
    Files.move(temporary, directory.log().resolve(FILE_NAME), StandardCopyOption.ATOMIC_MOVE);
    files.syncDirectory(directory.log());
    Files.write(directory.root().resolve(FLAG_NAME), new byte[0]);
    files.syncDirectory(directory.root());
  }

  /** Durably deletes the link. The segment must have been fsynced. */
  static void delete(FileOpener files, GroupDirectory directory) throws IOException {
    Files.deleteIfExists(directory.root().resolve(FLAG_NAME));
    files.syncDirectory(directory.root());
    Files.delete(directory.log().resolve(FILE_NAME));
    files.syncDirectory(directory.log());
  }

  private static int checksum(ByteBuffer link) {
    CRC32C crc = new CRC32C();
    crc.update(link.slice(Integer.BYTES, link.limit() - Integer.BYTES));
    return (int) crc.getValue();
  }
}
