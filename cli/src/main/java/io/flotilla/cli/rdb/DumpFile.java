package io.flotilla.cli.rdb;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/** A dump file to import, with random access. */
public final class DumpFile implements DumpSource, AutoCloseable {
  /** Bytes hashed at each end. With the size and the trailing checksum, they identify the file. */
  private static final int END_BYTES = 4096;

  private final Path path;
  private final FileChannel channel;
  private final long size;
  private @Nullable CompressedDump compressed;

  private DumpFile(Path path, FileChannel channel, long size) {
    this.path = path;
    this.channel = channel;
    this.size = size;
  }

  public static DumpFile open(Path path) {
    try {
      if (Files.isDirectory(path)) {
        throw noFile(path + " is a directory. Specify a dump file, such as dump.rdb.");
      }
      if (path.endsWith("-") || (Files.exists(path) && !Files.isRegularFile(path))) {
        throw noFile(
            path
                + " is not a regular file and cannot be read twice. Save the dump to a file first.");
      }
      FileChannel channel = FileChannel.open(path, StandardOpenOption.READ);
      DumpFile file = new DumpFile(path, channel, channel.size());
      String formatError = file.detectFormat();
      if (formatError != null) {
        file.close();
        throw new CliException(ExitCode.BAD_FILE, "no-dump", formatError + ". Nothing was loaded.");
      }
      return file;
    } catch (NoSuchFileException e) {
      throw noFile("File not found: " + path + ".");
    } catch (IOException e) {
      throw unreadable(path, e);
    }
  }

  /** Returns why the file is not a dump, or null. */
  private @Nullable String detectFormat() {
    if (CompressedDump.isCompressed(header())) {
      try {
        compressed = new CompressedDump(channel);
      } catch (IOException e) {
        return path + " is a compressed dump that is truncated or corrupt (" + e.getMessage() + ")";
      }
    }
    return DumpFormat.formatError(path, header());
  }

  private static CliException noFile(String message) {
    return new CliException(ExitCode.USAGE, "no-file", message);
  }

  /** Returns the first bytes of the file. */
  public byte[] header() {
    ByteBuffer header = read(0, DumpFormat.HEADER_BYTES);
    byte[] bytes = new byte[header.remaining()];
    header.get(bytes);
    return bytes;
  }

  static CliException unreadable(Path path, IOException e) {
    return new CliException(
        ExitCode.LOCAL_FAILURE, "file", path + " cannot be read or written: " + e.getMessage(), e);
  }

  public Path path() {
    return path;
  }

  @Override
  public long size() {
    return compressed == null ? size : compressed.size();
  }

  @Override
  public ByteBuffer read(long offset, int maxBytes) {
    if (compressed == null) {
      return readStored(offset, maxBytes);
    }
    byte[] bytes = new byte[Math.clamp(size() - offset, 0, maxBytes)];
    try {
      compressed.read(Math.min(offset, size()), bytes);
    } catch (IOException e) {
      throw unreadable(path, e);
    }
    return ByteBuffer.wrap(bytes);
  }

  private ByteBuffer readStored(long offset, int maxBytes) {
    ByteBuffer bytes = ByteBuffer.allocate((int) Math.min(maxBytes, Math.max(0, size - offset)));
    try {
      int read = 0;
      while (bytes.hasRemaining() && read >= 0) {
        read = channel.read(bytes, offset + bytes.position());
      }
    } catch (IOException e) {
      throw unreadable(path, e);
    }
    return bytes.flip();
  }

  /** Returns a fingerprint that identifies this file. */
  public String fingerprint() {
    try {
      MessageDigest digest = MessageDigest.getInstance("SHA-256");
      digest.update(ByteBuffer.allocate(Long.BYTES).putLong(0, size));
      digest.update(readStored(0, END_BYTES));
      digest.update(readStored(Math.max(0, size - END_BYTES), END_BYTES));
      return HexFormat.of().formatHex(digest.digest());
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK has SHA-256", e);
    }
  }

  @Override
  public void close() {
    try {
      channel.close();
    } catch (IOException e) {
      throw unreadable(path, e);
    }
  }
}
