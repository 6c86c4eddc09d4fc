package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * A file layer that knows what has been fsynced, and produces the files that a power loss could
 * leave: each unsynced sector is kept or dropped independently, so writes are lost, torn and
 * reordered, and an unsynced creation or deletion of a {@link JournalLink} or its flag may be
 * undone, as may an unsynced truncation.
 *
 * <p>The files are real, because Ratis lists, renames and deletes them directly. Those operations,
 * and files that are not opened through this layer, count as durable at once.
 *
 * <p>Every operation holds this object's monitor.
 */
final class SimulatedDisk implements FileOpener {
  private static final int SECTOR_BYTES = 512;

  /** Makes {@link #crashInto} drop everything that has not been fsynced. */
  static final RandomGenerator LOSE_UNSYNCED = () -> 0;

  private final Path root;

  /** The fsynced content of files, by inode, so that it follows a rename. */
  private final Map<Object, byte[]> synced = new HashMap<>();

  /** The link in each directory at its last fsync, by the directory's inode. */
  private final Map<Object, Optional<byte[]>> syncedLinks = new HashMap<>();

  /** The inodes of the directories that held a link's flag at their last fsync. */
  private final Set<Object> syncedFlags = new HashSet<>();

  private final Map<String, Integer> fsyncs = new HashMap<>();
  private Runnable onWrite = () -> {};
  private FsyncListener afterFsync = file -> {};
  private Predicate<Path> skipsFsync = file -> false;
  private Predicate<Path> failsFsync = file -> false;
  private Predicate<Path> failsWrite = file -> false;

  interface FsyncListener {
    void fsynced(Path file) throws IOException;
  }

  /** Everything that exists below the root is durable. */
  SimulatedDisk(Path root) throws IOException {
    this.root = root;
    try (Stream<Path> all = Files.walk(root)) {
      for (Path directory : all.filter(Files::isDirectory).toList()) {
        recordSynced(directory);
      }
    }
  }

  /** Runs after each write, and before and after each fsync of a directory. */
  synchronized void onWrite(Runnable listener) {
    onWrite = listener;
  }

  synchronized void afterFsync(FsyncListener listener) {
    afterFsync = listener;
  }

  /** Makes the fsyncs of these files and directories do nothing. */
  synchronized void skipFsyncs(Predicate<Path> files) {
    skipsFsync = files;
  }

  synchronized void failFsyncs(Predicate<Path> files) {
    failsFsync = files;
  }

  synchronized void failWrites(Predicate<Path> files) {
    failsWrite = files;
  }

  /** The number of fsyncs of the files with this name. */
  synchronized int fsyncs(String name) {
    return fsyncs.getOrDefault(name, 0);
  }

  synchronized int allFsyncs() {
    return fsyncs.values().stream().mapToInt(Integer::intValue).sum();
  }

  @Override
  public synchronized FileChannel open(Path file, OpenOption... options) throws IOException {
    boolean existed = Files.exists(file);
    OpenOption[] standard =
        Stream.concat(
                Stream.of(options).filter(StandardOpenOption.class::isInstance),
                Stream.of(StandardOpenOption.READ))
            .toArray(OpenOption[]::new);
    Channel channel = new Channel(file, FileChannel.open(file, standard));
    if (!existed || !synced.containsKey(channel.inode)) {
      synced.put(channel.inode, channel.content());
    }
    return channel;
  }

  @Override
  public synchronized void syncDirectory(Path directory) throws IOException {
    onWrite.run();
    if (!skipsFsync.test(directory)) {
      recordSynced(directory);
    }
    onWrite.run();
  }

  private void recordSynced(Path directory) throws IOException {
    syncedLinks.put(inode(directory), linkIn(directory));
    if (hasFlag(directory)) {
      syncedFlags.add(inode(directory));
    } else {
      syncedFlags.remove(inode(directory));
    }
  }

  private static boolean hasFlag(Path directory) {
    return Files.exists(directory.resolve(JournalLink.FLAG_NAME));
  }

  /** Forgets a directory that is about to be deleted, because its inode may be reused. */
  synchronized void forget(Path directory) throws IOException {
    syncedLinks.remove(inode(directory));
    syncedFlags.remove(inode(DurableFiles.parent(directory)));
  }

  private static Optional<byte[]> linkIn(Path directory) throws IOException {
    Path link = directory.resolve(JournalLink.FILE_NAME);
    return Files.exists(link) ? Optional.of(Files.readAllBytes(link)) : Optional.empty();
  }

  private static Object inode(Path file) throws IOException {
    return Objects.requireNonNull(Files.readAttributes(file, BasicFileAttributes.class).fileKey());
  }

  /** Writes to a new directory what a power loss at this moment could leave. */
  synchronized void crashInto(Path image, RandomGenerator random) throws IOException {
    while (true) {
      try {
        Map<Path, Long> before = sizes();
        copy(List.copyOf(before.keySet()), image, random);
        if (before.equals(sizes())) {
          return;
        }
      } catch (NoSuchFileException | UncheckedIOException e) {
        // Ratis renamed or deleted a file meanwhile.
      }
      DurableFiles.removeTree(image);
    }
  }

  private Map<Path, Long> sizes() throws IOException {
    Map<Path, Long> sizes = new TreeMap<>();
    try (Stream<Path> all = Files.walk(root)) {
      for (Path file : all.toList()) {
        sizes.put(file, Files.size(file));
      }
    }
    return sizes;
  }

