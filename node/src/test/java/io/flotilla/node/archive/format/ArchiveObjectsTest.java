package io.flotilla.node.archive.format;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.proto.archive.BaseManifest;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class ArchiveObjectsTest {
  private static final String KEY = "c/object";

  @TempDir Path root;

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 1 << 20})
  void contentIsReadAsWritten(int length) throws IOException {
    byte[] content = new byte[length];
    new Random(TestSeed.get()).nextBytes(content);

    ArchiveObjects.write(store(), KEY, content);

    assertThat(ArchiveObjects.read(store(), KEY)).isEqualTo(content);
  }

  @Test
  void contentIsCompressed() throws IOException {
    ArchiveObjects.write(store(), KEY, new byte[1 << 20]);

    assertThat(store().get(KEY)).hasSizeLessThan(10_000);
  }

  @Test
  void everyChangedByteAndEveryTruncationIsDetected() throws IOException {
    byte[] object = written();
    for (int at = 0; at < object.length; at++) {
      byte[] changed = object.clone();
      changed[at] ^= 1;
      assertRejected(changed, KEY);
      assertRejected(Arrays.copyOf(object, at), KEY);
    }
  }

  @Test
  void renamedObjectIsDetected() throws IOException {
    ArchiveObjects.write(store(), "c/other", new byte[1]);

    assertRejected(store().get("c/other"), "checksum");
  }

  @ParameterizedTest
  @CsvSource({
    "4, 2, format version 2; use a newer release",
    "8, -1, length is invalid",
    "8, 8, too short",
    "8, 6, too long"
  })
  void headerIsValidatedDespiteARightChecksum(int offset, int value, String problem)
      throws IOException {
    byte[] object = written();
    ByteBuffer.wrap(object).putInt(offset, value);
    CRC32C crc = new CRC32C();
    crc.update(KEY.getBytes(UTF_8));
    crc.update(object, 0, object.length - 4);
    ByteBuffer.wrap(object).putInt(object.length - 4, (int) crc.getValue());

    assertRejected(object, problem);
  }

  @Test
  void contentOfAnotherTypeIsNamed() throws IOException {
    ArchiveObjects.write(store(), KEY, new byte[] {-1});

    assertThatThrownBy(() -> ArchiveObjects.read(store(), KEY, BaseManifest.parser()))
        .isInstanceOf(CorruptObjectException.class)
        .hasMessageContaining(KEY);
  }

  private byte[] written() throws IOException {
    ArchiveObjects.write(store(), KEY, "content".getBytes(UTF_8));
    return store().get(KEY);
  }

  private void assertRejected(byte[] object, String problem) throws IOException {
    Files.write(root.resolve(KEY), object);
    assertThatThrownBy(() -> ArchiveObjects.read(store(), KEY))
        .isInstanceOf(CorruptObjectException.class)
        .hasMessageContaining(problem);
  }

  private ArchiveStore store() {
    return ArchiveStore.open(root.toString());
  }
}
