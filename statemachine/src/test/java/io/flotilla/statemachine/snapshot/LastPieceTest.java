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

/** A large hash whose fields no longer have TTLs, and whose last field fills a piece. */
final class LastPieceTest {
  private static final SipHash HASH = new SipHash(1, 2);
  private static final byte[] KEY = Ascii.bytes("k");

  private final HashValue hash = HashValue.empty(HASH);

  LastPieceTest() {
    hash.set(KEY, new byte[KeyInPieces.PIECE_BYTES], EncodingLimits.DEFAULT);
    hash.allowDeadlines();
  }

  @Test
  void noPieceIsEmptyBecauseOlderReleasesRejectThat() {
    KeyInPieces pieces = new KeyInPieces(KEY, hash, Expirable.NEVER, 1);
    while (!pieces.isDone()) {
      ByteSink piece = new ByteSink(16);
      pieces.next(piece);
      assertThat(piece.size()).isPositive();
    }
  }

  @Test
  void anEmptyLastPieceOfAnOlderReleaseIsRead() throws IOException {
    assertThat(restoreWithLastPiece(new byte[0]).size()).isEqualTo(1);
  }

  @Test
  void surplusBytesAreRejected() {
    assertThatThrownBy(() -> restoreWithLastPiece(new byte[1]))
        .isInstanceOf(CorruptException.class)
        .hasMessageContaining("more pieces than it needs");
  }

  /** Reads a snapshot that has the whole key in its first piece. */
  private Keyspace restoreWithLastPiece(byte[] last) throws IOException {
    ByteSink whole = new ByteSink(16);
    KeyCodec.encode(KEY, hash, Expirable.NEVER, 1, whole);
    ByteSink pieces = new ByteSink(16);
    pieces.u8(ChunkWriter.PIECE).varint(0).u8(ChunkWriter.FIRST).block(whole.toByteArray());
    pieces.u8(ChunkWriter.PIECE).varint(0).u8(ChunkWriter.LAST).block(last);

    ByteSink snapshot = new ByteSink(16);
    new ChunkWriter(bytes -> snapshot.raw(bytes, 0, bytes.length)).head(new byte[0]);
    chunk(pieces, snapshot);
    chunk(new ByteSink(16).u8(ChunkWriter.END).varint(1).varint(2), snapshot);

    Keyspace keyspace = new Keyspace(HASH);
    new ChunkReader(new ByteArrayInputStream(snapshot.toByteArray())).read(head -> keyspace);
    return keyspace;
  }

  private static void chunk(ByteSink payload, ByteSink snapshot) {
    CRC32C crc = new CRC32C();
    crc.update(payload.array(), 0, payload.size());
    snapshot.u32(payload.size()).u32((int) crc.getValue()).raw(payload.array(), 0, payload.size());
  }
}
