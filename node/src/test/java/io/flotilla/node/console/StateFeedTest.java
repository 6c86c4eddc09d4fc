package io.flotilla.node.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.charset.StandardCharsets;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** Tests when the feed collects a state, on a clock that only its waits advance. */
final class StateFeedTest {
  private final AtomicLong nanos = new AtomicLong();
  private final FakeSource source = new FakeSource();
  private final StateFeed feed =
      new StateFeed(
          source,
          new StateFeed.Timing() {
            @Override
            public long nanoTime() {
              return nanos.get();
            }

            @Override
            public void sleep(long duration) {
              nanos.addAndGet(Math.max(0, duration));
            }

            @Override
            public void awaitChange(BlockingQueue<Boolean> changes, long timeoutNanos) {
              if (changes.poll() == null) {
                sleep(timeoutNanos);
              }
            }
          });

  private String next(long seenVersion) throws InterruptedException {
    return new String(feed.next(seenVersion), StandardCharsets.UTF_8);
  }

  @Test
  void unchangedClusterIsCollectedAtTheLongInterval() throws InterruptedException {
    assertThat(next(0)).startsWith("{\"version\":1,").contains("\"health\":\"ok\"");
    assertThat(nanos).hasValue(0);
    assertThat(next(1)).startsWith("{\"version\":2,");
    assertThat(nanos).hasValue(StateFeed.REFRESH_INTERVAL.toNanos());
  }

  @Test
  void largeClusterIsCollectedOncePerSample() throws InterruptedException {
    source.shards = 64;
    next(0);
    next(1);
    assertThat(nanos).hasValue(HistoryBuffer.SAMPLE_INTERVAL.toNanos());
  }

  @Test
  void changesShortenOneIntervalToTheMinimum() throws InterruptedException {
    next(0);
    feed.changed();
    feed.changed();
    next(1);
    assertThat(nanos).hasValue(StateFeed.MIN_INTERVAL.toNanos());
    next(2);
    assertThat(nanos).hasValue(StateFeed.MIN_INTERVAL.plus(StateFeed.REFRESH_INTERVAL).toNanos());
  }

  @Test
  void changeDuringACollectionIsNotLost() throws InterruptedException {
    source.hook = feed::changed;
    next(0);
    next(1);
    assertThat(nanos).hasValue(StateFeed.MIN_INTERVAL.toNanos());
  }

  @Test
  void newPageGetsTheLastStateOnlyWhileItIsFresh() throws InterruptedException {
    assertThat(next(0)).isEqualTo(next(0)).isEqualTo(next(57));
    nanos.addAndGet(StateFeed.REFRESH_INTERVAL.toNanos());
    assertThat(next(0)).startsWith("{\"version\":2,");
  }

  @Test
  void waitingPagesShareOneCollection() throws Exception {
    next(0);
    CountDownLatch release = new CountDownLatch(1);
    source.hook = release::await;
    FutureTask<String> first = new FutureTask<>(() -> next(1));
    FutureTask<String> second = new FutureTask<>(() -> next(1));
    Thread one = Thread.ofPlatform().start(first);
    Thread other = Thread.ofPlatform().start(second);
    await()
        .until(() ->
            one.getState() == Thread.State.WAITING && other.getState() == Thread.State.WAITING);
    release.countDown();
    assertThat(first.get()).isEqualTo(second.get());
    assertThat(source.queries).hasValue(2);
  }
}
