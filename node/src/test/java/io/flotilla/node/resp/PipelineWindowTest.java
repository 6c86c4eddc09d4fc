package io.flotilla.node.resp;

import static io.flotilla.node.resp.PipelineWindow.MAX_TOTAL;
import static io.flotilla.node.resp.PipelineWindow.MIN_PER_CONNECTION;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class PipelineWindowTest {
  private final PipelineWindow window = new PipelineWindow();

  @Test
  void pipelinesShareTheWindowEqually() {
    List<PipelineWindow.Share> shares = Stream.generate(() -> window.new Share()).limit(4).toList();
    shares.forEach(share -> start(share, MIN_PER_CONNECTION));

    assertThat(shares).allMatch(share -> fill(share) == MAX_TOTAL / 4 - MIN_PER_CONNECTION);
  }

  @Test
  void connectionsWithFewRequestsDoNotCount() {
    for (int i = 0; i < 10_000; i++) {
      start(window.new Share(), MIN_PER_CONNECTION - 1);
    }

    assertThat(fill(window.new Share())).isEqualTo(MAX_TOTAL);
  }

  @Test
  void everyConnectionHasAMinimum() {
    for (int i = 0; i < 10_000; i++) {
      start(window.new Share(), MIN_PER_CONNECTION);
    }

    assertThat(fill(window.new Share())).isEqualTo(MIN_PER_CONNECTION);
  }

  @Test
  void replyAfterTheCloseDoesNotCountAgain() {
    PipelineWindow.Share closed = window.new Share();
    start(closed, MIN_PER_CONNECTION);
    closed.close();
    closed.answered();
    start(window.new Share(), MIN_PER_CONNECTION);

    assertThat(fill(window.new Share())).isEqualTo(MAX_TOTAL / 2);
  }

  /** A client with an endless pipeline times out and reconnects once per period. */
  @ParameterizedTest
  @ValueSource(ints = {1_000, 20_000, 300_000})
  void mostWorkIsForClientsThatStillWaitAndTheLimitReturns(int capacityPerPeriod) {
    int abandoned = 0;
    for (int period = 0; period < 8; period++) {
      PipelineWindow.Share share = window.new Share();
      abandoned = fill(share);
      for (int i = abandoned; i < capacityPerPeriod; i++) {
        share.answered();
        share.started();
      }
      tick(PipelineWindow.PERIOD_TICKS - 1);
      share.close();
      tick(1);
    }
    assertThat(abandoned).isBetween(capacityPerPeriod / 20, capacityPerPeriod / 8);

    tick(5 * PipelineWindow.PERIOD_TICKS);
    assertThat(fill(window.new Share())).isEqualTo(MAX_TOTAL);
  }

  @Test
  void clientThatClosesAtOnceHasNotTimedOut() {
    PipelineWindow.Share share = window.new Share();
    fill(share);
    share.close();
    tick(PipelineWindow.PERIOD_TICKS);

    assertThat(fill(window.new Share())).isEqualTo(MAX_TOTAL);
  }

  private void tick(int count) {
    for (int i = 0; i < count; i++) {
      window.tick();
    }
  }

  private static void start(PipelineWindow.Share share, int requests) {
    for (int i = 0; i < requests; i++) {
      share.started();
    }
  }

  private static int fill(PipelineWindow.Share share) {
    int requests = 0;
    for (; share.hasRoom(); requests++) {
      share.started();
    }
    return requests;
  }
}
