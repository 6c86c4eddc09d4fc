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
import java.util.function.IntFunction;
import java.util.zip.CRC32C;

/**
 * Reads a snapshot written by {@link ChunkWriter}, into a keyspace or key by key. A flipped bit or
 * a truncation throws {@link CorruptException}.
 */
public final class ChunkReader {
  /** A larger chunk length indicates corruption. */
  private static final int MAX_CHUNK_BYTES = Integer.MAX_VALUE - 64;

  /** A larger length may be corrupt, so its array grows with the bytes that arrive. */
  private static final int MAX_PREALLOCATED_BYTES = 1 << 20;

  private static final byte[] NOTHING = {};

  private final DataInputStream in;
  private final Consumer<byte[]> commandChunks;
  private ByteSource current = new ByteSource(NOTHING);
  private int database;
  private boolean lastFragment;
  private long chunks;
  private long keys;

  /** Creates a reader that consumes this stream up to the end of the snapshot. */
  public ChunkReader(InputStream in) {
    this(in, fragment -> {});
  }

  /** Creates a reader that also passes on the chunks of incomplete chunked commands. */
  public ChunkReader(InputStream in, Consumer<byte[]> commandChunks) {
    this.commandChunks = commandChunks;
    this.in = new DataInputStream(in);
  }

  /** Receives keys as they are read. */
  public interface KeyConsumer {
    /** The hash function for the elements of the values. */
    SipHash hash();

    /** Announces that this many of the next keys were written together. */
    default void beginRun(int database, int keys) {}

    /** Called after the last key of a complete snapshot. */
    default void end() {}

    /**
     * Called once per key, in no particular order. The expiration time is {@code Expirable.NEVER}
     * if the key has no TTL.
     */
    void key(int database, byte[] key, Value value, long expiresAtMillis, long version);

    /**
     * Called repeatedly while a large value is decoded, with the memory that it takes so far. May
     * throw {@link UncheckedIOException} to stop reading.
     */
    default void growing(long bytes) {}

    /** Receives the key whose value was {@link #growing}. */
    default void largeKey(
        int database, byte[] key, Value value, long expiresAtMillis, long version) {
      key(database, key, value, expiresAtMillis, version);
    }

    /**
     * May read all bytes of a large string and return true, instead of receiving it as a value.
     * Small keys that lie between its fragments are passed to {@link #key} meanwhile.
     */
    default boolean readString(
        int database, byte[] key, long expiresAtMillis, int length, ByteSource content) {
      return false;
    }
  }

  /**
   * Reads a whole snapshot into keyspaces.
   *
   * @param keyspacesFor creates the keyspaces to fill, by database, from the header bytes
   * @throws IOException if the stream fails
   * @throws CorruptException if this is not a complete snapshot in a supported format
   */
  public void read(Function<byte[], IntFunction<Keyspace>> keyspacesFor) throws IOException {
    readKeys(header -> new KeyspaceLoaders(keyspacesFor.apply(header)));
  }

  /**
   * Reads a whole snapshot, holding one key at a time.
   *
   * @param keysFor creates the consumer of the keys, from the header bytes
   * @throws IOException if the stream fails
   * @throws CorruptException if this is not a complete snapshot in a supported format; some keys
   *     may already have been delivered
   */
  public void readKeys(Function<byte[], KeyConsumer> keysFor) throws IOException {
    KeyConsumer to = keysFor.apply(begin());
    for (byte[] first = nextFragment(to, true); first.length > 0; first = nextFragment(to, true)) {
      PartialValue partial = new PartialValue(to::growing);
      ByteSource key = new ByteSource(first, () -> partial.add(continuationFragment(to)));
      try {
        KeyCodec.decodeLarge(to, database, key, partial);
      } catch (UncheckedIOException failed) {
        throw failed.getCause();
      }
      key.end();
      // Older releases can end a hash that has no field TTLs left with an empty fragment.
      if (!lastFragment && nextFragment(to, false).length > 0) {
        throw new CorruptException("large key has trailing fragments");
      }
      keys++;
    }
    to.end();
  }

  /** Reads only the header of a snapshot. */
  public static byte[] header(InputStream in) throws IOException {
    return new ChunkReader(in).begin();
  }

