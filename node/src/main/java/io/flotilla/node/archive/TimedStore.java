package io.flotilla.node.archive;

import io.flotilla.node.archive.store.ArchiveStore;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A store whose calls all return or fail in a bounded time. It is opened by the first call. */
final class TimedStore implements ArchiveStore {
  private static final Logger log = LoggerFactory.getLogger(TimedStore.class);

  /** Each of a node's parallel uploads gets the time that this rate needs. */
  private static final int MIN_BYTES_PER_SECOND = 128 << 10;

  /** A listing of a week's segments takes hundreds of requests. */
  private static final int LIST_TIMEOUT_FACTOR = 30;

  private final String url;
  private final Function<String, ArchiveStore> opener;
  private final StoreCalls calls;
  private final Duration timeout;
  private @Nullable ArchiveStore opened;
  private volatile boolean closed;

  TimedStore(
      String url, Function<String, ArchiveStore> opener, StoreCalls calls, Duration timeout) {
    this.url = url;
    this.opener = opener;
    this.calls = calls;
    this.timeout = timeout;
  }

  @Override
  public void put(String key, byte[] content) throws IOException {
    calls.call(
        url,
        timeout.plusSeconds(content.length / MIN_BYTES_PER_SECOND),
        () -> {
          store().put(key, content);
          return true;
        });
  }

  @Override
  public byte[] get(String key) throws IOException {
    return calls.call(url, timeout, () -> store().get(key));
  }

  @Override
  public List<StoredObject> list(String prefix) throws IOException {
    return calls.call(url, timeout.multipliedBy(LIST_TIMEOUT_FACTOR), () -> store().list(prefix));
  }

  @Override
  public List<StoredObject> listAfter(String prefix, String key, int limit) throws IOException {
    return calls.call(url, timeout, () -> store().listAfter(prefix, key, limit));
  }

  @Override
  public List<String> children(String prefix) throws IOException {
    return calls.call(url, timeout, () -> store().children(prefix));
  }

  @Override
  public void delete(String key) throws IOException {
    calls.call(
        url,
        timeout,
        () -> {
          store().delete(key);
          return true;
        });
  }

  private synchronized ArchiveStore store() throws IOException {
    if (closed) {
      throw new IOException("archiving to " + url + " has stopped");
    }
    if (opened == null) {
      opened = opener.apply(url);
    }
    return opened;
  }

  @Override
  public void close() {
    closed = true;
    try {
      calls.start(url, this::closeOpened);
    } catch (IOException e) {
      log.debug("leaving a store open that does not respond", e);
    }
  }

  private synchronized void closeOpened() {
    if (opened != null) {
      opened.close();
    }
  }
}
