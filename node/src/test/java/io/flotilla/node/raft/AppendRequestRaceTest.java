package io.flotilla.node.raft;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.GroupId;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppenderBase;
import org.apache.ratis.server.protocol.TermIndex;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The follower's next index and the log can change while a thread builds the next request. */
@Tag("cluster")
final class AppendRequestRaceTest {
  @Test
  void entriesFollowThePreviousEntryWhenTheNextIndexMoves(@TempDir Path dir) throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      long rewound = cluster.write(group, "first").index();
      AtomicLong nextIndex = new AtomicLong(cluster.write(group, "second").index());
      FollowerInfo follower =
          fake(
              FollowerInfo.class,
              (self, method, args) ->
                  switch (method.getName()) {
                    case "getNextIndex" -> nextIndex.getAndSet(rewound);
                    case "getSnapshotIndex" -> -1L;
                    case "getName" -> "follower";
                    default -> throw new UnsupportedOperationException(method.getName());
                  });
      LeaderState leader =
          fake(
              LeaderState.class,
              (self, method, args) ->
                  AppendEntriesRequestProto.newBuilder()
                      .addEntries((LogEntryProto) ((List<?>) args[1]).getFirst())
                      .setPreviousLog(((TermIndex) args[2]).toProto())
                      .build());
      Appender appender =
          new Appender(cluster.division(cluster.leader(group), group), leader, follower);

      AppendEntriesRequestProto request =
          requireNonNull(appender.newAppendEntriesRequest(1, false));

      assertThat(request.getEntries(0).getIndex())
          .isEqualTo(request.getPreviousLog().getIndex() + 1);
    }
  }

  /** A purge can end the reading of a batch after its first entries. */
  @Test
  void failedRequestLeavesNoEntriesForTheNext(@TempDir Path dir) throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 1, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      long first = cluster.write(group, "first").index();
      cluster.write(group, "second");
      FollowerInfo follower =
          fake(
              FollowerInfo.class,
              (self, method, args) -> method.getName().equals("getName") ? "follower" : first);
      LeaderState leader =
          fake(
              LeaderState.class,
              (self, method, args) ->
                  AppendEntriesRequestProto.newBuilder()
                      .addEntries((LogEntryProto) ((List<?>) args[1]).getFirst())
                      .build());
      Appender appender =
          new Appender(cluster.division(cluster.leader(group), group), leader, follower);
      appender.callsUntilFailure = 3; // One call at the start, and one before each entry.
      assertThatThrownBy(() -> appender.newAppendEntriesRequest(1, false)).hasMessage("injected");

      AppendEntriesRequestProto request =
          requireNonNull(appender.newAppendEntriesRequest(2, false));

      assertThat(request.getEntries(0).getIndex()).isEqualTo(first);
    }
  }

  private static <T> T fake(Class<T> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  /** An appender that only builds requests, and never has a heartbeat due. */
  private static final class Appender extends LogAppenderBase {
    int callsUntilFailure;

    Appender(RaftServer.Division server, LeaderState leader, FollowerInfo follower) {
      super(server, leader, follower);
    }

    @Override
    public long getHeartbeatWaitTimeMs() {
      if (--callsUntilFailure == 0) {
        throw new IllegalStateException("injected");
      }
      return 1000;
    }

    @Override
    public long getCallId() {
      return 0;
    }

    @Override
    public Comparator<Long> getCallIdComparator() {
      return Comparator.naturalOrder();
    }

    @Override
    public void run() {}
  }
}
