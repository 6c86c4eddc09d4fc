package io.flotilla.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The marker may lag behind the log but never be ahead of it, which would keep a healthy node from
 * starting.
 */
class DurabilityMarkerTest {
  @TempDir Path dir;
  private DurabilityMarker marker;

  @BeforeEach
  void open() throws IOException {
    marker = new DurabilityMarker(dir.resolve("durable"));
    marker.initialize();
  }

  private DurabilityMarker.Mark onDisk() throws IOException {
    DurabilityMarker.Mark mark = new DurabilityMarker(dir.resolve("durable")).read();
    return java.util.Objects.requireNonNull(mark);
  }

  @Test
  void markerStartsBeforeFirstEntryAndOnlyRises() throws IOException {
    assertThat(onDisk()).isEqualTo(new DurabilityMarker.Mark(-1, 0));
    marker.raiseTo(() -> 10, 2);
    marker.raiseTo(() -> 7, 1);
    assertThat(onDisk()).isEqualTo(new DurabilityMarker.Mark(10, 2));
    marker.raiseTo(() -> 7, 3);
    assertThat(onDisk()).isEqualTo(new DurabilityMarker.Mark(10, 3));
  }

  @Test
  void truncationLowersMarkerUntilNewEntriesAreFlushed() throws IOException {
    marker.raiseTo(() -> 10, 2);
    marker.lowerTo(6);
    assertThat(onDisk().index()).isEqualTo(6);
    marker.raiseTo(() -> 8, 2);
    assertThat(onDisk().index()).isEqualTo(8);
  }

  @Test
  void flushIndexIsReadUnderTruncationLock() throws IOException {
    marker.raiseTo(() -> Thread.holdsLock(marker) ? 5 : 10, 2);
    assertThat(onDisk().index()).isEqualTo(5);
  }

  @Test
  void truncationBeyondMarkerChangesNothing() throws IOException {
    marker.raiseTo(() -> 10, 2);
    marker.lowerTo(12);
    assertThat(onDisk().index()).isEqualTo(10);
  }

  @Test
  void reinitializingPreservesMarker() throws IOException {
    marker.raiseTo(() -> 10, 2);
    DurabilityMarker again = new DurabilityMarker(dir.resolve("durable"));
    again.initialize();
    again.raiseTo(() -> 9, 2);
    assertThat(onDisk()).isEqualTo(new DurabilityMarker.Mark(10, 2));
  }

  @Test
  void flippedBitOrLostByteIsDetected() throws IOException {
    marker.raiseTo(() -> 123_456_789, 42);
    byte[] whole = Files.readAllBytes(dir.resolve("durable"));
    for (int bit = 0; bit < whole.length * 8; bit++) {
      byte[] flipped = whole.clone();
      flipped[bit / 8] ^= (byte) (1 << (bit % 8));
      Files.write(dir.resolve("durable"), flipped);
      assertThatThrownBy(this::onDisk).as("bit %d", bit).isInstanceOf(IOException.class);
    }
    for (int length = 0; length < whole.length; length++) {
      Files.write(dir.resolve("durable"), Arrays.copyOf(whole, length));
      assertThatThrownBy(this::onDisk).as("%d bytes", length).isInstanceOf(IOException.class);
    }
  }
}
