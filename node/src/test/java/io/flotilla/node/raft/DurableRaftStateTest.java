package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.raft.storage.CorruptStorageException;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.ratis.server.raftlog.LogProtoUtils;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The term, the vote and the membership are durable before they count, and are checksummed. */
@Tag("cluster")
final class DurableRaftStateTest extends LostLeaderFixture {
  private Path current;

  @BeforeEach
  void createFollower() throws IOException {
    create(three, b);
    log.voters(three).deliver(b, 0, 0);
    current = cluster.groupDirectory(b, GROUP).resolve("current");
  }

  private boolean vote() throws IOException {
    return cluster
        .division(b, GROUP)
        .getRaftServer()
        .requestVote(log.voteRequest(b))
        .getServerReply()
        .getSuccess();
  }

  private void failWritesOf(String file) throws IOException {
    Files.createDirectories(current.resolve(file + ".tmp").resolve("obstacle"));
  }

  private void awaitHalt(String file) {
    await().untilAsserted(() -> assertThat(cluster.halts()).anyMatch(h -> h.contains(file)));
  }

  @Test
  void directoryIsFsyncedBeforeVoteIsGranted() throws IOException {
    try (RecordedFsyncs fsyncs = new RecordedFsyncs()) {
      assertThat(vote()).isTrue();
      assertThat(fsyncs.within("requestVote")).contains(current);
    }
  }

  @Test
  void voterHaltsIfItCannotStoreItsVote() throws IOException {
    failWritesOf("raft-meta");
    assertThatThrownBy(this::vote).isInstanceOf(IOException.class);
    assertThat(cluster.halts()).anyMatch(halt -> halt.contains("raft-meta"));
  }

  @Test
  void candidateHaltsIfItCannotStoreItsTerm() throws IOException {
    create(three, c);
    failWritesOf("raft-meta");
    cluster.firewall().heal();
    awaitHalt("raft-meta");
  }

  @Test
  void followerHaltsIfItCannotStoreNewLeadersTerm() throws IOException {
    failWritesOf("raft-meta");
    assertThat(log.successor(0).noOps(1).send(b, 1, 1)).failsWithin(TestTimeouts.WAIT);
    assertThat(cluster.halts()).anyMatch(halt -> halt.contains("raft-meta"));
  }

  @Test
  void replicaHaltsIfItCannotStoreItsMembership() throws IOException {
    failWritesOf("raft-meta.conf");
    log.joint(three, four).deliver(b, 1, 1);
    var unused = log.commit(1).noOps(1).send(b, 2, 2);
    awaitHalt("raft-meta.conf");
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft-meta", "raft-meta.conf"})
  void flippedNodeIdIsRejected(String file) throws IOException {
    assertThat(vote()).isTrue();
    cluster.stop(b);
    BitFlips.flipIn(current.resolve(file), lost.hex().substring(0, 38));
    assertThatThrownBy(() -> cluster.start(b))
        .isInstanceOf(CorruptStorageException.class)
        .hasMessageContaining(file + ": ");
  }

  /** An earlier version's file has no checksum, so only `flotilla verify` can find damage in it. */
  @Test
  void membershipWithoutChecksumOpensAndIsReportedAsStored() throws IOException {
    log.noOps(1).commit(1).deliver(b, 1, 1);
    log.deliver(b, 2, 1); // A heartbeat.
    cluster.awaitApplied(b, GROUP, 1);
    cluster.host(b).takeSnapshot(GROUP).join();
    assertThat(cluster.host(b).membersAt(GROUP, 1)).contains(lost.hex(), b.hex(), c.hex());
    byte[] unchecked =
        LogProtoUtils.toLogEntryProto(cluster.division(b, GROUP).getRaftConf(), 1L, 0)
            .toByteArray();
    cluster.stop(b);
    Files.delete(current.resolve("log_inprogress_0")); // As a purge does.
    Path file = Files.write(current.resolve("raft-meta.conf"), unchecked);
    BitFlips.flipIn(file, c.hex());

    assertThat(cluster.start(b).membersAt(GROUP, 1)).contains(b.hex()).doesNotContain(c.hex());
    assertThat(Files.size(file)).as("with a checksum").isGreaterThan(unchecked.length);
  }

  @Test
  void truncatedMembershipIsRejected() throws IOException {
    cluster.stop(b);
    Files.write(current.resolve("raft-meta.conf"), new byte[] {8});
    assertThatThrownBy(() -> cluster.start(b)).isInstanceOf(CorruptStorageException.class);
  }

  @Test
  void snapshotWithoutMembershipIsRejected() throws IOException {
    log.noOps(1).commit(1).deliver(b, 1, 1);
    log.deliver(b, 2, 1); // A heartbeat.
    cluster.awaitApplied(b, GROUP, 1);
    cluster.host(b).takeSnapshot(GROUP).join();
    cluster.stop(b);
    Files.delete(current.resolve("raft-meta.conf"));
    Files.delete(current.resolve("log_inprogress_0")); // As a purge does.
    assertThatThrownBy(() -> cluster.start(b)).isInstanceOf(CorruptStorageException.class);
  }
}
