package io.flotilla.cli.recovery;

import io.flotilla.cli.output.PendingFile;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A private directory for temporary files. It is deleted on close, and also after Ctrl-C. */
public final class WorkDirectory implements AutoCloseable {
  private final Path path;
  private volatile boolean kept;

  /** Creates a new directory below this one. */
  public WorkDirectory(Path parent) {
    try {
      this.path = Files.createTempDirectory(parent, "flotilla-recovery-");
    } catch (IOException e) {
      throw PendingFile.unwritable(parent, e);
    }
    Runtime.getRuntime().addShutdownHook(new Thread(this::close));
  }

  public Path path() {
    return path;
  }

  /** Leaves the directory to the user. */
  public void keep() {
    kept = true;
  }

  @Override
  public void close() {
    File[] files = path.toFile().listFiles();
    if (!kept && files != null) {
      for (File file : files) {
        file.delete();
      }
      path.toFile().delete();
    }
  }
}
