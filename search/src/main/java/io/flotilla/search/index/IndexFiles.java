package io.flotilla.search.index;

import io.flotilla.search.document.Fingerprint;
import io.flotilla.search.document.Layout;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.ByteSink;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HexFormat;
import java.util.Map;
import org.apache.lucene.codecs.CodecUtil;
import org.apache.lucene.index.IndexFileNames;
import org.apache.lucene.index.SegmentInfos;
import org.apache.lucene.store.Directory;
import org.apache.lucene.store.IOContext;
import org.apache.lucene.store.IndexInput;
import org.apache.lucene.store.MMapDirectory;
import org.apache.lucene.store.NRTCachingDirectory;
import org.apache.lucene.store.NoLockFactory;
import org.apache.lucene.util.BytesRef;
import org.apache.lucene.util.IOUtils;

/** The directory of an index. Small new segments stay on the heap until the next commit. */
final class IndexFiles extends NRTCachingDirectory {
  private static final int MAX_SEGMENT_MIB = 1;
  private static final int MAX_CACHE_MIB = 8;

  private final IndexResources resources;
  private final Mapped disk;
  private volatile boolean expectsSmallSegment = true;
  private volatile boolean hasOpenSegment;

  /** Takes no lock, because the node has locked its data directory. */
  private static final class Mapped extends MMapDirectory {
    private boolean isDurable;

    Mapped(Path path) throws IOException {
      super(path, NoLockFactory.INSTANCE);
    }

    @Override
    public void sync(Collection<String> names) throws IOException {
      if (isDurable) {
        super.sync(names);
      }
    }

    @Override
    public void syncMetaData() throws IOException {
      if (isDurable) {
        super.syncMetaData();
      }
    }
  }

  private IndexFiles(Mapped disk, IndexResources resources) {
    super(disk, MAX_SEGMENT_MIB, MAX_CACHE_MIB);
    this.disk = disk;
    this.resources = resources;
  }

  /** Opens a directory without verifying its files. */
  static IndexFiles openAgain(Path path, IndexResources resources) throws IOException {
    return new IndexFiles(new Mapped(path), resources);
  }

  /** Opens a directory, after deleting its files unless they are intact and of this definition. */
  static IndexFiles open(Path path, IndexDefinition definition, IndexResources resources)
      throws IOException {
    if (!isReusable(path, definition)) {
      IOUtils.rm(path);
    }
    return openAgain(path, resources);
  }

  /** Identifies the format and the definition in each commit. */
  static Map<String, String> commitData(IndexDefinition definition) {
    ByteSink arguments = new ByteSink(256);
    definition.arguments().forEach(arguments::block);
    byte[] hash = Fingerprint.of(new BytesRef(arguments.toByteArray())).encode();
    return Map.of(
        "version", Integer.toString(Layout.VERSION), "definition", HexFormat.of().formatHex(hash));
  }

  private static boolean isReusable(Path path, IndexDefinition definition) {
    try (Directory files = new Mapped(path)) {
      SegmentInfos commit = SegmentInfos.readLatestCommit(files);
      for (String name : commit.files(true)) {
        try (IndexInput file = files.openInput(name, IOContext.READONCE)) {
          CodecUtil.checksumEntireFile(file);
        }
      }
      return commit.getUserData().equals(commitData(definition));
    } catch (IOException | RuntimeException e) {
      // Whatever the cause, the keyspace has everything that the files had.
      return false;
    }
  }

  Path path() {
    return disk.getDirectory();
  }

  /** Sets whether commits wait for the disk. Without that, a power failure causes a rebuild. */
  void setDurable(boolean isDurable) {
    disk.isDurable = isDurable;
  }

  /** Records the size of a flush, which predicts the size of the next one. */
  void flushed(long bytes) {
    expectsSmallSegment = bytes < MAX_SEGMENT_MIB << 20;
    hasOpenSegment = false;
  }

  /** Whether the unflushed segment has files on disk, whose descriptors stay open until a flush. */
  boolean hasOpenSegment() {
    return hasOpenSegment;
  }

  /** Also caches stored fields, whose size is unknown when their files are created. */
  @Override
  protected boolean doCacheWrite(String name, IOContext context) {
    if (context.mergeInfo() != null || context.flushInfo() != null) {
      return resources.mayCacheFiles() && super.doCacheWrite(name, context);
    }
    if (name.contains(IndexFileNames.SEGMENTS)) {
      return false;
    }
    boolean isCached =
        resources.mayCacheFiles() && expectsSmallSegment && ramBytesUsed() < MAX_CACHE_MIB << 20;
    if (!isCached) {
      hasOpenSegment = true;
    }
    return isCached;
  }
}
