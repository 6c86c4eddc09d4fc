package io.flotilla.node.metadata;

import io.flotilla.statemachine.metadata.ApplyResult;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * Tells whether a node's view has every change that was committed before the node started. The
 * first call proposes a barrier, so a node that never asks adds no log entry.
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
   * @param barrier proposes {@link MetadataGroup#BARRIER}; the next call repeats it after a failure
   */
  public MetadataCatchUp(
      Supplier<ClusterView> views, Supplier<CompletionStage<ApplyResult>> barrier) {
    this.views = views;
    this.barrier = barrier;
  }

  public boolean isDone() {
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
    return views.get().version() >= requiredVersion;
  }
}
