package io.flotilla.statemachine.snapshot;

import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Keyspace;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.zip.CRC32C;

/**
 * Reads what {@link ChunkWriter} wrote, into a keyspace of its own or key by key; a flipped bit or
 * a missing end is a {@link CorruptException}.
 */
public final class ChunkReader {
  /** No chunk is larger: a length beyond it is damage, not data. */
  private static final int MAX_CHUNK_BYTES = Integer.MAX_VALUE - 64;

  private static final byte[] NOTHING = {};

  private final DataInputStream in;
  private final Consumer<byte[]> parcels;
  private ByteSource current = new ByteSource(NOTHING);
  private boolean lastPiece;
  private long chunks;
  private long keys;

  /** Reads from this stream, to the end of the snapshot. */
  public ChunkReader(InputStream in) {
    this(in, piece -> {});
  }

  /** The same, for who wants the pieces of parcels too. */
  public ChunkReader(InputStream in, Consumer<byte[]> parcels) {
    this.parcels = parcels;
    this.in = new DataInputStream(in);
  }

  /** Takes keys as they are read. */
  public interface Keys {
    /** The hash by which their values place what they hold. */
    SipHash hash();

    /** A key, once, in no order; its deadline is {@code Expirable.NEVER} where it has none. */
    void key(byte[] key, Value value, long deadlineMillis, long version);
  }

  /**
   * Reads a whole snapshot into a keyspace.
   *
   * @param keyspaceFor makes the keyspace to fill, from the bytes of the head
   * @throws IOException if the stream fails
   * @throws CorruptException if this is not a whole snapshot of a version that this release knows
   */
  public void read(Function<byte[], Keyspace> keyspaceFor) throws IOException {
    readKeys(head -> KeyCodec.into(keyspaceFor.apply(head)));
  }

  /**
   * Reads a whole snapshot key by key, holding one at a time.
   *
   * @param keysFor says who takes them, from the bytes of the head
   * @throws IOException if the stream fails
   * @throws CorruptException if this is not a whole snapshot of a version that this release knows;
   *     some keys may have been handed on
   */
  public void readKeys(Function<byte[], Keys> keysFor) throws IOException {
    Keys to = keysFor.apply(begin());
    for (byte[] first = nextPiece(to, true); first.length > 0; first = nextPiece(to, true)) {
      ByteSource key = new ByteSource(first, () -> furtherPiece(to));
      try {
        KeyCodec.decode(to, key);
      } catch (UncheckedIOException failed) {
        throw failed.getCause();
      }
      key.end();
      // Older releases can end a hash that has no field TTLs left with an empty piece.
      if (!lastPiece && nextPiece(to, false).length > 0) {
        throw new CorruptException("a large key has more pieces than it needs");
      }
      keys++;
    }
  }

  /** The head of a snapshot, without the keys behind it. */
  public static byte[] head(InputStream in) throws IOException {
    return new ChunkReader(in).begin();
  }

  private byte[] begin() throws IOException {
    byte[] magic = in.readNBytes(ChunkWriter.MAGIC.length);
    if (!Arrays.equals(magic, ChunkWriter.MAGIC)) {
      throw new CorruptException("this is no Flotilla snapshot");
    }
    int version = readInt();
    if (version != ChunkWriter.VERSION) {
      throw new CorruptException(
          "a snapshot of version "
              + version
              + "; this release reads version "
              + ChunkWriter.VERSION);
    }
    ByteSource head = chunk();
    if (head.u8() != ChunkWriter.HEAD) {
      throw new CorruptException("the snapshot does not begin with its head");
    }
    return head.raw(head.remaining());
  }

  private byte[] furtherPiece(Keys to) {
    try {
      byte[] piece = lastPiece ? NOTHING : nextPiece(to, false);
      if (piece.length == 0) {
        throw new CorruptException("a large key ends before its end");
      }
      return piece;
    } catch (IOException failed) {
      throw new UncheckedIOException(failed);
    }
  }

  /**
   * Restores what comes before the next piece of a large key, and reads that piece; nothing at the
   * end of the snapshot. Only the last of several pieces may be empty.
   */
  private byte[] nextPiece(Keys to, boolean first) throws IOException {
    while (true) {
      long chunksBefore = chunks;
      while (current.remaining() == 0) {
        chunksBefore = chunks;
        current = chunk();
      }
      int kind = current.u8();
      switch (kind) {
        case ChunkWriter.KEYS -> keys(to);
        case ChunkWriter.PARCEL -> parcels.accept(current.block());
        case ChunkWriter.PIECE -> {
          slot();
          int place = current.u8();
          byte[] piece = current.block();
          if (((place & ChunkWriter.FIRST) != 0) != first
              || (piece.length == 0 && place != ChunkWriter.LAST)) {
            throw new CorruptException("a piece of a large key where it does not belong");
          }
          lastPiece = (place & ChunkWriter.LAST) != 0;
          return piece;
        }
        case ChunkWriter.END -> {
          if (!first) {
            throw new CorruptException("the snapshot ends within a large key");
          }
          end(chunksBefore);
          return NOTHING;
        }
        default -> throw new CorruptException("a part of unknown kind " + kind);
      }
    }
  }

  private void keys(Keys to) {
    slot();
    int count = current.count(1);
    for (int i = 0; i < count; i++) {
      KeyCodec.decode(to, current);
    }
    keys += count;
  }

  private void slot() {
    int slot = (int) current.varint();
    if (slot < 0 || slot >= HashSlot.COUNT) {
      throw new CorruptException("a range of keys in slot " + slot);
    }
  }

  private void end(long chunksBefore) {
    long wantedKeys = current.varint();
    long wantedChunks = current.varint();
    current.end();
    if (wantedKeys != keys || wantedChunks != chunksBefore) {
      throw new CorruptException(
          "the snapshot ends with "
              + keys
              + " keys in "
              + chunksBefore
              + " chunks; it had "
              + wantedKeys
              + " in "
              + wantedChunks);
    }
  }

  private ByteSource chunk() throws IOException {
    int length = readInt();
    if (length <= 0 || length > MAX_CHUNK_BYTES) {
      throw new CorruptException("a chunk of " + length + " bytes");
    }
    int crc = readInt();
    byte[] payload = in.readNBytes(length);
    if (payload.length < length) {
      throw new CorruptException("the snapshot ends within a chunk");
    }
    CRC32C actual = new CRC32C();
    actual.update(payload);
    if ((int) actual.getValue() != crc) {
      throw new CorruptException("the checksum of chunk " + chunks + " does not match its bytes");
    }
    chunks++;
    return new ByteSource(payload);
  }

  private int readInt() throws IOException {
    try {
      return in.readInt();
    } catch (EOFException cut) {
      throw new CorruptException("the snapshot ends before its end");
    }
  }
}
