package io.flotilla.node.archive.store;

import static java.nio.file.attribute.PosixFilePermissions.asFileAttribute;
import static java.nio.file.attribute.PosixFilePermissions.fromString;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * Keeps each object in a private file below a directory, which several processes change at once.
 *
 * <p>The first component of a key names a cluster's directory. A started archive always has objects
 * there, so their absence shows that the volume is not mounted. Files are written in its {@code
 * .tmp} and then renamed.
 */
final class DirectoryStore implements ArchiveStore {
  private static final String TEMPORARY = ".tmp";

  /** A temporary file of this age was left by a process that died. */
  private static final Duration STALE = Duration.ofHours(1);

  /** Another process can delete an empty directory just before a file is renamed into it. */
  private static final int RENAME_ATTEMPTS = 100;

  /** The JDK copies each write through native memory of the same size. */
  private static final int CHUNK_BYTES = 256 * 1024;

  private final Path root;
  private final boolean mayCreate;

  /** With {@code mayCreate}, a put creates the root and the cluster's directory. */
  DirectoryStore(Path root, boolean mayCreate) {
    this.root = root;
    this.mayCreate = mayCreate;
  }

  @Override
  public void put(String key, byte[] content) throws IOException {
    Path file = root.resolve(ObjectKeys.checkKey(key));
    Path cluster = clusterDirectory(key);
    try {
      if (mayCreate) {
        createDirectory(root);
        createDirectory(cluster);
      }
      requireMounted(key);
      createDirectory(cluster.resolve(TEMPORARY));
      Path temporary = Files.createTempFile(cluster.resolve(TEMPORARY), null, null);
      try {
        deleteStaleSiblings(temporary);
        write(temporary, content);
        rename(temporary, file, cluster);
      } finally {
        Files.deleteIfExists(temporary);
      }
    } catch (IOException e) {
      throw failure("write to", e);
    }
  }

  @Override
  public byte[] get(String key) throws IOException {
    Path file = root.resolve(ObjectKeys.checkKey(key));
    try {
      requireMounted(key);
      try (InputStream in = Files.newInputStream(file)) {
        return in.readAllBytes();
      } catch (NoSuchFileException missing) {
        // Thrown below, so that it is not reported as a failure of the store.
      }
    } catch (IOException e) {
      throw failure("read", e);
    }
    throw new MissingObjectException(key);
  }

  @Override
  public List<StoredObject> list(String prefix) throws IOException {
    return listAfter(prefix, "", Integer.MAX_VALUE);
  }

  @Override
  public List<StoredObject> listAfter(String prefix, String key, int limit) throws IOException {
    List<StoredObject> objects = new ArrayList<>();
    try {
      requireMounted(ObjectKeys.checkPrefix(prefix));
      collect(prefix, key, objects);
    } catch (IOException e) {
      throw failure("list", e);
    }
    objects.sort(Comparator.comparing(StoredObject::key));
    return objects.subList(0, Math.min(limit, objects.size()));
  }

  @Override
  public List<String> children(String prefix) throws IOException {
    try {
      requireMounted(ObjectKeys.checkPrefix(prefix));
      return names(root.resolve(prefix)).stream().sorted().toList();
    } catch (IOException e) {
      throw failure("list", e);
    }
  }

  @Override
  public void delete(String key) throws IOException {
    Path file = root.resolve(ObjectKeys.checkKey(key));
    try {
      requireMounted(key);
      if (Files.deleteIfExists(file)) {
        // Retention relies on the order of its deletions.
        sync(parent(file));
      }
      deleteEmptyParents(file, clusterDirectory(key));
    } catch (IOException e) {
      throw failure("delete from", e);
    }
  }

  @Override
  public void close() {}

  private Path clusterDirectory(String key) {
    return root.resolve(key.substring(0, key.indexOf('/') + 1));
  }

  private void requireMounted(String key) throws IOException {
    Path directory = mayCreate ? root : clusterDirectory(key);
    if (!Files.readAttributes(directory, BasicFileAttributes.class).isDirectory()) {
      throw new NotDirectoryException(directory.toString());
    }
    // A start that failed before the volume was mounted leaves this directory under the mount
    // point.
    if (!mayCreate && names(directory).isEmpty()) {
      throw new IOException(directory + " is empty; check that its volume is mounted");
    }
  }

  private void collect(String prefix, String after, List<StoredObject> objects) throws IOException {
    for (String name : names(root.resolve(prefix))) {
      String key = prefix + name;
      if (key.compareTo(after) < 0 && !after.startsWith(key)) {
        continue;
      }
      BasicFileAttributes file = attributes(root.resolve(key)).orElse(null);
      if (file != null && file.isDirectory()) {
        collect(key + "/", after, objects);
      } else if (file != null && key.compareTo(after) > 0) {
        objects.add(new StoredObject(key, file.size(), file.lastModifiedTime().toMillis()));
      }
    }
  }

