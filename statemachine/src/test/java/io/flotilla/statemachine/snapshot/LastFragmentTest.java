package io.flotilla.statemachine.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.Keyspace;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

/** Tests a large hash whose fields no longer have TTLs, and whose last field fills a fragment. */
final class LastFragmentTest {
  private static final SipHash HASH = new SipHash(1, 2);
  private static final byte[] KEY = Ascii.bytes("k");

  private final HashValue hash = HashValue.empty(HASH);

  LastFragmentTest() {
    hash.set(KEY, new byte[ChunkedKeyEncoder.FRAGMENT_BYTES], EncodingLimits.DEFAULT);
    hash.enableFieldExpiry();
  }

  @Test
  void noFragmentIsEmptyBecauseOlderReleasesRejectThat() {
    ChunkedKeyEncoder fragments = new ChunkedKeyEncoder(KEY, hash, Expirable.NEVER, 1);
    while (!fragments.isDone()) {
      ByteSink fragment = new ByteSink(16);
      fragments.next(fragment);
      assertThat(fragment.size()).isPositive();
    }
  }

  @Test
  void emptyLastFragmentFromOlderReleaseIsAccepted() throws IOException {
    assertThat(restoreWithLastFragment(new byte[0]).size()).isEqualTo(1);
  }

  @Test
  void surplusBytesAreRejected() {
    assertThatThrownBy(() -> restoreWithLastFragment(new byte[1]))
        .isInstanceOf(CorruptException.class)
        .hasMessageContaining("trailing fragments");
  }

  /** Reads a snapshot that has the whole key in its first fragment. */
  private Keyspace restoreWithLastFragment(byte[] last) throws IOException {
    ByteSink whole = new ByteSink(16);
    KeyCodec.encode(KEY, hash, Expirable.NEVER, 1, whole);
    ByteSink fragments = new ByteSink(16);
    fragments.u8(ChunkWriter.FRAGMENT).varint(0).u8(ChunkWriter.FIRST).block(whole.toByteArray());
    fragments.u8(ChunkWriter.FRAGMENT).varint(0).u8(ChunkWriter.LAST).block(last);

    ByteSink snapshot = new ByteSink(16);
    new ChunkWriter(bytes -> snapshot.raw(bytes, 0, bytes.length)).header(new byte[0]);
    chunk(fragments, snapshot);
    chunk(new ByteSink(16).u8(ChunkWriter.END).varint(1).varint(2), snapshot);

    Keyspace keyspace = new Keyspace(HASH);
    new ChunkReader(new ByteArrayInputStream(snapshot.toByteArray()))
        .read(header -> database -> keyspace);
    return keyspace;
  }

  private static void chunk(ByteSink payload, ByteSink snapshot) {
    CRC32C crc = new CRC32C();
    crc.update(payload.array(), 0, payload.size());
    snapshot.u32(payload.size()).u32((int) crc.getValue()).raw(payload.array(), 0, payload.size());
  }
}
