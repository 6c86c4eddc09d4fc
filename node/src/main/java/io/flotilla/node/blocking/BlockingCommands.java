package io.flotilla.node.blocking;

import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandFeature;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.reply.Reply;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Runs commands that block on keys.
 *
 * <p>The shard's state machine tracks which clients are blocked on which keys and in what order
 * they are served, identically on all replicas (see {@code statemachine.apply.BlockingService}).
 * The node owns the connection: it processes no further requests from it, runs the timeout, and
 * cancels the waiter on timeout, disconnect or CLIENT UNBLOCK.
 *
 * <p>Each element is therefore delivered to one client, once. As in Redis, an element popped for a
 * connection that breaks at that moment is lost; BLMOVE and XREADGROUP keep it recoverable.
 */
public final class BlockingCommands implements CommandFeature {
  /** The commands that can block, and the position of their timeout argument. */
  private static final Map<String, TimeoutPosition> COMMANDS =
      Map.of(
          "blpop", TimeoutPosition.LAST,
          "brpop", TimeoutPosition.LAST,
          "blmove", TimeoutPosition.LAST,
          "brpoplpush", TimeoutPosition.LAST,
          "bzpopmin", TimeoutPosition.LAST,
          "bzpopmax", TimeoutPosition.LAST,
          "blmpop", TimeoutPosition.FIRST,
          "bzmpop", TimeoutPosition.FIRST,
          "xread", TimeoutPosition.AFTER_BLOCK,
          "xreadgroup", TimeoutPosition.AFTER_BLOCK);

  private static final Reply TOO_MANY_BLOCKED =
      Reply.error(
          "TRYAGAIN too many clients are blocked on keys of this shard; retry, or raise"
              + " client.waiting-mebibytes");

  private final long maxWaitingBytes;
  private final MemoryPool pool;
  private final PeerQueries queries;
  private final BlockingStats stats = new BlockingStats();

  /**
   * Creates the feature.
   *
   * @param maxWaitingBytes the memory limit for a shard's blocked clients on each replica
   */
  public BlockingCommands(long maxWaitingBytes, MemoryPool pool, PeerQueries queries) {
    this.pool = pool;
    this.queries = queries;
    this.maxWaitingBytes = maxWaitingBytes;
  }

  @Override
  public void bind(Bindings bindings) {
    COMMANDS.forEach((name, timeoutPosition) -> bindings.run(name, new Runner(timeoutPosition)));
    bindings.inOrder("client|unblock", new UnblockCommand(queries));
    stats.bind(bindings);
  }

  /**
   * The error for a command that may block; null if it may proceed.
   *
   * @param blockedBytes the memory that its shard's blocked clients already use
   */
  public @Nullable Reply rejection(byte[][] argv, long blockedBytes) {
    return blockedBytes + Waiter.bytes(argv) > maxWaitingBytes
            || BlockedClient.heapBytes(argv) > pool.remainingReplicatedBytes(MemoryUse.WAITERS)
        ? TOO_MANY_BLOCKED
        : null;
  }

  private final class Runner implements CommandRunner {
    private final TimeoutPosition timeoutPosition;

    Runner(TimeoutPosition timeoutPosition) {
      this.timeoutPosition = timeoutPosition;
    }

    @Override
    public void run(Session session, ClientRequest request) {
      byte[][] argv = request.arguments();
      if (request.route() == null || !timeoutPosition.mayBlock(argv)) {
        session.runOnShard(request);
      } else if (rejection(argv, session.blockedBytes(request)) != null) {
        request.complete(TOO_MANY_BLOCKED);
      } else {
        BlockedClient.of(session, stats).block(request, timeoutPosition.nanos(argv));
      }
    }

    @Override
    public Target target() {
      return Target.KEYS;
    }

    @Override
    public Ordering ordering() {
      return Ordering.IMMEDIATE;
    }
  }
}
