package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Durable file operations: atomic file replacement, and directory changes that survive a power
 * loss.
 */
public final class DurableFiles {
  private DurableFiles() {}

  /**
   * Atomically replaces a file: writes a temporary sibling, fsyncs it, renames it and fsyncs the
   * directory.
   */
  static void replace(Path file, ByteBuffer content) throws IOException {
    Path temporary = file.resolveSibling(file.getFileName() + ".tmp");
    try (FileChannel channel =
        FileChannel.open(
            temporary,
            StandardOpenOption.CREATE,
            StandardOpenOption.TRUNCATE_EXISTING,
            StandardOpenOption.WRITE)) {
      while (content.hasRemaining()) {
        channel.write(content);
      }
      channel.force(true);
    }
    Files.move(
        temporary, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    syncDirectory(parent(file));
  }

  /** Atomically and durably moves a file or directory to another directory. */
  static void move(Path from, Path to) throws IOException {
    Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
    syncDirectory(parent(to));
    syncDirectory(parent(from));
  }

  /** Writes all remaining bytes at an offset of the file. */
  static void write(FileChannel channel, ByteBuffer bytes, long offset) throws IOException {
    for (long at = offset; bytes.hasRemaining(); ) {
      at += channel.write(bytes, at);
    }
  }

  /** The file's parent directory, which must exist in the path. */
  public static Path parent(Path file) {
    return Objects.requireNonNull(file.getParent(), () -> file + " has no parent");
  }

  /** Fsyncs a directory, making creations, renames and deletions in it durable. */
  public static void syncDirectory(Path directory) throws IOException {
    FileOpener.SYSTEM.syncDirectory(directory);
  }

  /** Fsyncs all files and directories under a directory; does nothing if it does not exist. */
  public static void syncTree(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      return;
    }
    try (Stream<Path> all = Files.walk(directory)) {
      for (Path p : (Iterable<Path>) all::iterator) {
        try (FileChannel channel = FileChannel.open(p, StandardOpenOption.READ)) {
          channel.force(true);
        }
      }
    }
  }

  /**
   * Creates a directory, but not its parents; does nothing if it exists. Background writers use
   * this so that they cannot recreate the directory of a removed replica.
   *
   * @throws java.nio.file.NoSuchFileException if the parent does not exist
   */
  static void createDirectory(Path directory) throws IOException {
    try {
      Files.createDirectory(directory);
    } catch (FileAlreadyExistsException e) {
      if (!Files.isDirectory(directory)) {
        throw e;
      }
    }
  }

  /** Deletes a file or directory recursively; does nothing if it does not exist. */
  public static void removeTree(Path root) throws IOException {
    removeTree(root, path -> {});
  }

  /**
   * Deletes recursively.
   *
   * @param beforeDelete called with each path before it is deleted
   */
  static void removeTree(Path root, Consumer<Path> beforeDelete) throws IOException {
    if (!Files.exists(root)) {
      return;
    }
    Files.walkFileTree(
        root,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
              throws IOException {
            beforeDelete.accept(file);
            SnapshotDeletion.delete(file);
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult postVisitDirectory(Path directory, @Nullable IOException e)
              throws IOException {
            if (e != null) {
              throw e;
            }
            beforeDelete.accept(directory);
            Files.delete(directory);
            return FileVisitResult.CONTINUE;
          }
        });
  }

  /** A directory's entries, sorted by name; empty if it does not exist. */
  public static List<Path> list(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      return List.of();
    }
    try (Stream<Path> all = Files.list(directory)) {
      return all.sorted().toList();
    }
  }
}
