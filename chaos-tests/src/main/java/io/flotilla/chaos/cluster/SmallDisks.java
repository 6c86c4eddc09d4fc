package io.flotilla.chaos.cluster;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;

/** Mounts and fills small tmpfs file systems for disk-full faults. */
public final class SmallDisks {
  private static final int COMMAND_SECONDS = 20;
  private static final int BALLAST_BLOCK_BYTES = 1 << 16;
  private static final System.Logger logger = System.getLogger(SmallDisks.class.getName());

  private SmallDisks() {}

  /** Whether this process can mount a tmpfs, which requires root. */
  public static boolean canMount() {
    try {
      Path mountPoint = Files.createTempDirectory("flotilla-mount-");
      boolean mounted =
          run("mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", mountPoint.toString());
      if (mounted) {
        unmount(mountPoint);
      }
      Files.delete(mountPoint);
      return mounted;
    } catch (IOException e) {
      return false;
    }
  }

  /** Mounts a tmpfs of this size. */
  static void mount(Path mountPoint, int mebibytes) {
    if (!run(
        "mount", "-t", "tmpfs", "-o", "size=" + mebibytes + "m", "tmpfs", mountPoint.toString())) {
      throw new AssertionError("cannot mount tmpfs on " + mountPoint);
    }
  }

  static void unmount(Path mountPoint) {
    if (!run("umount", mountPoint.toString())) {
      throw new AssertionError(mountPoint + " cannot be unmounted");
    }
  }

  /** Fills a small disk with a ballast file. */
  static void fill(Path disk) {
    byte[] block = new byte[BALLAST_BLOCK_BYTES];
    try (OutputStream ballast = Files.newOutputStream(ballast(disk))) {
      while (true) {
        ballast.write(block);
      }
    } catch (IOException full) {
      logger.log(System.Logger.Level.DEBUG, "disk is full, as intended", full);
    }
  }

  /** Deletes the ballast file, if any. */
  static void free(Path disk) {
    try {
      Files.deleteIfExists(ballast(disk));
    } catch (IOException e) {
      throw new AssertionError("cannot delete the ballast file", e);
    }
  }

  private static Path ballast(Path disk) {
    return disk.resolve("ballast");
  }

  private static boolean run(String... command) {
    try {
      Process process =
          new ProcessBuilder(command)
              .redirectErrorStream(true)
              .redirectOutput(ProcessBuilder.Redirect.DISCARD)
              .start();
      return process.waitFor(COMMAND_SECONDS, TimeUnit.SECONDS) && process.exitValue() == 0;
    } catch (IOException e) {
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
