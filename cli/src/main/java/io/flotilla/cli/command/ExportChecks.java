package io.flotilla.cli.command;

import io.flotilla.proto.follow.TargetDescription;
import io.flotilla.proto.recovery.ArchiveExport;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.zip.CRC32C;

/** The quick checks that let a restore load an archive's export without validating it on a node. */
final class ExportChecks {
  /** An element is less than this many times as long as its stored form. */
  private static final int MAX_UNPACKED_RATIO = 4;

  private static final int BUFFER_BYTES = 256 * 1024;

  private ExportChecks() {}

  /** Whether no value can be too long for the cluster, and its memory is expected to suffice. */
  static boolean fits(ArchiveExport export, TargetDescription target) {
    long bytes = export.getDatabaseBytesList().stream().mapToLong(Long::longValue).sum();
    return export.getLargestValueBytes() <= target.getMaxPayloadBytes() / MAX_UNPACKED_RATIO
        && target.getMemoryShortagesCount() == 0
        && (export.getMaxmemoryBytes() == 0 || bytes <= export.getMaxmemoryBytes());
  }

  /** Whether the file has the bytes that the export wrote. */
  static boolean isIntact(Path file, ArchiveExport export) {
    try (FileChannel in = FileChannel.open(file)) {
      CRC32C checksum = new CRC32C();
      ByteBuffer buffer = ByteBuffer.allocateDirect(BUFFER_BYTES);
      while (in.read(buffer.clear()) >= 0) {
        checksum.update(buffer.flip());
      }
      return checksum.getValue() == export.getFileChecksum();
    } catch (IOException e) {
      return false; // The validation reports it.
    }
  }
}
