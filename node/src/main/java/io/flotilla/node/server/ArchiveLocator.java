package io.flotilla.node.server;

import io.flotilla.proto.admin.ArchiveLocation;
import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.text.ArchiveUrl;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Finds whether the archive would be lost together with this node's data. Either volume may hang,
 * so one thread at a time examines them, and only the caller that starts it waits. Thread-safe.
 */
final class ArchiveLocator {
  private static final long MAX_WAIT_MILLIS = 300;

  private final Path dataDirectory;
  private final Supplier<ArchiveConfig> config;
  private CompletableFuture<ArchiveLocation> lookup =
      CompletableFuture.completedFuture(ArchiveLocation.ARCHIVE_LOCATION_UNKNOWN);
  private Path located = Path.of("");

  ArchiveLocator(Path dataDirectory, Supplier<ArchiveConfig> config) {
    this.dataDirectory = dataDirectory;
    this.config = config;
  }

  synchronized ArchiveLocation location() {
    ArchiveConfig archive = config.get();
    if (!archive.getEnabled()
        || !(ArchiveUrl.parse(archive.getUrl()) instanceof ArchiveUrl.Directory(Path path))) {
      return ArchiveLocation.ARCHIVE_LOCATION_UNSPECIFIED;
    }
    ArchiveLocation unknown = ArchiveLocation.ARCHIVE_LOCATION_UNKNOWN;
    if (!lookup.isDone()) {
      return unknown;
    }
    if (!path.equals(located) || lookup.join() == unknown) {
      located = path;
      lookup = CompletableFuture.supplyAsync(() -> examine(path), Thread::startVirtualThread);
    }
    return lookup.copy().completeOnTimeout(unknown, MAX_WAIT_MILLIS, TimeUnit.MILLISECONDS).join();
  }

  private ArchiveLocation examine(Path archive) {
    try {
      if (!Files.getAttribute(archive, "unix:dev")
          .equals(Files.getAttribute(dataDirectory, "unix:dev"))) {
        return ArchiveLocation.ARCHIVE_LOCATION_OTHER_VOLUME;
      }
      return archive.toRealPath().startsWith(dataDirectory.toRealPath())
          ? ArchiveLocation.ARCHIVE_LOCATION_DATA_DIRECTORY
          : ArchiveLocation.ARCHIVE_LOCATION_DATA_VOLUME;
    } catch (IOException | UnsupportedOperationException e) {
      return ArchiveLocation.ARCHIVE_LOCATION_UNKNOWN;
    }
  }
}
