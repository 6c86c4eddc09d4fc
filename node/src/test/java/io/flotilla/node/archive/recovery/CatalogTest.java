package io.flotilla.node.archive.recovery;

import static io.flotilla.node.archive.recovery.ArchivedCluster.START;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.node.archive.format.ArchiveObjects;
import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.proto.archive.BaseManifest;
import io.flotilla.proto.archive.LogSegment;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** A busy cluster takes a base every few minutes, and keeps them all for a week. */
final class CatalogTest {
  private static final int SEGMENTS = 20_000;
  private static final ArchiveKeys KEYS = new ArchiveKeys("cluster1");

  @Test
  void memoryDoesNotGrowWithBasesTimesSegments() throws IOException {
    long few = bytesAllocatedToRead(10);

    assertThat(bytesAllocatedToRead(2000)).isLessThan(2 * few);
  }

  private static long bytesAllocatedToRead(int bases) throws IOException {
    ArchiveReader reader = new ArchiveReader(archive(bases), KEYS.directory());
    ThreadMXBean threads = ManagementFactory.getPlatformMXBean(ThreadMXBean.class);
    long before = threads.getCurrentThreadAllocatedBytes();
    List<Timeline> timelines = Catalog.read(reader).timelines();
    long bytes = threads.getCurrentThreadAllocatedBytes() - before;
    assertThat(timelines).hasSize(bases).allMatch(each -> each.endMillis() == START + SEGMENTS);
    return bytes;
  }

  private static ArchiveStore archive(int bases) throws IOException {
    MemoryStore store = new MemoryStore(new TreeMap<>());
    LogSegment.Builder segment = LogSegment.newBuilder().setGroupId("g0");
    for (int i = 1; i <= SEGMENTS; i++) {
      store.put(
          KEYS.segment(segment.setFirstIndex(i).setLastIndex(i).build(), START + i), new byte[0]);
    }
    for (int index = 0; index < SEGMENTS; index += SEGMENTS / bases) {
      BaseManifest.Builder manifest = BaseManifest.newBuilder();
      manifest.getMetadataBuilder().addShardsBuilder().setGroupId("g0");
      manifest.addShardsBuilder().setGroupId("g0").setIndex(index);
      ArchiveObjects.write(store, KEYS.manifest(START + index), manifest.build().toByteArray());
    }
    return store;
  }

  private record MemoryStore(NavigableMap<String, byte[]> objects) implements ArchiveStore {
    @Override
    public void put(String key, byte[] content) {
      objects.put(key, content);
    }

    @Override
    public byte[] get(String key) {
      return Objects.requireNonNull(objects.get(key));
    }

    @Override
    public List<StoredObject> list(String prefix) {
      return objects.subMap(prefix, prefix + '~').keySet().stream()
          .map(key -> new StoredObject(key, 1))
          .toList();
    }

    @Override
    public List<String> children(String prefix) {
      return List.of(KEYS.directory());
    }

    @Override
    public void delete(String key) {
      objects.remove(key);
    }

    @Override
    public void close() {}
  }
}
