package io.flotilla.node.transactions;

import io.flotilla.node.peer.PeerCalls;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Pauses the {@link CommitGate}s of all nodes that respond.
 *
 * <pre>
 *   PAUSE  := id:u64 generation:u64 leaseNanos:u64   → the node's last generation:u64, once it is quiet
 *   RESUME := id:u64                                 → nothing
 * </pre>
 *
 * <p>A node's pauses share a generation until one of them has taken effect, so concurrent listings
 * delay a transaction only once. Thread-safe.
 */
final class CommitPauses {
  private static final PeerCalls.Subject PAUSE = new PeerCalls.Subject(84, "PAUSE_COMMITS");
  private static final PeerCalls.Subject RESUME = new PeerCalls.Subject(85, "RESUME_COMMITS");

  /**
   * A pause on all nodes.
   *
   * @param quiet completes when no transaction is committing, or after half of the lease
   * @param resume ends it
   */
  record Pause(CompletableFuture<?> quiet, Runnable resume) {
    static final Pause NONE = new Pause(CompletableFuture.completedFuture(null), () -> {});
  }

  private final NodeId self;

  /** The latest generation that is known to have taken effect. */
  private final AtomicLong lastGeneration = new AtomicLong();

  private volatile @Nullable CommitGate gate;
  private volatile @Nullable PeerCalls peers;

  CommitPauses(NodeId self) {
    this.self = self;
  }

  void setGate(CommitGate local) {
    gate = local;
  }

  void connect(PeerCalls incoming, PeerCalls outgoing) {
    incoming.register(
        PAUSE,
        (from, body) ->
            pauseHere(body.getLong(), body.getLong(), body.getLong())
                .thenApply(quiet ->
                    ByteBuffer.allocate(Long.BYTES).putLong(lastGeneration.get()).array()));
    incoming.register(
        RESUME,
        (from, body) -> {
          resumeHere(body.getLong());
          return CompletableFuture.completedFuture(new byte[0]);
        });
    peers = outgoing;
  }

  /** Starts a pause that ends by itself after the lease. */
  Pause begin(Collection<NodeId> nodes, long leaseNanos) {
    long id = ThreadLocalRandom.current().nextLong();
    long generation = lastGeneration.get() + 1;
    Duration timeout = Duration.ofNanos(leaseNanos);
    PeerCalls calls = peers;
    List<CompletableFuture<?>> responses = new ArrayList<>();
    List<Runnable> resumptions = new ArrayList<>();
    for (NodeId node : nodes) {
      if (node.equals(self)) {
        responses.add(pauseHere(id, generation, leaseNanos));
        resumptions.add(() -> resumeHere(id));
      } else if (calls != null) {
        responses.add(
            calls
                .call(
                    node,
                    PAUSE,
                    3 * Long.BYTES,
                    out -> out.putLong(id).putLong(generation).putLong(leaseNanos),
                    timeout)
                .thenAccept(last -> advance(ByteBuffer.wrap(last).getLong())));
        resumptions.add(() -> {
          var unused = calls.call(node, RESUME, Long.BYTES, out -> out.putLong(id), timeout);
        });
      }
    }
    CompletableFuture<?> quiet =
        CompletableFuture.allOf(responses.toArray(CompletableFuture<?>[]::new))
            .orTimeout(leaseNanos / 2, TimeUnit.NANOSECONDS)
            .handle((all, failure) -> advance(generation));
    return new Pause(quiet, () -> resumptions.forEach(Runnable::run));
  }

  private long advance(long generation) {
    return lastGeneration.accumulateAndGet(generation, Math::max);
  }

  private CompletableFuture<Void> pauseHere(long id, long generation, long leaseNanos) {
    CommitGate local = gate;
    return local == null
        ? CompletableFuture.completedFuture(null)
        : local.pause(id, generation, leaseNanos);
  }

  private void resumeHere(long id) {
    CommitGate local = gate;
    if (local != null) {
      local.resume(id);
    }
  }
}
