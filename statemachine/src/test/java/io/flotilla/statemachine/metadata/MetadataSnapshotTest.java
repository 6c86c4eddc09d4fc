package io.flotilla.statemachine.metadata;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.proto.metadata.MetadataState;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

/** A snapshot from a newer version is distinguished from a damaged one. */
final class MetadataSnapshotTest {
  @Test
  void upgradeIsAdvisedOnlyWithValidChecksum() {
    byte[] bytes = MetadataSnapshot.encode(MetadataState.getDefaultInstance());
    ByteBuffer.wrap(bytes).putShort(4, (short) (MetadataSnapshot.FORMAT + 1));
    assertThatThrownBy(() -> MetadataSnapshot.decode(bytes))
        .hasMessageContaining("checksum mismatch");

    CRC32C crc = new CRC32C();
    crc.update(bytes, 0, bytes.length - Integer.BYTES);
    ByteBuffer.wrap(bytes).putInt(bytes.length - Integer.BYTES, (int) crc.getValue());
    assertThatThrownBy(() -> MetadataSnapshot.decode(bytes))
        .hasMessageContaining("upgrade this node");
  }
}
