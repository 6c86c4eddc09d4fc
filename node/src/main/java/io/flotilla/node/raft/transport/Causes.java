package io.flotilla.node.raft.transport;

/** Unwraps the failures that Ratis, Netty and gRPC report inside several other exceptions. */
public final class Causes {
  private Causes() {}

  /** Returns the root cause. */
  public static Throwable rootOf(Throwable e) {
    Throwable root = e;
    while (root.getCause() != null) {
      root = root.getCause();
    }
    return root;
  }
}
