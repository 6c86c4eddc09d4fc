package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.transport.RaftLinks.Subject;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Method;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ElectionHooks;
import org.apache.ratis.server.protocol.RaftServerProtocol;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A replica that changes its role fsyncs its term under Ratis's lock and waits for threads to exit.
 * Threads that serve other groups must wait for neither. Holding the lock stands in for the fsync.
 */
@Tag("cluster")
final class RoleChangeIsolationTest {
  private RaftCluster cluster;
  private GroupId group;
  private NodeId leader;
  private NodeId follower;
  private RaftServer.Division division;
  private long term;

  @BeforeEach
  void start(@TempDir Path dir) throws IOException {
    cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable());
    group = cluster.createGroup();
    long last = cluster.write(group, "first").index();
    cluster.nodes().forEach(node -> cluster.awaitApplied(node, group, last));
    leader = cluster.leader(group);
    follower = cluster.others(leader).getFirst();
    division = cluster.division(leader, group);
    term = division.getInfo().getCurrentTerm();
    await().until(() -> cluster.log(leader, group).followersPersisted(last) == 2);
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  @Test
  void notLeaderResponseDoesNotWaitForStepDown() {
    GroupId other = cluster.createGroup();
    cluster.transferLeadership(other, leader);
    RaftCluster.awaitEvent(cluster.propose(leader, other, "before"), "applied");
    AtomicInteger rejected = new AtomicInteger();
    synchronized (cluster.division(leader, group)) {
      cluster.interceptRpcs((subject, request) ->
          subject == Subject.APPEND
              ? request.get().thenApply(response -> asNotLeader(response, rejected))
              : request.get());
      await("a response with a higher term").until(() -> rejected.get() > 0);

      RaftCluster.awaitEvent(cluster.propose(leader, other, "meanwhile"), "applied");
      cluster.interceptRpcs((subject, request) -> request.get());
    }
    await("the step-down").until(() -> division.getInfo().getCurrentTerm() > term);
  }

