package io.flotilla.cli;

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
 * Where a backup goes: a file that is there whole or not at all, or a stream that has an end only
 * if it is whole.
 *
 * <p>A file is written beside its name, synced, and then renamed, so yesterday's backup of the same
 * name stays until today's is whole. It is readable by its owner only: passwords' hashes may be in
 * it.
 */
final class BackupFile implements AutoCloseable {
  private static final byte[] MAGIC = {'R', 'E', 'D', 'I', 'S'};

  private final Path target;
  private final Path written;
  private final FileChannel channel;
  private boolean finished;

  private BackupFile(Path target, Path written, FileChannel channel) {
    this.target = target;
    this.written = written;
    this.channel = channel;
  }

  /** Standard output. */
  @SuppressWarnings("resource") // closed with the channel
  static BackupFile standardOutput() {
    Path name = Path.of("-");
    return new BackupFile(name, name, new FileOutputStream(FileDescriptor.out).getChannel());
  }

  /**
   * A file of this name.
   *
   * @throws CliException if there cannot be one, or if what is there is no backup
   */
  static BackupFile at(Path target) {
    try {
      if (Files.isDirectory(target)) {
        throw new CliException(
            ExitCode.USAGE, "a-directory", target + " is a directory: name a file in it.");
      }
      if (Files.exists(target) && !Files.isRegularFile(target)) { // a pipe or a device
        return new BackupFile(target, target, FileChannel.open(target, StandardOpenOption.WRITE));
      }
      if (Files.exists(target) && !isBackup(target)) {
        throw new CliException(
            ExitCode.USAGE,
            "no-backup",
            target + " exists and is no RDB file: it is not replaced. Nothing was done.");
      }
      Path absolute = target.toAbsolutePath();
      Path beside =
          Files.createTempFile(
              Objects.requireNonNull(absolute.getParent()), absolute.getFileName() + ".", ".part");
      beside.toFile().deleteOnExit(); // on Ctrl-C too
      return new BackupFile(target, beside, FileChannel.open(beside, StandardOpenOption.WRITE));
    } catch (IOException e) {
      throw unwritable(target, e);
    }
  }

  private static boolean isBackup(Path target) throws IOException {
    try (var in = Files.newInputStream(target)) {
      byte[] begin = in.readNBytes(MAGIC.length);
      return begin.length == 0 || Arrays.equals(begin, MAGIC);
    }
  }

  private static CliException unwritable(Path target, IOException e) {
    return new CliException(
        ExitCode.LOCAL_FAILURE,
        "file",
        (target.toString().equals("-") ? "Standard output" : target)
            + " cannot be written: "
            + (e.getMessage() == null ? e.toString() : e.getMessage())
            + ". There is no backup.",
        e);
  }

  /** Whether it can be begun again without anybody having seen the first beginning. */
  boolean canBeginAnew() {
    return !written.equals(target);
  }

  /** Forgets what was written. */
  void beginAnew() {
    try {
      channel.truncate(0);
      channel.position(0);
    } catch (IOException e) {
      throw unwritable(target, e);
    }
  }

  void write(ByteBuffer bytes) {
    try {
      while (bytes.hasRemaining()) {
        channel.write(bytes);
      }
    } catch (IOException e) {
      throw unwritable(target, e);
    }
  }

  /** All is there: gives the file its name, durably. */
  void finish() {
    try {
      if (canBeginAnew()) {
        channel.force(true);
        try {
          Files.move(
              written, target, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        } catch (AtomicMoveNotSupportedException e) {
          Files.move(written, target, StandardCopyOption.REPLACE_EXISTING);
        }
        try (FileChannel folder =
            FileChannel.open(
                Objects.requireNonNull(target.toAbsolutePath().getParent()),
                StandardOpenOption.READ)) {
          folder.force(true);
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
      if (!finished && canBeginAnew()) {
        Files.deleteIfExists(written);
      }
    } catch (IOException e) {
      throw unwritable(target, e);
    }
  }
}
