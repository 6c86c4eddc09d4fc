package io.flotilla.node.server;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import com.google.protobuf.ByteString;
import io.flotilla.node.backup.RdbExport;
import io.flotilla.node.raft.storage.DurableFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import java.util.function.LongSupplier;

/** The RDB file that SAVE and BGSAVE write. It is replaced only by a complete, durable file. */
final class DumpFile {
  private static final String NAME = "dump.rdb";

  /** Keeps each fsync short, because the journal's fsyncs may have to wait for it. */
  private static final long SYNC_BYTES = 4 << 20;

  private final Path directory;
  private final Path partial;
  private final int maxDiskPercent;
  private final LongSupplier reserve;
  private long reservedBytes;
  private long unsyncedBytes;

  /**
   * Deletes what an interrupted save has left in the directory.
   *
   * @param maxDiskPercent the disk usage at which a save fails
   * @param reserve measures the bytes that count as used because other files will need them
   */
  DumpFile(Path directory, int maxDiskPercent, LongSupplier reserve) throws IOException {
    this.reserve = reserve;
    this.directory = directory;
    this.partial = directory.resolve(NAME + ".partial");
    this.maxDiskPercent = maxDiskPercent;
    Files.deleteIfExists(partial);
  }

  boolean exists() {
    return Files.exists(directory.resolve(NAME));
  }

  /** Writes the file. Blocks; one call at a time. */
  void write(RdbExport export) throws IOException {
    FileStore disk = Files.getFileStore(directory);
    reservedBytes = reserve.getAsLong();
    var ownerOnly =
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));
    try (FileChannel file = FileChannel.open(partial, Set.of(CREATE_NEW, WRITE), ownerOnly)) {
      export.write(RdbExport.Content.ALL, chunk -> append(file, chunk, disk));
      file.force(true);
      Files.move(partial, directory.resolve(NAME), StandardCopyOption.ATOMIC_MOVE);
      DurableFiles.syncDirectory(directory);
    } catch (UncheckedIOException e) {
      throw new IOException(e.getMessage(), e);
    } finally {
      Files.deleteIfExists(partial);
    }
  }

  private void append(FileChannel file, ByteString chunk, FileStore disk) {
    try {
      long used = disk.getTotalSpace() - disk.getUnallocatedSpace();
      if (100.0 * (used + reservedBytes + chunk.size()) / (used + disk.getUsableSpace())
          >= maxDiskPercent) {
        throw new IOException(
            "the disk of "
                + directory
                + " would be more than "
                + maxDiskPercent
                + "% full, including "
                + (reservedBytes >> 20)
                + " MiB reserved for logs and snapshots; free some space, or run 'flotilla backup FILE' on another host");
      }
      chunk.writeTo(Channels.newOutputStream(file));
      unsyncedBytes += chunk.size();
      if (unsyncedBytes >= SYNC_BYTES) {
        unsyncedBytes = 0;
        file.force(false);
        reservedBytes = reserve.getAsLong();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e.getMessage(), e);
    }
  }
}
