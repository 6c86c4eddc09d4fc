package io.flotilla.node.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.metadata.ApplyResult;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

final class MetadataCatchUpTest {
  private final ClusterViews views = new ClusterViews();
  private final List<CompletableFuture<ApplyResult>> barriers = new ArrayList<>();
  private final MetadataCatchUp catchUp =
      new MetadataCatchUp(
          views,
          () -> {
            barriers.add(new CompletableFuture<>());
            return barriers.getLast();
          });

  @Test
  void isDoneWhenTheViewReachesACommittedBarrier() {
    views.publish(new ClusterView.Builder().version(5).build());
    catchUp.advance();
    catchUp.advance();
    assertThat(catchUp.isDone()).isFalse();
    assertThat(barriers).hasSize(1);

    barriers.getLast().completeExceptionally(new TimeoutException());
    catchUp.advance();
    assertThat(catchUp.isDone()).isFalse();
    barriers.getLast().complete(new ApplyResult.Already(9));
    assertThat(catchUp.isDone()).isFalse();

    views.publish(new ClusterView.Builder().version(9).build());
    catchUp.advance();
    assertThat(catchUp.isDone()).isTrue();
    assertThat(barriers).hasSize(2);
  }
}
