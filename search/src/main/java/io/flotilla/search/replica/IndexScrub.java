package io.flotilla.search.replica;

import java.io.DataInputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.zip.CRC32;
import java.util.zip.CheckedInputStream;
import org.apache.lucene.index.SegmentInfos;
import org.apache.lucene.store.Directory;
import org.apache.lucene.store.FSDirectory;

/**
 * Verifies the committed files of an open index. Lucene itself does so only when it merges them.
 */
public final class IndexScrub {
  private static final int BUFFER_BYTES = 64 << 10;

  /** Opens a file, and may limit the rate at which it is read. */
  public interface Opener {
    InputStream open(Path file) throws IOException;
  }

  private IndexScrub() {}

  /** Throws if a file is damaged or unreadable. */
  static void verify(Path directory, Opener opener) throws IOException {
    for (String name : committedFiles(directory)) {
      Path file = directory.resolve(name);
      try (InputStream in = opener.open(file)) {
        if (!endsWithItsChecksum(in, Files.size(file))) {
          throw new IOException("the checksum of " + name + " is wrong");
        }
      } catch (IOException e) {
        if (Files.exists(file)) { // Otherwise a merge has replaced it.
          throw e;
        }
      }
    }
  }

  private static Collection<String> committedFiles(Path directory) throws IOException {
    try (Directory files = FSDirectory.open(directory)) {
      return SegmentInfos.readLatestCommit(files).files(false);
    } catch (FileNotFoundException | NoSuchFileException noCommit) {
      return List.of();
    }
  }

  private static boolean endsWithItsChecksum(InputStream in, long size) throws IOException {
    CRC32 checksum = new CRC32();
    DataInputStream content = new DataInputStream(new CheckedInputStream(in, checksum));
    byte[] buffer = new byte[BUFFER_BYTES];
    for (long left = size - Long.BYTES; left > 0; left -= BUFFER_BYTES) {
      content.readFully(buffer, 0, (int) Math.min(left, BUFFER_BYTES));
    }
    return checksum.getValue() == content.readLong();
  }
}
