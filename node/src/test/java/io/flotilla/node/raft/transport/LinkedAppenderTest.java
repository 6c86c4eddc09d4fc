package io.flotilla.node.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.raft.RaftSettings;
import io.flotilla.node.raft.RatisSettings;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.retry.RetryPolicy;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.raftlog.LogProtoUtils;
import org.junit.jupiter.api.Test;

/** Regression tests for appender bugs that chaos runs found. */
class LinkedAppenderTest {
  private final RaftProperties properties =
      RatisSettings.properties(RaftSettings.defaults(), "127.0.0.1", 7000, Path.of("/somewhere"));

  private final RetryPolicy policy =
      RetryPolicy.parse(
          RaftServerConfigKeys.Log.Appender.retryPolicy(properties),
          RaftServerConfigKeys.Log.Appender.RETRY_POLICY_KEY);

  /**
   * After its 1030th attempt the retry policy returned no pause, so four minutes after a node was
   * lost, its leaders retried it hundreds of times per second and group.
   */
  @Test
  void unreachableMemberIsRetriedAboutOncePerSecond() {
    long longest = LinkedAppender.MAX_RETRY_PAUSE.toNanos();
    for (int attempts = 1; attempts < 5000; attempts++) {
      // The policy jitters its pauses by 50% so that retries are not synchronized.
      assertThat(LinkedAppender.pauseNanos(policy, attempts))
          .as("after %d errors", attempts)
          .isBetween(attempts < 40 ? 1 : longest / 2, 2 * longest);
    }
  }

  /**
   * A replacement node was a voter of the metadata group but still considered itself initializing
   * when the next node was lost. It did not vote, and the group had no leader until it was
   * restarted.
   */
  @Test
  void initializingFlagIsClearedForVoter() {
    RaftPeerId follower = RaftPeerId.valueOf("n2");
    RaftConfiguration without = configuration("n1", "n3");
    RaftConfiguration with = configuration("n1", "n2", "n3");
    AppendEntriesRequestProto initializing =
        AppendEntriesRequestProto.newBuilder().setLeaderTerm(7).setInitializing(true).build();

    assertThat(LinkedAppender.withInitializingFlag(initializing, without, follower))
        .isEqualTo(initializing);
    assertThat(LinkedAppender.withInitializingFlag(initializing, with, follower))
        .isEqualTo(initializing.toBuilder().setInitializing(false).build());
  }

  private static RaftConfiguration configuration(String... voters) {
    return LogProtoUtils.toRaftConfiguration(
        LogEntryProto.newBuilder()
            .setConfigurationEntry(
                RaftConfigurationProto.newBuilder()
                    .addAllPeers(
                        Stream.of(voters)
                            .map(id -> RaftPeer.newBuilder().setId(id).build().getRaftPeerProto())
                            .toList()))
            .build());
  }

  /** A cluster that formed on a busy host never started serving. */
  @Test
  void heartbeatWithoutPreviousEntryCommitsNothing() {
    AppendEntriesRequestProto withoutPrevious =
        AppendEntriesRequestProto.newBuilder().setLeaderCommit(0).build();
    assertThat(LinkedAppender.capLeaderCommit(withoutPrevious).getLeaderCommit()).isEqualTo(-1);
    AppendEntriesRequestProto matching =
        withoutPrevious.toBuilder().setPreviousLog(TermIndexProto.newBuilder().setTerm(3)).build();
    assertThat(LinkedAppender.capLeaderCommit(matching)).isSameAs(matching);
  }
}
