package io.flotilla.node.metadata;

import io.flotilla.statemachine.metadata.ApplyResult;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * Tells whether a node's view has every change that was committed before the node started. It must
 * find out before a client asks, because by then it may be cut off from the other nodes.
 *
 * <p>Thread-safe. Never blocks.
 */
public final class MetadataCatchUp {
  private final Supplier<ClusterView> views;
  private final Supplier<CompletionStage<ApplyResult>> barrier;
  private final AtomicBoolean proposed = new AtomicBoolean();
  private volatile long requiredVersion = Long.MAX_VALUE;

  /**
   * Creates the check.
   *
   * @param barrier proposes {@link MetadataGroup#BARRIER}
   */
  public MetadataCatchUp(
      Supplier<ClusterView> views, Supplier<CompletionStage<ApplyResult>> barrier) {
    this.views = views;
    this.barrier = barrier;
  }

  /** Proposes the barrier, unless it is in flight or committed. Called periodically. */
  public void advance() {
    if (!proposed.get() && proposed.compareAndSet(false, true)) {
      var unused =
          barrier
              .get()
              .whenComplete((result, failure) -> {
                if (failure == null) {
                  requiredVersion = result.version();
                } else {
                  proposed.set(false);
                }
              });
    }
  }

  public boolean isDone() {
    return views.get().version() >= requiredVersion;
  }
}
