package io.flotilla.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.raftlog.LogProtoUtils;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.junit.jupiter.api.Test;

/** Damage never changes a vote or a membership unnoticed, and Ratis's own formats stay valid. */
final class RaftStateFormatTest {
  private static final String NODE = "5e".repeat(20);
  private static final RaftStorageMetadata VOTE =
      RaftStorageMetadata.valueOf(17, RaftPeerId.valueOf(NODE));
  private static final LogEntryProto MEMBERS =
      LogEntryProto.newBuilder()
          .setTerm(17)
          .setIndex(300)
          .setConfigurationEntry(
              RaftConfigurationProto.newBuilder()
                  .addPeers(RaftPeer.newBuilder().setId(NODE).build().getRaftPeerProto()))
          .build();

  /** Every single-bit flip and every truncation that leaves something. */
  private static List<byte[]> damaged(byte[] file) {
    List<byte[]> all = new ArrayList<>();
    for (int bit = 0; bit < file.length * Byte.SIZE; bit++) {
      all.add(file.clone());
      all.getLast()[bit / Byte.SIZE] ^= (byte) (1 << (bit % Byte.SIZE));
    }
    for (int length = 1; length < file.length; length++) {
      all.add(Arrays.copyOf(file, length));
    }
    return all;
  }

  @Test
  void damagedVoteIsRejectedOrUnchanged() {
    for (byte[] file : damaged(RaftStateFormat.encodeVote(VOTE))) {
      try {
        assertThat(RaftStateFormat.decodeVote(file)).isEqualTo(VOTE);
      } catch (IOException e) {
        assertThat(e).hasMessageContaining("term and vote file");
      }
    }
  }

  @Test
  void damagedMembershipIsRejected() {
    for (byte[] file : damaged(RaftStateFormat.encodeMembers(MEMBERS))) {
      assertThatThrownBy(() -> RaftStateFormat.decodeMembers(file)).isInstanceOf(IOException.class);
    }
  }

  @Test
  void earlierVersionsCanReadAndRewriteTheVote() throws IOException {
    Properties read = new Properties();
    read.load(new ByteArrayInputStream(RaftStateFormat.encodeVote(VOTE)));
    assertThat(read).isEqualTo(Map.of("term", "17", "votedFor", NODE));

    read.setProperty("term", "18");
    ByteArrayOutputStream rewritten = new ByteArrayOutputStream();
    read.store(rewritten, "");
    assertThat(RaftStateFormat.decodeVote(rewritten.toByteArray()).getTerm()).isEqualTo(18);
  }

  @Test
  void earlierVersionsCanReadAndRewriteTheMembership() throws IOException {
    RaftConfiguration read =
        LogProtoUtils.toRaftConfiguration(
            LogEntryProto.parseFrom(RaftStateFormat.encodeMembers(MEMBERS)));
    byte[] rewritten =
        LogProtoUtils.toLogEntryProto(read, 17L, read.getLogEntryIndex()).toByteArray();
    assertThat(RaftStateFormat.decodeMembers(rewritten)).isEqualTo(MEMBERS);
  }
}
