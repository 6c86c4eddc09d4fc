package io.flotilla.node.raft.transport;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Sends as much as the window admits over a simulated link with one queue. */
final class LinkWindowTest {
  private record Request(LinkWindow.Permit permit, int bytes, long responseNanos) {}

  private record Result(double utilization, long longestQueueMillis) {}

  private long nowNanos;
  private long linkFreeNanos;
  private final LinkWindow window = new LinkWindow(() -> nowNanos);
  private final ArrayDeque<Request> inFlight = new ArrayDeque<>();

  @ParameterizedTest
  @CsvSource({
    "100000, 1, 250",
    "3000000, 1, 70",
    "3000000, 100, 80",
    "100000000, 1, 60",
    "100000000, 80, 80"
  })
  void linkStaysBusyAndItsQueueShort(long bytesPerSecond, long latencyMillis, long queueMillis) {
    run(10, bytesPerSecond, latencyMillis);
    Result result = run(30, bytesPerSecond, latencyMillis);
    assertThat(result.utilization).isGreaterThan(0.9);
    assertThat(result.longestQueueMillis).isLessThan(queueMillis);
  }

  @Test
  void windowShrinksWhenTheLinkSlowsDown() {
    run(5, 100_000_000, 1);
    run(10, 3_000_000, 1);
    assertThat(run(10, 3_000_000, 1).longestQueueMillis).isLessThan(70);
  }

  @Test
  void delayOfAnotherCauseDoesNotStopTheTransfer() {
    run(5, 3_000_000, 1);
    run(30, 3_000_000, 200);
    assertThat(run(10, 3_000_000, 200).utilization).isGreaterThan(0.6);
  }

  @Test
  void idleLinkIsMeasuredAgain() {
    run(5, 100_000_000, 1);
    inFlight.forEach(request -> request.permit.release(false));
    inFlight.clear();
    nowNanos += SECONDS.toNanos(60);
    assertThat(run(5, 1_000_000, 1).longestQueueMillis).isLessThan(200);
  }

  @Test
  void failedRequestWakesTheWaiterOnce() {
    AtomicInteger wakeups = new AtomicInteger();
    List<LinkWindow.Permit> permits = new ArrayList<>();
    for (LinkWindow.Permit permit;
        (permit = window.tryAcquire(0, wakeups::incrementAndGet)) != null; ) {
      permits.add(permit);
    }
    permits.forEach(permit -> permit.release(false));
    assertThat(wakeups).hasValue(1);
    assertThat(window.tryAcquire(0, () -> {})).isNotNull();
  }

  @Test
  void requestThatWaitsForItsReplicaLeavesTheWindow() {
    LinkWindow.Permit blocked = Objects.requireNonNull(window.tryAcquire(0, () -> {}));
    nowNanos = 100;
    blocked.sending(1 << 20);
    nowNanos = 200;
    window.onDelivered(101);
    assertThat(window.tryAcquire(0, () -> {})).as("after an earlier request's response").isNull();
    window.onDelivered(99);
    Objects.requireNonNull(window.tryAcquire(0, () -> {})).sending(1 << 20);
    blocked.release(true);
    assertThat(window.tryAcquire(0, () -> {})).isNull();
  }

  private Result run(long seconds, long bytesPerSecond, long latencyMillis) {
    long endNanos = nowNanos + SECONDS.toNanos(seconds);
    long bytes = 0;
    long longestNanos = 0;
    while (nowNanos < endNanos) {
      LinkWindow.Permit permit = window.tryAcquire(LinkWindow.CHUNK_DELAY_NANOS, () -> {});
      if (permit == null) {
        Request oldest = inFlight.remove();
        nowNanos = Math.max(nowNanos, oldest.responseNanos);
        bytes += oldest.bytes;
        oldest.permit.release(true);
      } else {
        int size = permit.bytes();
        permit.sending(size);
        linkFreeNanos = Math.max(linkFreeNanos, nowNanos) + SECONDS.toNanos(size) / bytesPerSecond;
        longestNanos = Math.max(longestNanos, linkFreeNanos - nowNanos);
        inFlight.add(
            new Request(permit, size, linkFreeNanos + MILLISECONDS.toNanos(latencyMillis)));
      }
    }
    return new Result((double) bytes / seconds / bytesPerSecond, longestNanos / 1_000_000);
  }
}
