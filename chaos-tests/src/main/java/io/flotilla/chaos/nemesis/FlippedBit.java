package io.flotilla.chaos.nemesis;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** One bit that was flipped in place, in a file of a data directory. */
final class FlippedBit {
  /** The number of bytes, up to the flipped one, that show whether it has been overwritten. */
  private static final int CONTEXT_BYTES = 32;

  private final Path name;
  private final FileChannel file;
  private final int offset;
  private final byte original;
  private final ByteBuffer damaged;

  /** Chooses a kind of file, then a file, then a byte outside its preallocated end. */
  static FlippedBit inAnyFile(Path data, Random random) throws IOException {
    Map<StoredFile, List<Path>> byKind;
    try (Stream<Path> files = Files.walk(data)) {
      byKind =
          files
              .filter(file -> Files.isRegularFile(file) && file.toFile().length() > 0)
              .sorted()
              .collect(
                  Collectors.groupingBy(StoredFile::kindOf, TreeMap::new, Collectors.toList()));
    }
    List<Path> files = List.copyOf(byKind.values()).get(random.nextInt(byKind.size()));
    return new FlippedBit(data, files.get(random.nextInt(files.size())), random);
  }

  private FlippedBit(Path data, Path path, Random random) throws IOException {
    byte[] bytes = Files.readAllBytes(path);
    int used = bytes.length;
    while (used > 0 && bytes[used - 1] == 0) {
      used--;
    }
    if (used == 0) {
      throw new IOException(path + " holds no data");
    }
    name = data.relativize(path);
    offset = random.nextInt(used);
    original = bytes[offset];
    bytes[offset] ^= (byte) (1 << random.nextInt(Byte.SIZE));
    damaged =
        ByteBuffer.wrap(
            Arrays.copyOfRange(bytes, Math.max(0, offset + 1 - CONTEXT_BYTES), offset + 1));
    file = FileChannel.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE);
    file.write(ByteBuffer.wrap(bytes, offset, 1), offset);
  }

  /**
   * Closes the file. A log segment is restored first, even if the node has deleted it, because the
   * committed log check reads it through a hard link.
   */
  void release() {
    try (file) {
      ByteBuffer now = ByteBuffer.allocate(damaged.capacity());
      file.read(now, offset + 1L - now.capacity());
      if (StoredFile.kindOf(name) == StoredFile.SEGMENT && now.flip().equals(damaged)) {
        file.write(ByteBuffer.wrap(new byte[] {original}), offset);
      }
    } catch (IOException e) {
      throw new UncheckedIOException("cannot restore " + this, e);
    }
  }

  @Override
  public String toString() {
    return "byte " + offset + " of " + name;
  }
}
