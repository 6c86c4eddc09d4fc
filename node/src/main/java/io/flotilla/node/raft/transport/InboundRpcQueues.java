package io.flotilla.node.raft.transport;

import java.io.IOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * Holds the {@link InboundRpcQueue} of each replica of a server, keyed by the group id in its wire
 * form.
 */
final class InboundRpcQueues {
  private final RaftServer server;
  private final Executor blockingExecutor;
  private final Map<ByteString, InboundRpcQueue> known = new ConcurrentHashMap<>();

  /**
   * @param blockingExecutor runs tasks that may block
   */
  InboundRpcQueues(RaftServer server, Executor blockingExecutor) {
    this.server = server;
    this.blockingExecutor = blockingExecutor;
  }

  /** An unbounded pool for blocking work; idle threads exit after a minute. */
  static ExecutorService newBlockingExecutor() {
    return Executors.newCachedThreadPool(
        Thread.ofPlatform().daemon().name("flotilla-raft-queries-", 0).factory());
  }

  /** The queue of a group known to be open; null if the caller must use {@link #of}. */
  @Nullable InboundRpcQueue known(ByteString group) {
    InboundRpcQueue queue = known.get(group);
    return queue != null && queue.isOpen() ? queue : null;
  }

  /**
   * The queue of a group; blocks while the group is opening.
   *
   * @throws IOException if this node has no such group
   */
  InboundRpcQueue of(ByteString group) throws IOException {
    InboundRpcQueue open = known(group);
    if (open != null) {
      return open;
    }
    forgetClosed();
    RaftServer.Division replica = server.getDivision(RaftGroupId.valueOf(group));
    return known.compute(
        group,
        (id, last) ->
            last != null && last.isOf(replica)
                ? last
                : new InboundRpcQueue(replica, blockingExecutor));
  }

  void forgetClosed() {
    known.values().removeIf(queue -> !queue.isOpen());
  }
}
