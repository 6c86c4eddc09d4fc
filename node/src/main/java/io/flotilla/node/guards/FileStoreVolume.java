package io.flotilla.node.guards;

import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Measures the file system of a directory, which must exist by the first measurement. */
public final class FileStoreVolume implements Volume {
  private final Path directory;
  private @Nullable FileStore store;

  public FileStoreVolume(Path directory) {
    this.directory = directory;
  }

  @Override
  public Space measure() throws IOException {
    if (store == null) {
      store = Files.getFileStore(directory); // This reads the mount table, so it is done once.
    }
    long total = store.getTotalSpace();
    return new Space(
        store.type(), total, total - store.getUnallocatedSpace(), store.getUsableSpace());
  }
}
