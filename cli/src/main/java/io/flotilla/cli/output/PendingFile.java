package io.flotilla.cli.output;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Objects;

/**
 * A file that is written under a temporary name and appears complete or not at all. Only its owner
 * can read it, unless {@link #makePublic} is called.
 */
public final class PendingFile implements AutoCloseable {
  private final Path target;
  private final Path temporary;
  private final boolean overwrite;

  /** Writes a file's content. */
  public interface Content {
    void writeTo(OutputStream out) throws IOException;
  }

  /** Fails at once if the file cannot be created, or if it exists and must not be replaced. */
  public PendingFile(Path target, boolean overwrite) {
    this.target = target;
    this.overwrite = overwrite;
    if (Files.exists(target) && !Files.isRegularFile(target)) {
      throw new CliException(
          ExitCode.USAGE, "not-a-file", target + " is not a regular file. Choose another name.");
    }
    if (!overwrite && Files.exists(target, LinkOption.NOFOLLOW_LINKS)) {
      throw new CliException(
          ExitCode.USAGE,
          "file-exists",
          target + " already exists. Choose another name, or pass --overwrite to replace it.");
    }
    try {
      Path directory = Objects.requireNonNull(target.toAbsolutePath().getParent());
      temporary = Files.createTempFile(directory, ".flotilla-", ".part");
      temporary.toFile().deleteOnExit(); // also cleans up after Ctrl-C
    } catch (IOException e) {
      throw unwritable(target, e);
    }
  }

  /** Writes and fsyncs the content. */
  public void write(Content content) {
    try (OutputStream out = Files.newOutputStream(temporary);
        FileChannel channel = FileChannel.open(temporary, StandardOpenOption.WRITE)) {
      content.writeTo(out);
      channel.force(true);
    } catch (IOException e) {
      throw unwritable(target, e);
    }
  }

  /** Lets all users read the file. */
  public void makePublic() {
    try {
      Files.setPosixFilePermissions(temporary, PosixFilePermissions.fromString("rw-r--r--"));
    } catch (IOException e) {
      throw unwritable(target, e);
    }
  }

  /** Gives the file its name. */
  public void commit() {
    try {
      if (overwrite) {
        Files.move(temporary, target, StandardCopyOption.ATOMIC_MOVE);
      } else {
        Files.move(temporary, target);
      }
    } catch (IOException e) {
      throw unwritable(target, e);
    }
  }

  @Override
  public void close() {
    try {
      Files.deleteIfExists(temporary);
    } catch (IOException e) {
      throw unwritable(target, e);
    }
  }

  /** Returns the error for a file or directory that cannot be written. */
  public static CliException unwritable(Path path, IOException e) {
    return new CliException(
        ExitCode.LOCAL_FAILURE,
        "file",
        "Cannot write " + path + ": " + describe(e) + ". Fix this or choose another path.",
        e);
  }

  /** Describes a file error, whose own message is often only the path. */
  public static String describe(IOException e) {
    return switch (e) {
      case NoSuchFileException missing -> "no such file or directory";
      case AccessDeniedException denied -> "permission denied";
      case FileAlreadyExistsException exists -> "a file with this name exists";
      case FileSystemException other when other.getReason() != null -> other.getReason();
      default -> Objects.requireNonNullElse(e.getMessage(), "I/O error");
    };
  }
}