  private byte[] asNotLeader(byte[] response, AtomicInteger rejected) {
    try {
      AppendEntriesReplyProto reply = AppendEntriesReplyProto.parseFrom(response);
      if (!reply.getServerReply().getRaftGroupId().equals(groupId())) {
        return response;
      }
      rejected.incrementAndGet();
      return reply.toBuilder()
          .setResult(AppendResult.NOT_LEADER)
          .setTerm(term + 1)
          .build()
          .toByteArray();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** An appender that is sending a snapshot needs the lock before it can exit. */
  @Test
  void stepDownDoesNotWaitForAppenders() throws IOException {
    CompletableFuture<Void> stuck = new CompletableFuture<>();
    CompletableFuture<Void> release = new CompletableFuture<>();
    cluster.interceptRpcs((subject, request) -> {
      if (Thread.currentThread().getName().contains("LogAppenderDaemon") && stuck.complete(null)) {
        release.join();
      }
      return request.get();
    });
    try {
      assertThat(stuck).succeedsWithin(TestTimeouts.WAIT);
      assertThat(stepDown()).succeedsWithin(TestTimeouts.WAIT).matches(RaftClientReply::isSuccess);
    } finally {
      release.complete(null);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"vote", "append", "step-down"})
  void proposalDoesNotWaitForTheFsyncThatEndsLeadership(String cause) throws Exception {
    RaftServerProtocol server = (RaftServerProtocol) division;
    synchronized (cluster.division(leader, group)) {
      switch (cause) {
        case "vote" ->
            startAndAwait(
                "requestVote",
                () ->
                    server.requestVote(
                        RequestVoteRequestProto.newBuilder()
                            .setServerRequest(header(follower, leader))
                            .setCandidateTerm(term + 1)
                            .build()));
        case "append" ->
            startAndAwait(
                "appendEntriesAsync",
                () -> server.appendEntries(heartbeat(follower, leader, term + 1)));
        default -> {
          var unused = stepDown();
          await("the leader's event thread")
              .until(() ->
                  Thread.getAllStackTraces().keySet().stream()
                      .filter(thread -> thread.getName().startsWith(division.getMemberId() + "-"))
                      .anyMatch(thread -> waitsIn(thread, "process")));
        }
      }
      FutureTask<TestProposal> proposal =
          runUntilWaiting("appendTransaction", () -> cluster.propose(leader, group, "late"));

      becomeFollower(); // What the waiting thread does if it gets the lock first.

      assertThat(proposal).succeedsWithin(TestTimeouts.WAIT);
      RaftCluster.awaitEvent(proposal.get(), "refused NOT_LEADER");
    }
  }

  /** The timer may fire just after the event loop has decided to run an append itself. */
  @Test
  void appendDoesNotWaitForAbandonedElection() {
    CompletableFuture<Void> asked = new CompletableFuture<>();
    CompletableFuture<byte[]> vote = new CompletableFuture<>();
    cluster.interceptRpcs((subject, request) -> {
      if (subject == Subject.VOTE) {
        asked.complete(null);
        return vote;
      }
      return request.get();
    });
    CompletableFuture<Void> resumed = new CompletableFuture<>();
    cluster.delayRpcsTo(follower, resumed);
    RaftServer.Division candidate = cluster.division(follower, group);
    try {
      await("a candidate that waits for votes")
          .until(() -> {
            ElectionHooks.campaign(candidate);
            return asked.isDone() && candidate.getInfo().isCandidate();
          });
      FutureTask<AppendEntriesReplyProto> append =
          new FutureTask<>(() ->
              ((RaftServerProtocol) candidate).appendEntries(heartbeat(leader, follower, term)));
      Thread.ofPlatform().start(append);

      assertThat(append).succeedsWithin(TestTimeouts.WAIT);
    } finally {
      vote.completeExceptionally(new IOException("the test is over"));
      resumed.complete(null);
    }
  }

  private CompletableFuture<RaftClientReply> stepDown() throws IOException {
    return division
        .getRaftServer()
        .transferLeadershipAsync(
            new TransferLeadershipRequest(
                ClientId.randomId(),
                division.getId(),
                RatisRequests.id(group),
                1,
                null,
                TestTimeouts.WAIT.toMillis()));
  }

  private void becomeFollower() throws ReflectiveOperationException {
    Method change =
        division
            .getClass()
            .getDeclaredMethod(
                "changeToFollowerAndPersistMetadata", long.class, boolean.class, Object.class);
    change.setAccessible(true);
    change.invoke(division, term + 1, false, "test");
  }

  private static void startAndAwait(String method, Callable<?> work) {
    var unused = runUntilWaiting(method, work);
  }

  /** Runs the work on a new thread, and returns once that thread waits in the named method. */
  private static <T> FutureTask<T> runUntilWaiting(String method, Callable<T> work) {
    FutureTask<T> task = new FutureTask<>(work);
    Thread thread = Thread.ofPlatform().start(task);
    await("a wait in " + method).until(() -> waitsIn(thread, method));
    return task;
  }

  /** Whether the method itself waits for a lock, rather than a logger that it calls. */
  private static boolean waitsIn(Thread thread, String method) {
    return thread.getState() != Thread.State.RUNNABLE
        && Arrays.stream(thread.getStackTrace())
            .dropWhile(
                frame -> frame.getModuleName() != null || frame.getClassName().endsWith("RoleLock"))
            .limit(1)
            .anyMatch(frame -> frame.getMethodName().equals(method));
  }

  private AppendEntriesRequestProto heartbeat(NodeId from, NodeId to, long leaderTerm) {
    return AppendEntriesRequestProto.newBuilder()
        .setServerRequest(header(from, to))
        .setLeaderTerm(leaderTerm)
        .build();
  }

  private RaftRpcRequestProto header(NodeId from, NodeId to) {
    return RaftRpcRequestProto.newBuilder()
        .setRequestorId(ByteString.copyFromUtf8(from.hex()))
        .setReplyId(ByteString.copyFromUtf8(to.hex()))
        .setRaftGroupId(groupId())
        .build();
  }

  private RaftGroupIdProto groupId() {
    return RaftGroupIdProto.newBuilder().setId(RatisRequests.id(group).toByteString()).build();
  }
}
