package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.admin.ArchiveLocation;
import io.flotilla.proto.metadata.ArchiveConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ArchiveLocatorTest {
  private final ArchiveConfig.Builder config = ArchiveConfig.newBuilder().setEnabled(true);

  @Test
  void linkIntoTheDataDirectoryIsFound(@TempDir Path volume) throws IOException {
    Path data = Files.createDirectory(volume.resolve("data"));
    Path link =
        Files.createSymbolicLink(volume.resolve("link"), Files.createDirectory(data.resolve("a")));
    ArchiveLocator locator = new ArchiveLocator(data, config::build);

    await(locator, link.toString(), ArchiveLocation.ARCHIVE_LOCATION_DATA_DIRECTORY);
    await(locator, volume.toString(), ArchiveLocation.ARCHIVE_LOCATION_DATA_VOLUME);
    await(locator, volume + "/missing", ArchiveLocation.ARCHIVE_LOCATION_UNKNOWN);
    await(locator, "/dev", ArchiveLocation.ARCHIVE_LOCATION_OTHER_VOLUME);
    await(locator, "s3://bucket", ArchiveLocation.ARCHIVE_LOCATION_UNSPECIFIED);
  }

  private void await(ArchiveLocator locator, String url, ArchiveLocation expected) {
    config.setUrl(url);
    Awaitility.await().untilAsserted(() -> assertThat(locator.location()).isEqualTo(expected));
  }
}
