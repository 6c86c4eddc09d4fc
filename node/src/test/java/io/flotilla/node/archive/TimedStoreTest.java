package io.flotilla.node.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;

final class TimedStoreTest {
  private final StoreCalls calls = new StoreCalls();
  private final Semaphore mount = new Semaphore(0);

  /** Ignores interrupts, like a hung NFS mount. */
  private final class HungStore extends FakeArchive.Store {
    @Override
    public byte[] get(String key) {
      mount.acquireUninterruptibly();
      return new byte[0];
    }
  }

  @Test
  void callsThatNeverReturnAreLimitedAndAffectNoOtherStore() throws IOException {
    ArchiveStore hung =
        new TimedStore("/hung", url -> new HungStore(), calls, Duration.ofMillis(5));
    await()
        .pollInterval(Duration.ofMillis(1))
        .untilAsserted(() ->
            assertThatThrownBy(() -> hung.get("key"))
                .hasMessageContaining("too many earlier calls"));
    hung.close();
    assertThat(mount.getQueueLength()).isBetween(1, StoreCalls.MAX_CALLS_PER_STORE);

    assertThat(open("/other").list("")).isEmpty();
    mount.release(StoreCalls.MAX_CALLS_PER_STORE);
    await().ignoreExceptions().until(() -> open("/hung").list("").isEmpty());
  }

  private ArchiveStore open(String url) {
    return new TimedStore(url, same -> new FakeArchive.Store(), calls, TestTimeouts.WAIT);
  }
}
