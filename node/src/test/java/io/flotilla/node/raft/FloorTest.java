package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.LogPosition;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Why: a replica that is filled anew from the start of the log meets members of old there, and must
 * not lead or elect by them.
 */
@Tag("cluster")
final class FloorTest {
  @TempDir Path dir;

  @Test
  void aReplicaOutlivesARestartOnlyOnceItHasReachedItsFloor() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 2, RaftCluster.stable())) {
      GroupId filled = cluster.createGroup();
      GroupId behind = cluster.createGroup();
      NodeId third = cluster.addNode();
      cluster.start(third);
      cluster.host(third).joinAgain(filled, cluster.write(filled, "one")).join();
      cluster
          .host(third)
          .joinAgain(behind, new LogPosition(cluster.write(behind, "one").term(), 1000))
          .join();
      for (GroupId group : List.of(filled, behind)) {
        cluster.changing(
            group,
            leader -> leader.addMembers(group, List.of(cluster.peer(third)), List.of()).join());
        cluster.awaitApplied(third, group, cluster.write(group, "two").index());
      }
      assertThat(cluster.host(third).isFilled(behind)).isFalse();

      cluster.stop(third);
      assertThat(cluster.start(third).groups()).containsExactly(filled);

      cluster.host(third).joinAgain(filled, new LogPosition(1, 1000)).join();
      assertThat(cluster.host(third).isFilled(filled)).as("what is opened anew keeps all").isTrue();
      cluster.awaitApplied(third, filled, cluster.write(filled, "three").index());
    }
  }

  /** Ratis alone would count it after the first append, which leaves it less than 1000 behind. */
  @Test
  void newMemberIsNotCountedBelowItsFloor() throws Exception {
    try (RaftCluster cluster = RaftCluster.ofJournals(dir, 2, RaftCluster.stable())) {
      GroupId group = cluster.createGroup();
      NodeId leader = cluster.leader(group);
      LogPosition floor = writeBeyondOneAppend(cluster, group);
      NodeId third = cluster.addNode();
      cluster.start(third).joinAgain(group, floor).join();
      AtomicBoolean held = new AtomicBoolean(true);
      CodeInjectionForTesting.put(
          "RaftServerImpl.appendEntries",
          (local, remote, args) -> {
            List<LogEntryProto> entries = ((AppendEntriesRequestProto) args[1]).getEntriesList();
            if (held.get() && entries.stream().anyMatch(e -> e.getIndex() == floor.index())) {
              throw new IllegalStateException("the append is lost");
            }
            return false;
          });

      CompletableFuture<Void> added =
          cluster.host(leader).addMembers(group, List.of(cluster.peer(third)), List.of());
      await("the first append")
          .failFast(added::isDone)
          .until(() -> cluster.status(third, group).flushed() > 0);
      await("no membership change")
          .during(Duration.ofSeconds(1))
          .failFast(() -> cluster.log(leader, group).voters().current().contains(third))
          .until(() -> !added.isDone());

      held.set(false);
      assertThat(added).succeedsWithin(TestTimeouts.WAIT);
    }
  }

  /** Of a burst of proposals, some may be refused or overtaken, so the index decides. */
  private static LogPosition writeBeyondOneAppend(RaftCluster cluster, GroupId group) {
    NodeId leader = cluster.leader(group);
    LogPosition last;
    do {
      for (int i = 0; i < 100; i++) {
        cluster.propose(leader, group, "entry");
      }
      last = cluster.write(group, "last");
    } while (last.index() <= Intake.QUEUED_ENTRIES_MOST);
    return last;
  }

  @Test
  void whoEndsBeforeItIsNotHeard() throws IOException {
    Floor floor = new Floor(dir.resolve("floor"));
    floor.write(new LogPosition(5, 100));
    floor.admitLeader(5);
    floor.admitCandidate(last(5, 100));

    assertThatThrownBy(() -> floor.admitLeader(4)).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> floor.admitCandidate(last(5, 99))).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> floor.admitCandidate(last(4, 200))).isInstanceOf(IOException.class);
    Files.write(dir.resolve("floor"), new byte[24]);
    assertThatThrownBy(() -> floor.isReachedBy(0)).isInstanceOf(UntrustedDataException.class);
  }

  private static TermIndexProto last(long term, long index) {
    return TermIndexProto.newBuilder().setTerm(term).setIndex(index).build();
  }
}