  private byte[] begin() throws IOException {
    byte[] magic = in.readNBytes(ChunkWriter.MAGIC.length);
    if (!Arrays.equals(magic, ChunkWriter.MAGIC)) {
      throw new CorruptException("not a Flotilla snapshot");
    }
    int version = readInt();
    if (version != ChunkWriter.VERSION) {
      throw new CorruptException(
          "snapshot has version "
              + version
              + ", but this release only reads version "
              + ChunkWriter.VERSION);
    }
    ByteSource header = chunk();
    if (header.u8() != ChunkWriter.HEADER) {
      throw new CorruptException("snapshot does not start with a header");
    }
    return header.raw(header.remaining());
  }

  private byte[] continuationFragment(KeyConsumer to) {
    try {
      byte[] fragment = lastFragment ? NOTHING : nextFragment(to, false);
      if (fragment.length == 0) {
        throw new CorruptException("large key is truncated");
      }
      return fragment;
    } catch (IOException failed) {
      throw new UncheckedIOException(failed);
    }
  }

  /**
   * Restores everything up to the next fragment of a large key, and returns that fragment, or an
   * empty array at the end of the snapshot. Only the last of several fragments may be empty.
   */
  private byte[] nextFragment(KeyConsumer to, boolean first) throws IOException {
    while (true) {
      long chunksBefore = chunks;
      while (current.remaining() == 0) {
        chunksBefore = chunks;
        current = chunk();
      }
      int kind = current.u8();
      switch (kind) {
        case ChunkWriter.KEYS -> keys(to);
        case ChunkWriter.DATABASE -> database = KeyCodec.database(current);
        case ChunkWriter.COMMAND_CHUNK -> commandChunks.accept(current.block());
        case ChunkWriter.FRAGMENT -> {
          slot();
          int flags = current.u8();
          byte[] fragment = current.block();
          if (((flags & ChunkWriter.FIRST) != 0) != first
              || (fragment.length == 0 && flags != ChunkWriter.LAST)) {
            throw new CorruptException("unexpected fragment of a large key");
          }
          lastFragment = (flags & ChunkWriter.LAST) != 0;
          return fragment;
        }
        case ChunkWriter.END -> {
          if (!first) {
            throw new CorruptException("snapshot ends within a large key");
          }
          end(chunksBefore);
          return NOTHING;
        }
        default -> throw new CorruptException("snapshot part has unknown kind " + kind);
      }
    }
  }

  private void keys(KeyConsumer to) {
    slot();
    int count = current.count(1);
    to.beginRun(database, count);
    for (int i = 0; i < count; i++) {
      KeyCodec.decode(to, database, current);
    }
    keys += count;
  }

  private void slot() {
    int slot = (int) current.varint();
    if (slot < 0 || slot >= HashSlot.COUNT) {
      throw new CorruptException("snapshot contains invalid slot " + slot);
    }
  }

  private void end(long chunksBefore) {
    long expectedKeys = current.varint();
    long expectedChunks = current.varint();
    current.end();
    if (expectedKeys != keys || expectedChunks != chunksBefore) {
      throw new CorruptException(
          "snapshot has "
              + keys
              + " keys in "
              + chunksBefore
              + " chunks, expected "
              + expectedKeys
              + " in "
              + expectedChunks);
    }
  }

  private ByteSource chunk() throws IOException {
    int length = readInt();
    if (length <= 0 || length > MAX_CHUNK_BYTES) {
      throw new CorruptException("invalid snapshot chunk length: " + length + " bytes");
    }
    int crc = readInt();
    byte[] payload = readUpTo(length);
    if (payload.length < length) {
      throw new CorruptException("snapshot ends within a chunk");
    }
    CRC32C actual = new CRC32C();
    actual.update(payload);
    if ((int) actual.getValue() != crc) {
      throw new CorruptException("the checksum of chunk " + chunks + " does not match its bytes");
    }
    chunks++;
    return new ByteSource(payload);
  }

  private byte[] readUpTo(int length) throws IOException {
    if (length > MAX_PREALLOCATED_BYTES) {
      return in.readNBytes(length);
    }
    byte[] bytes = new byte[length];
    int read = in.readNBytes(bytes, 0, length);
    return read == length ? bytes : Arrays.copyOf(bytes, read);
  }

  private int readInt() throws IOException {
    try {
      return in.readInt();
    } catch (EOFException truncated) {
      throw new CorruptException("snapshot is truncated");
    }
  }
}
