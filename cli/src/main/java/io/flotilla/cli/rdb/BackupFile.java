package io.flotilla.cli.rdb;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Objects;

/**
 * Destination of a backup: a file that appears atomically, or a stream that gets an end marker only
 * if the backup is complete.
 *
 * <p>A file is written under a temporary name in the same directory, fsynced and then renamed, so
 * an older backup with the same name survives until the new one is complete. Only the owner can
 * read it, because it may contain password hashes.
 */
public final class BackupFile implements AutoCloseable {
  private static final byte[] MAGIC = {'R', 'E', 'D', 'I', 'S'};

  private final Path target;
  private final Path outputPath;
  private final FileChannel channel;
  private boolean finished;

  private BackupFile(Path target, Path outputPath, FileChannel channel) {
    this.target = target;
    this.outputPath = outputPath;
    this.channel = channel;
  }

  /** Returns a destination that writes to standard output. */
  @SuppressWarnings("resource") // closed with the channel
  public static BackupFile standardOutput() {
    Path name = Path.of("-");
    return new BackupFile(name, name, new FileOutputStream(FileDescriptor.out).getChannel());
  }

  /**
   * Opens a destination file.
   *
   * @throws CliException if the file cannot be created, or if it exists and is not an RDB file
   */
  public static BackupFile at(Path target) {
    try {
      if (Files.isDirectory(target)) {
        throw new CliException(
            ExitCode.USAGE, "a-directory", target + " is a directory. Specify a file name.");
      }
      if (Files.exists(target) && !Files.isRegularFile(target)) { // a pipe or a device
        return new BackupFile(target, target, FileChannel.open(target, StandardOpenOption.WRITE));
      }
      if (Files.exists(target) && !isBackup(target)) {
        throw new CliException(
            ExitCode.USAGE,
            "no-backup",
            target
                + " exists and is not an RDB file, so it was not overwritten. Choose another file name.");
      }
      Path absolute = target.toAbsolutePath();
      Path temporary =
          Files.createTempFile(
              Objects.requireNonNull(absolute.getParent()), absolute.getFileName() + ".", ".part");
      temporary.toFile().deleteOnExit(); // also cleans up after Ctrl-C
      return new BackupFile(
          target, temporary, FileChannel.open(temporary, StandardOpenOption.WRITE));
    } catch (IOException e) {
      throw unwritable(target, e);
    }
  }

  private static boolean isBackup(Path target) throws IOException {
    try (var in = Files.newInputStream(target)) {
      byte[] header = in.readNBytes(MAGIC.length);
      return header.length == 0 || Arrays.equals(header, MAGIC);
    }
  }

  private static CliException unwritable(Path target, IOException e) {
    return new CliException(
        ExitCode.LOCAL_FAILURE,
        "file",
        (target.toString().equals("-") ? "Standard output" : target)
            + " cannot be written: "
            + (e.getMessage() == null ? e.toString() : e.getMessage())
            + ". No backup was created.",
        e);
  }

  /**
   * Returns whether the output goes to a temporary file, and so can be discarded and written again.
   */
  public boolean canRestart() {
    return !outputPath.equals(target);
  }

  /** The temporary file, if {@link #canRestart}. Another process may write the backup to it. */
  public Path temporaryPath() {
    return outputPath;
  }

  /** Discards everything written so far. */
  public void restart() {
    try {
      channel.truncate(0);
      channel.position(0);
    } catch (IOException e) {
      throw unwritable(target, e);
    }
  }

  public void write(ByteBuffer bytes) {
    try {
      while (bytes.hasRemaining()) {
        channel.write(bytes);
      }
    } catch (IOException e) {
      throw unwritable(target, e);
    }
  }

  /** Completes the backup: fsyncs the file and durably renames it to the target. */
  public void finish() {
    try {
      if (canRestart()) {
        channel.force(true);
        try {
          Files.move(
              outputPath,
              target,
              StandardCopyOption.ATOMIC_MOVE,
              StandardCopyOption.REPLACE_EXISTING);
        } catch (AtomicMoveNotSupportedException e) {
          Files.move(outputPath, target, StandardCopyOption.REPLACE_EXISTING);
        }
        try (FileChannel directory =
            FileChannel.open(
                Objects.requireNonNull(target.toAbsolutePath().getParent()),
                StandardOpenOption.READ)) {
          directory.force(true);
        }
      }
      finished = true;
    } catch (IOException e) {
      throw unwritable(target, e);
    }
  }

  @Override
  public void close() {
    try {
      channel.close();
      if (!finished && canRestart()) {
        Files.deleteIfExists(outputPath);
      }
    } catch (IOException e) {
      throw unwritable(target, e);
    }
  }
}
