package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.channels.ClosedChannelException;
import java.nio.file.AccessMode;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Set;

/**
 * Distinguishes damaged files from inaccessible ones. A failed read is damage. A failure to open a
 * file is not, unless the file is missing or the disk caused it: a rebuild would discard intact
 * data.
 */
final class ReplicaFiles {
  /** EIO, EUCLEAN and EBADMSG. Java has only their texts; with translated ones the node stops. */
  private static final Set<String> DISK_ERRORS =
      Set.of("Input/output error", "I/O error", "Structure needs cleaning", "Bad message");

  private ReplicaFiles() {}

  /**
   * Throws unless the node may use everything under a path. Call before validating it, because
   * {@link Files#exists} reports an inaccessible file as missing.
   */
  static void requireAccess(Path path) throws InaccessibleStorageException {
    try {
      path.getFileSystem().provider().checkAccess(path, AccessMode.READ);
      if (Files.isDirectory(path)
          || String.valueOf(path.getFileName()).startsWith("log_inprogress")) {
        path.getFileSystem().provider().checkAccess(path, AccessMode.WRITE);
      }
      for (Path child : DurableFiles.list(path)) {
        requireAccess(child);
      }
    } catch (IOException e) {
      throwUnlessDamage(e); // Validation finds the damage if the file is needed.
    }
  }

  /** Returns normally if this failure to read a file shows that the file is damaged. */
  static void throwUnlessDamage(IOException failure) throws InaccessibleStorageException {
    if (failure instanceof InaccessibleStorageException e) {
      throw e;
    }
    // A stop signal interrupts the starting thread, which closes the channel that it reads.
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof ClosedChannelException || cause instanceof InterruptedIOException) {
        throw new InaccessibleStorageException("reading a replica's file was interrupted", failure);
      }
    }
    if (failure instanceof FileSystemException e
        && !(e instanceof NoSuchFileException)
        && !DISK_ERRORS.contains(String.valueOf(e.getReason()))) {
      throw new InaccessibleStorageException(e);
    }
  }

  /** Reads a small file. */
  static byte[] read(Path file) throws IOException {
    try {
      return Files.readAllBytes(file);
    } catch (IOException e) {
      throw unreadable(file, e);
    }
  }

  /** Reads a file before it is mapped, because a read error in a mapping can crash the JVM. */
  static void requireReadable(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      in.transferTo(OutputStream.nullOutputStream());
    } catch (IOException e) {
      throw unreadable(file, e);
    }
  }

  static CorruptStorageException unreadable(Path file, IOException cause)
      throws InaccessibleStorageException {
    throwUnlessDamage(cause);
    return new CorruptStorageException(file + " cannot be read: " + cause.getMessage());
  }
}
