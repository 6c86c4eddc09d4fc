package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.TestTimeouts;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/**
 * Backpressure starts above the high watermark and ends below the low one; requests are rejected
 * above the maximum.
 */
final class BackpressureTest {
  private final AtomicInteger releases = new AtomicInteger();
  private final Backpressure backpressure =
      new Backpressure(100, 200, 300, releases::incrementAndGet);

  @Test
  void startsAboveHighWatermarkAndEndsAtLow() {
    assertThat(backpressure.tryReserve(200)).isTrue();
    assertThat(backpressure.isActive()).isFalse();
    assertThat(backpressure.tryReserve(1)).isTrue();
    assertThat(backpressure.isActive()).isTrue();
    backpressure.release(100);
    assertThat(backpressure.isActive()).as("nothing changes between the watermarks").isTrue();
    backpressure.release(1);
    assertThat(backpressure.isActive()).isFalse();
    assertThat(releases).hasValue(1);
  }

  @Test
  void rejectsAboveMaximumWithoutReserving() {
    assertThat(backpressure.tryReserve(250)).isTrue();
    assertThat(backpressure.tryReserve(51)).isFalse();
    assertThat(backpressure.bytes()).isEqualTo(250);
    assertThat(backpressure.tryReserve(50)).isTrue();
  }

  @Test
  void endsOnceEverythingIsReleased() throws InterruptedException {
    int threads = 4;
    CountDownLatch done = new CountDownLatch(threads);
    for (int t = 0; t < threads; t++) {
      Thread.ofPlatform()
          .daemon()
          .start(() -> {
            for (int i = 0; i < 20_000; i++) {
              if (backpressure.tryReserve(70)) {
                backpressure.release(70);
              }
            }
            done.countDown();
          });
    }
    assertThat(done.await(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    assertThat(backpressure.bytes()).isZero();
    assertThat(backpressure.isActive()).isFalse();
  }
}
