package io.flotilla.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.follow.TargetDescription;
import io.flotilla.proto.recovery.ArchiveExport;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The conditions for loading an export without validation. */
final class ExportChecksTest {
  @Test
  void largeValueOrLackOfMemoryRequiresValidation() {
    ArchiveExport export =
        ArchiveExport.newBuilder().setLargestValueBytes(100).addDatabaseBytes(500).build();
    TargetDescription target = TargetDescription.newBuilder().setMaxPayloadBytes(400).build();

    assertThat(ExportChecks.fits(export, target)).isTrue();
    assertThat(ExportChecks.fits(export.toBuilder().setLargestValueBytes(101).build(), target))
        .isFalse();
    assertThat(ExportChecks.fits(export.toBuilder().setMaxmemoryBytes(499).build(), target))
        .isFalse();
    assertThat(ExportChecks.fits(export, target.toBuilder().addMemoryShortages("n1").build()))
        .isFalse();
  }

  @Test
  void damagedFileRequiresValidation(@TempDir Path directory) throws IOException {
    ArchiveExport export = ArchiveExport.newBuilder().setFileChecksum(0xe3069283L).build();
    Path file = directory.resolve("backup.rdb");

    assertThat(ExportChecks.isIntact(Files.writeString(file, "123456789"), export)).isTrue();
    assertThat(ExportChecks.isIntact(Files.writeString(file, "123456780"), export)).isFalse();
  }
}
