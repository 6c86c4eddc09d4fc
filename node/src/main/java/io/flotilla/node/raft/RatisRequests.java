package io.flotilla.node.raft;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.MembershipException.Reason;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.exceptions.AlreadyExistsException;
import org.apache.ratis.protocol.exceptions.GroupMismatchException;
import org.apache.ratis.protocol.exceptions.LeaderNotReadyException;
import org.apache.ratis.protocol.exceptions.LeaderSteppingDownException;
import org.apache.ratis.protocol.exceptions.NotLeaderException;
import org.apache.ratis.protocol.exceptions.ReconfigurationInProgressException;
import org.apache.ratis.protocol.exceptions.ReconfigurationTimeoutException;
import org.apache.ratis.protocol.exceptions.SetConfigurationException;
import org.apache.ratis.protocol.exceptions.TimeoutIOException;
import org.apache.ratis.protocol.exceptions.TransferLeadershipException;
import org.apache.ratis.util.JavaUtils;
import org.jspecify.annotations.Nullable;

/**
 * Submits admin requests to the node's own Ratis server: supplies their ids and thread, and
 * translates their failures. Thread-safe.
 */
final class RatisRequests {
  private final RaftPeerId peerId;
  private final Executor backgroundExecutor;
  private final ClientId client = ClientId.randomId();
  private final AtomicLong callIds = new AtomicLong();

  /**
   * Submits a request to Ratis, possibly after blocking; may throw if it is rejected immediately.
   */
  @FunctionalInterface
  interface Request {
    CompletableFuture<RaftClientReply> submit() throws IOException, InterruptedException;
  }

  /**
   * @param backgroundExecutor runs the requests, because Ratis briefly blocks the calling thread
   */
  RatisRequests(RaftPeerId peerId, Executor backgroundExecutor) {
    this.peerId = peerId;
    this.backgroundExecutor = backgroundExecutor;
  }

  /** This node's Ratis peer id. */
  RaftPeerId peerId() {
    return peerId;
  }

  /** The Ratis client id, constant for the life of the process. */
  ClientId client() {
    return client;
  }

  long nextCallId() {
    return callIds.incrementAndGet();
  }

  static RaftGroupId id(GroupId group) {
    return RaftGroupId.valueOf(group.uuid());
  }

  /** The executor for blocking work. */
  Executor backgroundExecutor() {
    return backgroundExecutor;
  }

  /** Submits a request on a background thread. */
  CompletableFuture<Void> submit(GroupId group, Request request) {
    CompletableFuture<RaftClientReply> reply = new CompletableFuture<>();
    Runnable task =
        () -> {
          try {
            CompletableFuture<RaftClientReply> submitted = request.submit();
            var unused =
                submitted.whenComplete((r, e) -> {
                  if (e != null) {
                    reply.completeExceptionally(e);
                  } else {
                    reply.complete(r);
                  }
                });
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            reply.completeExceptionally(e);
          } catch (IOException | RuntimeException e) {
            reply.completeExceptionally(e);
          }
        };
    try {
      backgroundExecutor.execute(task);
    } catch (RejectedExecutionException e) {
      reply.completeExceptionally(e);
    }
    return outcome(group, reply);
  }

  /** Converts a reply to success or a {@link MembershipException}. */
  static CompletableFuture<Void> outcome(GroupId group, CompletableFuture<RaftClientReply> reply) {
    return reply.handle((r, e) -> {
      if (e != null) {
        throw failure(group, JavaUtils.unwrapCompletionException(e));
      }
      if (!r.isSuccess()) {
        throw failure(group, r.getException());
      }
      return null;
    });
  }

  /** Translates a Ratis exception into a message for operators; the original becomes the cause. */
  private static MembershipException failure(GroupId group, @Nullable Throwable e) {
    return switch (e) {
      case MembershipException m -> m;
      case NotLeaderException x ->
          new MembershipException(group, Reason.NOT_LEADER, "another replica leads the group", e);
      case LeaderNotReadyException x ->
          new MembershipException(
              group, Reason.NOT_LEADER, "the group's leader has only just been elected", e);
      case LeaderSteppingDownException x ->
          new MembershipException(
              group, Reason.CHANGE_UNDER_WAY, "a leadership transfer is in progress", e);
      case ReconfigurationInProgressException x ->
          new MembershipException(
              group, Reason.CHANGE_UNDER_WAY, "another membership change is in progress", e);
      case ReconfigurationTimeoutException x ->
          new MembershipException(
              group, Reason.NEW_MEMBER_TOO_SLOW, "a new member is not responding", e);
      case SetConfigurationException x ->
          new MembershipException(
              group,
              Reason.DIFFERENT_MEMBERS,
              "the group's members differ from the expected ones",
              e);
      case GroupMismatchException x ->
          new MembershipException(group, Reason.NO_SUCH_GROUP, "this node has no replica", e);
      case AlreadyExistsException x ->
          new MembershipException(group, Reason.GROUP_EXISTS, "this node already has a replica", e);
      case TransferLeadershipException x ->
          new MembershipException(group, Reason.TIMED_OUT, "the leadership transfer timed out", e);
      case TimeoutIOException x ->
          new MembershipException(group, Reason.TIMED_OUT, "the group did not respond in time", e);
      case null -> new MembershipException(group, Reason.UNKNOWN, "no reason given", null);
      default -> new MembershipException(group, Reason.UNKNOWN, e.toString(), e);
    };
  }

  static <T> CompletableFuture<T> failed(GroupId group, Reason reason, String detail) {
    return CompletableFuture.failedFuture(new MembershipException(group, reason, detail, null));
  }
}
