package io.flotilla.node.archive.format;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.archive.format.ArchiveKeys.BaseKey;
import io.flotilla.node.archive.format.ArchiveKeys.MetadataKey;
import io.flotilla.node.archive.format.ArchiveKeys.SegmentKey;
import io.flotilla.proto.archive.Flush;
import io.flotilla.proto.archive.LogSegment;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class ArchiveKeysTest {
  private static final long TIME = Instant.parse("2026-12-29T14:01:59.007Z").toEpochMilli();

  private final ArchiveKeys keys = new ArchiveKeys("c");

  @Test
  void baseKeysRoundTrip() {
    String manifest = "c/base/20261229T140159.007Z/manifest";
    String part = "c/base/20261229T140159.007Z/g.000012";

    assertThat(keys.manifest(TIME)).isEqualTo(manifest);
    assertThat(keys.part(TIME, "g", 12)).isEqualTo(part);
    assertThat(keys.parseBase(manifest)).contains(new BaseKey(manifest, TIME, true));
    assertThat(keys.parseBase(part)).contains(new BaseKey(part, TIME, false));
  }

  @Test
  void segmentKeysRoundTrip() {
    String key = "c/log/g/000000000000000009-000000000000000010-20261229T140159.007Z";
    LogSegment flushed = segment(9, 10).toBuilder().addFlushes(Flush.getDefaultInstance()).build();

    assertThat(keys.parseSegment(keys.segment(segment(9, 10), TIME)))
        .contains(new SegmentKey(key, "g", 9, 10, TIME, false));
    assertThat(keys.parseSegment(keys.segment(flushed, TIME)))
        .contains(new SegmentKey(key + ".flush", "g", 9, 10, TIME, true));
  }

  @Test
  void metadataKeysRoundTrip() {
    String key = "c/metadata/000000000000000005-20261229T140159.007Z";

    assertThat(keys.parseMetadata(keys.metadata(5, TIME))).contains(new MetadataKey(key, 5, TIME));
  }

  @Test
  void keysSortByIndexWhateverTheirTimes() {
    assertThat(List.of(keys.segment(segment(9, 9), TIME), keys.segment(segment(10, 10), 0)))
        .isSorted();
    assertThat(List.of(keys.metadata(9, TIME), keys.metadata(10, 0))).isSorted();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "cc/base/20261229T140159.007Z/manifest",
        "c/base/20261229T140159.007Z/manifest.bak",
        "c/base/20261329T140159.007Z/manifest",
        "c/base/20260230T140159.007Z/manifest",
        "c/log/g/9-10-20261229T140159.007Z",
        "c/metadata/notes.txt"
      })
  void otherKeysAreNotParsed(String key) {
    assertThat(keys.parseBase(key)).isEmpty();
    assertThat(keys.parseSegment(key)).isEmpty();
    assertThat(keys.parseMetadata(key)).isEmpty();
  }

  private static LogSegment segment(long first, long last) {
    return LogSegment.newBuilder().setGroupId("g").setFirstIndex(first).setLastIndex(last).build();
  }
}
