package io.flotilla.node.raft.transport;

import java.time.Duration;

/** Timeouts of the Raft RPCs, for both transports. */
public final class RpcTimeouts {
  /**
   * How long an append waits for its response before it is resent: well above a slow fsync, and
   * below what a user would tolerate.
   */
  public static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(3);

  /**
   * How long a follower may take for a snapshot chunk; the last one includes verifying the whole
   * file.
   */
  public static final Duration INSTALL_TIMEOUT = Duration.ofSeconds(30);

  private RpcTimeouts() {}
}
