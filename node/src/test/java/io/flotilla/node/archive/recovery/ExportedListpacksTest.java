package io.flotilla.node.archive.recovery;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Exports of a stream whose encoding differs between servers. */
final class ExportedListpacksTest {
  @ParameterizedTest
  @CsvSource({
    "4, false, false,",
    "5, false, false,",
    "4, true, true,",
    "5, true, true,",
    "4, , true,",
    "5, true, false, XADD {b}s IDMP producer 1 * f v"
  })
  void requestOverridesTheArchivedLevel(
      int level,
      @Nullable Boolean old,
      boolean padded,
      @Nullable String requiringRedis8,
      @TempDir Path temporary)
      throws IOException {
    ArchivedCluster cluster = new ArchivedCluster(temporary.resolve("archive"), "cluster1");
    cluster.metadata.setFeatureLevel(level);
    cluster.b.run("XADD {b}s 1 f " + "x".repeat(16_378));
    if (requiringRedis8 != null) {
      cluster.b.run(requiringRedis8);
    }
    cluster.base();
    Recoveries archive = new Recoveries(cluster.directory, temporary);
    if (old != null) {
      archive.request.getExportBuilder().setOldListpacks(old);
    }

    assertThat(archive.export(Recoveries.LATEST)).containsOnlyKeys("{b}s");

    assertThat(archive.fields).containsEntry("redis-ver", padded ? "7.0.0" : "8.8.0");
    String file = Files.readString(archive.file, ISO_8859_1);
    assertThat(file.contains("x\0\377\377")).as("a padded length").isEqualTo(padded);
  }
}
