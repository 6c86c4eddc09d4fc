package io.flotilla.cli.follow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.proto.follow.SyncKeysRequest;
import io.flotilla.proto.follow.SyncKeysResponse;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class SyncPipelineTest {
  private final List<String> events = new ArrayList<>();
  private long failingBatch;

  @Test
  void readsAheadButSendsOneBatchAtATime() throws IOException {
    copyTwoBatches();

    assertThat(events)
        .containsExactly(
            "read 1", "send 1", "read 2", "stored 1", "cursor 1", "send 2", "stored 2", "cursor 2");
  }

  @Test
  void failedBatchKeepsTheCursorAndStopsTheNext() {
    failingBatch = 1;

    assertThatThrownBy(this::copyTwoBatches).hasMessage("no leader");
    assertThat(events).containsExactly("read 1", "send 1", "read 2");
  }

  @Test
  void closingReportsAFailureOfTheLastBatch() {
    failingBatch = 2;

    assertThatThrownBy(this::copyTwoBatches).hasMessage("no leader");
    assertThat(events).endsWith("cursor 1", "send 2");
  }

  private void copyTwoBatches() throws IOException {
    try (SyncPipeline pipeline = new SyncPipeline((request, bytes) -> start(bytes))) {
      for (int batch : List.of(1, 2)) {
        events.add("read " + batch);
        pipeline.send(
            SyncKeysRequest.getDefaultInstance(), batch, response -> events.add("stored " + batch));
        pipeline.whenStored(() -> events.add("cursor " + batch));
      }
    }
  }

  private FollowTarget.Pending<SyncKeysResponse> start(long batch) {
    events.add("send " + batch);
    return () -> {
      if (batch == failingBatch) {
        throw new IOException("no leader");
      }
      return SyncKeysResponse.getDefaultInstance();
    };
  }
}
