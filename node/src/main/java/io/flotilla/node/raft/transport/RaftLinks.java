package io.flotilla.node.raft.transport;

import io.flotilla.statemachine.ids.NodeId;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;

/**
 * Transport for Raft RPCs between nodes, over one connection per pair of nodes for all groups.
 *
 * <p>A request is sent once. A failed request may or may not have been received, which Raft
 * tolerates.
 */
public interface RaftLinks {
  /** The RPC type. */
  enum Subject {
    /** AppendEntries, including heartbeats. */
    APPEND,
    /** RequestVote. */
    VOTE,
    /** InstallSnapshot, with one chunk. */
    SNAPSHOT,
    /** StartLeaderElection: the leader requests that a follower campaign. */
    START_ELECTION
  }

  /** A request body, written directly into the send buffer because an append can be megabytes. */
  interface Body {
    /** The size in bytes. */
    int bytes();

    /**
     * Writes the body, at most once, on the links' thread.
     *
     * @param to has exactly {@link #bytes} remaining, all of which must be filled
     */
    void writeTo(ByteBuffer to);
  }

  /** Handles requests from other nodes. */
  interface RequestHandler {
    /**
     * Returns the response, which may complete later; a failure's message is sent to the caller.
     * Runs on the links' thread, so it must not block.
     *
     * @param body read-only, valid only during the call
     */
    CompletionStage<byte[]> handle(NodeId from, Subject subject, ByteBuffer body);
  }

  /** Starts handling requests. */
  void serve(RequestHandler handler);

  /**
   * Adds a listener, called on any thread, for each node whose connection broke and was not
   * reestablished immediately.
   */
  void onLost(Consumer<NodeId> listener);

  /** Sets the nodes to connect to and their addresses. Thread-safe. */
  void peers(Map<NodeId, InetSocketAddress> addresses);

  /**
   * Sends a request to a node. Thread-safe. Fails immediately if there is no connection, and as
   * soon as the connection is lost. The future completes on the links' thread, or on the caller's
   * if it fails immediately.
   */
  CompletableFuture<byte[]> call(NodeId to, Subject subject, Body body, Duration timeout);

  /** Runs the task on the links' thread after the delay; it must not block. Thread-safe. */
  void schedule(Runnable task, long delayNanos);

  /**
   * Whether the other node received and rejected the request; otherwise it may not have been
   * received.
   */
  boolean isRejection(Throwable failure);
}
