package io.flotilla.statemachine.metadata;

import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.proto.metadata.MetadataState;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.zip.CRC32C;

/**
 * Serializes the metadata state for Raft snapshots and digests.
 *
 * <pre>
 *   "FLMD" | format: 2 bytes | length of body: 4 bytes | body: MetadataState | CRC32C of all before: 4 bytes
 * </pre>
 *
 * <p>Big-endian. The state is small (a few hundred bytes per node and shard), so it is serialized
 * in one step on the loop and needs no chunks. Any input that fails validation is rejected.
 */
public final class MetadataSnapshot {
  private MetadataSnapshot() {}

  /** The format that this version writes. It reads this format and all earlier ones. */
  public static final int FORMAT = 1;

  /**
   * Maximum size read at once. MAX_OBJECTS libraries could exceed it, but no realistic snapshot
   * does.
   */
  public static final int MAX_BYTES = 1 << 30;

  private static final int MAGIC = 0x464C4D44; // FLMD
  private static final int HEADER_BYTES = 10;
  private static final int TRAILER_BYTES = 4;

  /** Thrown when the bytes are not a valid snapshot. */
  public static final class Corrupt extends Exception {
    private static final long serialVersionUID = 1L;

    Corrupt(String message) {
      super(message);
    }
  }

  /** Encodes the state. */
  public static byte[] encode(MetadataState state) {
    byte[] body = state.toByteArray();
    ByteBuffer out = ByteBuffer.allocate(HEADER_BYTES + body.length + TRAILER_BYTES);
    out.putInt(MAGIC).putShort((short) FORMAT).putInt(body.length).put(body);
    CRC32C crc = new CRC32C();
    crc.update(out.array(), 0, out.position());
    out.putInt((int) crc.getValue());
    return out.array();
  }

  /** Decodes a state, verifying its checksum, format and invariants. */
  public static MetadataState decode(byte[] bytes) throws Corrupt {
    if (bytes.length < HEADER_BYTES + TRAILER_BYTES) {
      throw new Corrupt("metadata snapshot of " + bytes.length + " bytes is truncated");
    }
    ByteBuffer in = ByteBuffer.wrap(bytes);
    if (in.getInt() != MAGIC) {
      throw new Corrupt("not a metadata snapshot: it does not begin with FLMD");
    }
    // Every format ends with this checksum, so a damaged format number is not taken for a newer
    // one.
    CRC32C crc = new CRC32C();
    crc.update(bytes, 0, bytes.length - TRAILER_BYTES);
    if ((int) crc.getValue() != in.getInt(bytes.length - TRAILER_BYTES)) {
      throw new Corrupt("metadata snapshot checksum mismatch");
    }
    int format = Short.toUnsignedInt(in.getShort());
    if (format != FORMAT) {
      throw new Corrupt(
          "metadata snapshot has format "
              + format
              + ", but this version only reads up to "
              + FORMAT
              + ": upgrade this node");
    }
    int length = in.getInt();
    if (length != bytes.length - HEADER_BYTES - TRAILER_BYTES) {
      throw new Corrupt(
          "metadata snapshot body should have " + length + " bytes, the file has " + bytes.length);
    }
    try {
      MetadataState state = MetadataState.parseFrom(ByteBuffer.wrap(bytes, HEADER_BYTES, length));
      if (state.getFeatureLevel() > MetadataStateMachine.FEATURE_LEVEL) {
        throw new Corrupt(
            "the metadata snapshot has feature level "
                + state.getFeatureLevel()
                + ", but this version only supports up to "
                + MetadataStateMachine.FEATURE_LEVEL
                + ": upgrade this node");
      }
      MetadataInvariants.check(state);
      return state;
    } catch (InvalidProtocolBufferException e) {
      throw new Corrupt("cannot parse metadata snapshot body: " + e.getMessage());
    } catch (MetadataInvariants.ViolationException e) {
      throw new Corrupt("metadata snapshot is inconsistent: " + e.getMessage());
    }
  }

  /** The digest of a state: SHA-256 of its bytes, in hexadecimal. */
  public static String digest(MetadataState state) {
    try {
      return HexFormat.of()
          .formatHex(MessageDigest.getInstance("SHA-256").digest(state.toByteArray()));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every Java platform has SHA-256", e);
    }
  }
}
