package io.flotilla.node.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.junit.jupiter.api.Test;

/** Tests when appends are acknowledged, with simulated Ratis replies and flush index. */
class DurableAppendAcksTest {
  private final List<CompletableFuture<AppendEntriesReplyProto>> ratis = new ArrayList<>();
  private long flushed;

  private final DurableAppendAcks acks =
      new DurableAppendAcks(
          request -> {
            CompletableFuture<AppendEntriesReplyProto> reply = new CompletableFuture<>();
            ratis.add(reply);
            return reply;
          },
          () -> flushed);

  @Test
  void flushedAppendIsAcknowledgedImmediately() {
    CompletableFuture<AppendEntriesReplyProto> response = acks.append(entries(1, 5, 7));
    assertThat(response).isNotDone();
    flushed = 7;
    succeeds(0, 7);
    assertThat(response).isCompletedWithValue(success(7));
    assertThat(acks.allAcknowledged()).isDone();
  }

  /** Ratis completes the second append immediately, because its log has the entries in memory. */
  @Test
  void resentAppendIsAcknowledgedWithOriginal() {
    CompletableFuture<AppendEntriesReplyProto> first = acks.append(entries(1, 5, 7));
    CompletableFuture<AppendEntriesReplyProto> again = acks.append(entries(1, 5, 7));
    succeeds(1, 7);
    assertThat(again).isNotDone();
    assertThat(acks.allAcknowledged()).isNotDone();
    flushed = 7;
    succeeds(0, 7);
    assertThat(first).isCompletedWithValue(success(7));
    assertThat(again).isCompletedWithValue(success(7));
  }

  /** The flush index still refers to the entries that the first append truncated. */
  @Test
  void flushIndexFromBeforeTruncationAcknowledgesNothing() {
    flushed = 20;
    var unused = acks.append(entries(2, 5, 7));
    CompletableFuture<AppendEntriesReplyProto> again = acks.append(entries(2, 5, 7));
    succeeds(1, 7);
    assertThat(again).isNotDone();
  }

  /** After a truncation, Ratis completes an append before its entries are fsynced. */
  @Test
  void replyBeforeFsyncWaitsForNextAppend() {
    CompletableFuture<AppendEntriesReplyProto> early = acks.append(entries(2, 5, 5));
    CompletableFuture<AppendEntriesReplyProto> next = acks.append(entries(2, 6, 6));
    flushed = 4;
    succeeds(0, 5);
    assertThat(early).isNotDone();
    flushed = 6;
    succeeds(1, 6);
    assertThat(early).isCompletedWithValue(success(5));
    assertThat(next).isCompletedWithValue(success(6));
  }

  @Test
  void heartbeatIsNotDelayedAndReleasesFlushedAppends() {
    CompletableFuture<AppendEntriesReplyProto> response = acks.append(entries(1, 5, 5));
    succeeds(0, 5);
    assertThat(response).isNotDone();
    flushed = 5;
    CompletableFuture<AppendEntriesReplyProto> heartbeat =
        acks.append(AppendEntriesRequestProto.newBuilder().setLeaderTerm(1).build());
    assertThat(response).isCompletedWithValue(success(5));
    succeeds(1, -1);
    assertThat(heartbeat).isDone();
  }

  @Test
  void rejectionsAndFailuresNeitherWaitNorBlock() {
    CompletableFuture<AppendEntriesReplyProto> first = acks.append(entries(1, 5, 5));
    CompletableFuture<AppendEntriesReplyProto> rejected = acks.append(entries(1, 9, 9));
    CompletableFuture<AppendEntriesReplyProto> failed = acks.append(entries(1, 6, 6));
    CompletableFuture<AppendEntriesReplyProto> last = acks.append(entries(1, 6, 6));
    AppendEntriesReplyProto gap =
        AppendEntriesReplyProto.newBuilder().setResult(AppendResult.INCONSISTENCY).build();
    ratis.get(1).complete(gap);
    assertThat(rejected).isCompletedWithValue(gap);
    ratis.get(2).completeExceptionally(new IllegalStateException("no"));
    assertThat(failed).isCompletedExceptionally();
    flushed = 6;
    succeeds(3, 6);
    assertThat(last).isNotDone();
    succeeds(0, 5);
    assertThat(first).isDone();
    assertThat(last).isDone();
  }

  /** Its entries may have been truncated without ever being written. */
  @Test
  void deposedLeadersAppendFailsWithoutBlockingOthers() {
    CompletableFuture<AppendEntriesReplyProto> deposed = acks.append(entries(1, 5, 90));
    CompletableFuture<AppendEntriesReplyProto> leader = acks.append(entries(2, 5, 5));
    succeeds(0, 90);
    assertThat(deposed).isCompletedExceptionally();
    flushed = 5;
    succeeds(1, 5);
    assertThat(leader).isCompletedWithValue(success(5));
  }

  @Test
  void unflushedEntriesCountTowardLimits() {
    assertThat(acks.staysWithin(3, 1000, entries(1, 5, 7))).isTrue();
    var unused = acks.append(entries(1, 5, 7));
    assertThat(acks.staysWithin(3, 1000, entries(1, 8, 8))).isFalse();
    assertThat(acks.staysWithin(4, 1000, entries(1, 8, 8))).isTrue();
    assertThat(acks.staysWithin(4, 3, entries(1, 8, 8))).isFalse();
    assertThat(acks.staysWithin(3, 1000, entries(1, 5, 7))).as("the same again").isTrue();
    assertThat(acks.staysWithin(4, 1000, entries(1, 6, 8))).as("one is new").isTrue();
    assertThat(acks.staysWithin(4, 1000, entries(2, 5, 6))).as("another leader's").isFalse();
    flushed = 7;
    succeeds(0, 7);
    assertThat(acks.staysWithin(1, 1000, entries(1, 8, 8))).isTrue();
  }

  private void succeeds(int call, long match) {
    ratis.get(call).complete(success(match));
  }

  private static AppendEntriesReplyProto success(long match) {
    return AppendEntriesReplyProto.newBuilder()
        .setResult(AppendResult.SUCCESS)
        .setMatchIndex(match)
        .build();
  }

  private static AppendEntriesRequestProto entries(long term, long first, long last) {
    return AppendEntriesRequestProto.newBuilder()
        .setLeaderTerm(term)
        .addAllEntries(
            LongStream.rangeClosed(first, last)
                .mapToObj(i -> LogEntryProto.newBuilder().setTerm(term).setIndex(i).build())
                .toList())
        .build();
  }
}