  /** Returns the names that are not hidden; none if the directory does not exist. */
  private static List<String> names(Path directory) throws IOException {
    List<String> names = new ArrayList<>();
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory, "[!.]*")) {
      entries.forEach(entry -> names.add(String.valueOf(entry.getFileName())));
      return names;
    } catch (NoSuchFileException deleted) {
      return List.of();
    } catch (DirectoryIteratorException e) {
      throw Objects.requireNonNull(e.getCause());
    }
  }

  private static Optional<BasicFileAttributes> attributes(Path file) throws IOException {
    try {
      return Optional.of(Files.readAttributes(file, BasicFileAttributes.class));
    } catch (NoSuchFileException deleted) {
      return Optional.empty();
    }
  }

  /** Measures ages against a new file, because a file server has its own clock. */
  private static void deleteStaleSiblings(Path fresh) throws IOException {
    long limit = Files.getLastModifiedTime(fresh).toMillis() - STALE.toMillis();
    for (String name : names(parent(fresh))) {
      Path file = fresh.resolveSibling(name);
      if (attributes(file).filter(each -> each.lastModifiedTime().toMillis() < limit).isPresent()) {
        Files.deleteIfExists(file);
      }
    }
  }

  private static void write(Path file, byte[] content) throws IOException {
    try (FileOutputStream out = new FileOutputStream(file.toFile())) {
      for (int at = 0; at < content.length; at += CHUNK_BYTES) {
        out.write(content, at, Math.min(CHUNK_BYTES, content.length - at));
      }
      out.getChannel().force(true);
    }
  }

  private static void rename(Path temporary, Path file, Path cluster) throws IOException {
    for (int attempt = 1; ; attempt++) {
      try {
        createParents(file, cluster);
        Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
        break;
      } catch (NoSuchFileException e) {
        if (attempt == RENAME_ATTEMPTS) {
          throw e;
        }
      }
    }
    // Another writer may have created a parent and not yet synced it.
    for (Path each = file; !each.equals(cluster); each = parent(each)) {
      sync(parent(each));
    }
  }

  private static void createParents(Path file, Path cluster) throws IOException {
    if (!parent(file).equals(cluster)) {
      createParents(parent(file), cluster);
      createDirectory(parent(file));
    }
  }

  private static void createDirectory(Path directory) throws IOException {
    if (Files.isDirectory(directory)) {
      return;
    }
    try {
      Files.createDirectory(directory, asFileAttribute(fromString("rwx------")));
    } catch (NoSuchFileException e) {
      throw new NoSuchFileException(parent(directory).toString());
    } catch (FileAlreadyExistsException e) {
      if (attributes(directory).filter(each -> !each.isDirectory()).isPresent()) {
        throw new NotDirectoryException(directory.toString());
      }
    }
    sync(parent(directory));
  }

  private static void deleteEmptyParents(Path file, Path cluster) throws IOException {
    try {
      for (Path each = parent(file); !each.equals(cluster); each = parent(each)) {
        if (Files.isSymbolicLink(each)) {
          return;
        }
        Files.deleteIfExists(each);
      }
    } catch (DirectoryNotEmptyException inUse) {
      // Its parents are then in use too.
    }
  }

  private static void sync(Path directory) throws IOException {
    try (FileChannel channel = FileChannel.open(directory, StandardOpenOption.READ)) {
      channel.force(true);
    } catch (NoSuchFileException deleted) {
      // It was empty, so there is nothing to keep.
    }
  }

  private static Path parent(Path file) {
    return Objects.requireNonNull(file.getParent());
  }

  private IOException failure(String action, IOException e) {
    return new IOException("cannot " + action + " the archive " + root + ": " + explain(e), e);
  }

  /** Returns the cause of a failed file operation, and its remedy. */
  static String explain(IOException e) {
    return switch (e) {
      case NoSuchFileException missing ->
          missing.getFile() + " does not exist; check the path, and that its volume is mounted";
      case NotDirectoryException file -> file.getFile() + " is not a directory";
      case AccessDeniedException denied ->
          "the user "
              + System.getProperty("user.name")
              + " has no permission for "
              + denied.getFile();
      case FileSystemException other when "Read-only file system".equals(other.getReason()) ->
          "the file system is read-only; under systemd, add the directory to ReadWritePaths=";
      default -> Objects.requireNonNullElse(e.getMessage(), e.toString());
    };
  }
}