  private void copy(List<Path> files, Path image, RandomGenerator random) throws IOException {
    for (Path file : files) {
      Path to = image.resolve(root.relativize(file));
      String name = file.getFileName().toString();
      if (Files.isDirectory(file)) {
        Files.createDirectories(to);
        Optional<byte[]> link =
            random.nextBoolean()
                ? linkIn(file)
                : syncedLinks.getOrDefault(inode(file), Optional.empty());
        if (link.isPresent()) {
          Files.write(to.resolve(JournalLink.FILE_NAME), afterCrash(file, link.get(), random));
        }
        if (random.nextBoolean() ? hasFlag(file) : syncedFlags.contains(inode(file))) {
          Files.createFile(to.resolve(JournalLink.FLAG_NAME));
        }
      } else if (!name.equals(JournalLink.FILE_NAME) && !name.equals(JournalLink.FLAG_NAME)) {
        byte[] now = Files.readAllBytes(file);
        boolean tracked = name.startsWith("log_") || name.equals(Journal.FILE_NAME);
        Files.write(to, tracked ? mix(synced.getOrDefault(inode(file), now), now, random) : now);
      }
    }
  }

  /** A link's content is lost too unless it was fsynced before its rename. */
  private byte[] afterCrash(Path directory, byte[] link, RandomGenerator random)
      throws IOException {
    Path file = directory.resolve(JournalLink.FILE_NAME);
    return Files.exists(file) && Arrays.equals(Files.readAllBytes(file), link)
        ? mix(synced.getOrDefault(inode(file), link), link, random)
        : link;
  }

  private static byte[] mix(byte[] old, byte[] now, RandomGenerator random) {
    int size = now.length;
    if (old.length < size && random.nextBoolean()) {
      size = Math.max(old.length, random.nextInt(size) / SECTOR_BYTES * SECTOR_BYTES);
    }
    boolean truncationLost = old.length > now.length && !random.nextBoolean();
    byte[] result = Arrays.copyOf(old, truncationLost ? old.length : size);
    int keptPercent = List.of(0, 50, 90, 100).get(random.nextInt(4));
    for (int at = 0; at < size; at += SECTOR_BYTES) {
      if (random.nextInt(100) < keptPercent) {
        System.arraycopy(now, at, result, at, Math.min(SECTOR_BYTES, size - at));
      }
    }
    return result;
  }

  private final class Channel extends FileChannel {
    private final Path path;
    private final FileChannel file;
    private final Object inode;

    Channel(Path path, FileChannel file) throws IOException {
      this.path = path;
      this.file = file;
      this.inode = inode(path);
    }

    byte[] content() throws IOException {
      ByteBuffer bytes = ByteBuffer.allocate((int) file.size());
      while (bytes.hasRemaining()) {
        file.read(bytes, bytes.position());
      }
      return bytes.array();
    }

    @Override
    public int write(ByteBuffer from) throws IOException {
      synchronized (SimulatedDisk.this) {
        int written = write(from, file.position());
        file.position(file.position() + written);
        return written;
      }
    }

    @Override
    public int write(ByteBuffer from, long position) throws IOException {
      synchronized (SimulatedDisk.this) {
        if (failsWrite.test(path)) {
          throw new IOException("No space left on device");
        }
        int written = file.write(from, position);
        onWrite.run();
        return written;
      }
    }

    @Override
    public long write(ByteBuffer[] from, int offset, int length) {
      throw new UnsupportedOperationException();
    }

    @Override
    public FileChannel truncate(long size) throws IOException {
      synchronized (SimulatedDisk.this) {
        file.truncate(size);
        onWrite.run();
        return this;
      }
    }

    @Override
    public void force(boolean metadata) throws IOException {
      synchronized (SimulatedDisk.this) {
        fsyncs.merge(path.getFileName().toString(), 1, Integer::sum);
        if (failsFsync.test(path)) {
          throw new IOException("Input/output error");
        }
        if (!skipsFsync.test(path)) {
          synced.put(inode, content());
        }
        afterFsync.fsynced(path);
      }
    }

    @Override
    public long position() throws IOException {
      return file.position();
    }

    @Override
    public FileChannel position(long position) throws IOException {
      file.position(position);
      return this;
    }

    @Override
    public long size() throws IOException {
      return file.size();
    }

    @Override
    protected void implCloseChannel() throws IOException {
      file.close();
    }

    // The log and the journal use none of the following.

    @Override
    public int read(ByteBuffer into) {
      throw new UnsupportedOperationException();
    }

    @Override
    public int read(ByteBuffer into, long position) {
      throw new UnsupportedOperationException();
    }

    @Override
    public long read(ByteBuffer[] into, int offset, int length) {
      throw new UnsupportedOperationException();
    }

    @Override
    public long transferTo(long position, long count, WritableByteChannel to) {
      throw new UnsupportedOperationException();
    }

    @Override
    public long transferFrom(ReadableByteChannel from, long position, long count) {
      throw new UnsupportedOperationException();
    }

    @Override
    public MappedByteBuffer map(MapMode mode, long position, long size) {
      throw new UnsupportedOperationException();
    }

    @Override
    public FileLock lock(long position, long size, boolean shared) {
      throw new UnsupportedOperationException();
    }

    @Override
    public FileLock tryLock(long position, long size, boolean shared) {
      throw new UnsupportedOperationException();
    }
  }
}
