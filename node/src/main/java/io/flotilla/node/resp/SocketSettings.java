package io.flotilla.node.resp;

/** The settings of client sockets that CONFIG SET can change. Thread-safe. */
public final class SocketSettings {
  /** The largest idle time that Linux accepts. */
  private static final int MAX_KEEP_ALIVE_SECONDS = 32_767;

  private volatile int keepAliveSeconds = 300;
  private volatile long queryBufferBytes = Long.MAX_VALUE;

  /**
   * Sets Redis's tcp-keepalive for new connections: the idle time before a probe, or 0 for none.
   */
  public void setKeepAliveSeconds(long seconds) {
    keepAliveSeconds = (int) Math.min(seconds, MAX_KEEP_ALIVE_SECONDS);
  }

  /** Sets Redis's client-query-buffer-limit: the limit on an argument and on {@link ReadAhead}. */
  public void setQueryBufferBytes(long bytes) {
    queryBufferBytes = bytes;
  }

  int keepAliveSeconds() {
    return keepAliveSeconds;
  }

  long queryBufferBytes() {
    return queryBufferBytes;
  }
}
