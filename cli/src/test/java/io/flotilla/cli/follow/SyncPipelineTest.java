package io.flotilla.cli.follow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.flotilla.proto.follow.SyncKeysRequest;
import io.flotilla.proto.follow.SyncKeysResponse;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class SyncPipelineTest {
  private final List<String> events = new ArrayList<>();
  private long failingBatch;
  private long extraBytes;

  @Test
  void batchWaitsForAnEarlierWriteOfItsKey() throws IOException {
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

  @Test
  void threeBatchesOfDifferentKeysOverlap() throws IOException {
    copy("a", "b", "c", "d");
    assertThat(events)
        .containsSubsequence("send 3", "stored 1", "cursor 1", "send 4", "cursor 2", "cursor 4");
  }

  @Test
  void largeBatchesDoNotOverlap() throws IOException {
    extraBytes = SyncPipeline.MAX_BYTES / 2;
    copy("a", "b");
    assertThat(events).containsSubsequence("stored 1", "send 2");
  }

  @Test
  void cursorDoesNotPassAFailedBatch() {
    failingBatch = 1;
    assertThatThrownBy(() -> copy("a", "b", "c", "d")).hasMessage("no leader");
    assertThat(events).endsWith("send 3", "read 4");
  }

  private void copyTwoBatches() throws IOException {
    copy("a", "a");
  }

  private void copy(String... keys) throws IOException {
    try (SyncPipeline pipeline = new SyncPipeline((request, bytes) -> start(bytes - extraBytes))) {
      for (int batch : IntStream.rangeClosed(1, keys.length).toArray()) {
        SyncKeysRequest.Builder request = SyncKeysRequest.newBuilder();
        request
            .addValuesBuilder()
            .getKeyBuilder()
            .setName(ByteString.copyFromUtf8(keys[batch - 1]));
        events.add("read " + batch);
        pipeline.send(
            request.build(), batch + extraBytes, response -> events.add("stored " + batch));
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
