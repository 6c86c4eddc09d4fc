package io.flotilla.node.archive.store;

import io.flotilla.node.raft.storage.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/** Keeps each object in a file below a directory. */
final class DirectoryStore implements ArchiveStore {
  private final Path root;

  private DirectoryStore(Path root) {
    this.root = root;
  }

  static DirectoryStore of(String url) {
    Path root = Path.of(url);
    if (!root.isAbsolute()) {
      throw new IllegalArgumentException(
          "an archive's URL is an absolute directory or s3://BUCKET/PREFIX, not " + url);
    }
    return new DirectoryStore(root.normalize());
  }

  @Override
  public void put(String key, byte[] content) throws IOException {
    Path file = root.resolve(key);
    Path directory = Files.createDirectories(DurableFiles.parent(file));
    Path temporary = Files.createTempFile(directory, ".", ".tmp");
    try {
      Files.write(temporary, content, StandardOpenOption.WRITE, StandardOpenOption.SYNC);
      Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
    } finally {
      Files.deleteIfExists(temporary);
    }
    DurableFiles.syncDirectory(directory);
  }

  @Override
  public byte[] get(String key) throws IOException {
    try {
      return Files.readAllBytes(root.resolve(key));
    } catch (NoSuchFileException e) {
      throw new MissingObjectException(key);
    }
  }

  @Override
  public List<StoredObject> list(String prefix) throws IOException {
    List<StoredObject> objects = new ArrayList<>();
    for (String name : children(prefix)) {
      Path child = root.resolve(prefix + name);
      if (Files.isDirectory(child)) {
        objects.addAll(list(prefix + name + "/"));
      } else {
        objects.add(new StoredObject(prefix + name, Files.size(child)));
      }
    }
    objects.sort(Comparator.comparing(StoredObject::key));
    return objects;
  }

  @Override
  public List<String> children(String prefix) throws IOException {
    Path directory = root.resolve(prefix);
    if (!Files.isDirectory(directory)) {
      return List.of();
    }
    return DurableFiles.list(directory).stream()
        .map(child -> String.valueOf(child.getFileName()))
        .filter(name -> !name.startsWith("."))
        .sorted()
        .toList();
  }

  @Override
  public void delete(String key) throws IOException {
    Files.deleteIfExists(root.resolve(key));
  }

  @Override
  public void close() {}
}
