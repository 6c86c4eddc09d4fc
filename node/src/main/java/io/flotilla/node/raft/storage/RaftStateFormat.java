package io.flotilla.node.raft.storage;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.StringReader;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Properties;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.jspecify.annotations.Nullable;

/**
 * The formats of the vote and membership files: Ratis's own, preceded by a CRC-32C that Ratis
 * ignores.
 *
 * <pre>
 *   raft-meta        a comment line with the checksum · the properties term and votedFor
 *   raft-meta.conf   an unknown protobuf field with the checksum · the configuration entry
 * </pre>
 *
 * <p>Earlier versions read these files and write them without a checksum, so none is required. The
 * checksum comes first so that truncation cannot remove it.
 */
final class RaftStateFormat {
  private static final String CHECKSUM_COMMENT = "#crc32c ";
  private static final int CHECKSUM_LINE_BYTES = CHECKSUM_COMMENT.length() + 9;

  /** Field 2047, fixed32. Ratis's own tags have one byte, whose highest bit is clear. */
  private static final short CHECKSUM_TAG = (short) 0xFD7F;

  private static final int CHECKSUM_FIELD_BYTES = Short.BYTES + Integer.BYTES;

  private RaftStateFormat() {}

  static byte[] encodeVote(RaftStorageMetadata vote) {
    return withChecksumLine("term=" + vote.getTerm() + "\nvotedFor=" + vote.getVotedFor() + "\n")
        .getBytes(UTF_8);
  }

  private static String withChecksumLine(String body) {
    return CHECKSUM_COMMENT
        + HexFormat.of().toHexDigits(checksum(body.getBytes(UTF_8)))
        + "\n"
        + body;
  }

  static RaftStorageMetadata decodeVote(byte[] file) throws IOException {
    String text = new String(file, UTF_8);
    String body = text.substring(Math.min(text.length(), CHECKSUM_LINE_BYTES));
    if (text.startsWith(CHECKSUM_COMMENT) && !text.equals(withChecksumLine(body))) {
      throw new IOException("the checksum of the term and vote file does not match");
    }
    try {
      Properties properties = new Properties();
      properties.load(new StringReader(text));
      long term = Long.parseLong(properties.getProperty("term", ""));
      String votedFor = properties.getProperty("votedFor");
      if (votedFor == null) {
        throw new IOException("the term and vote file has no vote");
      }
      return RaftStorageMetadata.valueOf(term, RaftPeerId.valueOf(votedFor));
    } catch (IllegalArgumentException | IllegalStateException e) {
      throw new IOException("the term and vote file cannot be parsed", e);
    }
  }

  static byte[] encodeMembers(LogEntryProto entry) {
    return withChecksumField(entry.toByteArray());
  }

  private static byte[] withChecksumField(byte[] body) {
    return ByteBuffer.allocate(CHECKSUM_FIELD_BYTES + body.length)
        .putShort(CHECKSUM_TAG)
        .putInt(checksum(body))
        .put(body)
        .array();
  }

  /** Returns null for an empty file, which earlier versions leave on a full disk. */
  static @Nullable LogEntryProto decodeMembers(byte[] file) throws IOException {
    if (file.length == 0) {
      return null;
    }
    byte[] body = file;
    if (file[0] < 0) {
      body = Arrays.copyOfRange(file, Math.min(file.length, CHECKSUM_FIELD_BYTES), file.length);
      if (!Arrays.equals(file, withChecksumField(body))) {
        throw new IOException("the checksum of the membership file does not match");
      }
    }
    try {
      LogEntryProto entry = LogEntryProto.parseFrom(body);
      if (!entry.hasConfigurationEntry() || !entry.getUnknownFields().asMap().isEmpty()) {
        throw new IOException("the membership file does not hold a configuration");
      }
      return entry;
    } catch (InvalidProtocolBufferException e) {
      throw new IOException("the membership file cannot be parsed", e);
    }
  }

  private static int checksum(byte[] bytes) {
    CRC32C crc = new CRC32C();
    crc.update(bytes);
    return (int) crc.getValue();
  }
}
