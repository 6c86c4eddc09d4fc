package io.flotilla.node.peer;

import java.util.Arrays;
import java.util.Locale;

/** A class of frames in the metrics. Each class grows differently with the size of the cluster. */
public enum FramePurpose {
  /** Raft messages of all groups, and the much rarer queries to other nodes. */
  RPC,
  READ_INDEX,
  PUBSUB,
  FORWARDING,
  PING,
  /** Health, memory and progress reports, and all other frames. */
  REPORT;

  private static final FramePurpose[] BY_KIND = new FramePurpose[256];

  static {
    Arrays.fill(BY_KIND, REPORT);
    RPC.assign(FrameKind.REQUEST, FrameKind.RESPONSE);
    READ_INDEX.assign(FrameKind.CONFIRM, FrameKind.READ_INDEX_RESPONSE);
    PUBSUB.assign(FrameKind.PUBLISH, FrameKind.SUBSCRIPTIONS_ACK);
    FORWARDING.assign(FrameKind.FORWARD, FrameKind.FORWARD_CREDIT);
    PING.assign(FrameKind.PING, FrameKind.PONG);
  }

  private void assign(FrameKind first, FrameKind last) {
    Arrays.fill(BY_KIND, first.number(), last.number() + 1, this);
  }

  static FramePurpose of(FrameKind kind) {
    return BY_KIND[kind.number()];
  }

  /** Returns the value of the metric's {@code purpose} label. */
  public String label() {
    return name().toLowerCase(Locale.ROOT);
  }
}
