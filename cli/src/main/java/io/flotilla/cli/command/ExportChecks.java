package io.flotilla.cli.command;

import io.flotilla.proto.follow.TargetDescription;
import io.flotilla.proto.recovery.ArchiveExport;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;

/** The quick checks that let a restore load an archive's export without validating it on a node. */
final class ExportChecks {
  /** An element is less than this many times as long as its stored form. */
  private static final int MAX_UNPACKED_RATIO = 4;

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
    try (CheckedInputStream in = new CheckedInputStream(Files.newInputStream(file), new CRC32C())) {
      in.transferTo(OutputStream.nullOutputStream());
      return in.getChecksum().getValue() == export.getFileChecksum();
    } catch (IOException e) {
      return false; // The validation reports it.
    }
  }
}
