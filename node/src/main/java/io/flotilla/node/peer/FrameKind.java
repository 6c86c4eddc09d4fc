package io.flotilla.node.peer;

/**
 * The type of a node-to-node frame. Receivers skip unknown kinds, so a newer node may send them to
 * an older one.
 *
 * @param number the wire value, 1 to 255; never reused for another kind
 * @param name for display
 */
public record FrameKind(int number, String name) {
  static final FrameKind HELLO = new FrameKind(1, "HELLO");
  static final FrameKind WELCOME = new FrameKind(2, "WELCOME");
  static final FrameKind REFUSED = new FrameKind(3, "REFUSED");
  static final FrameKind PING = new FrameKind(4, "PING");
  static final FrameKind PONG = new FrameKind(5, "PONG");
  static final FrameKind CHALLENGE = new FrameKind(6, "CHALLENGE");
  static final FrameKind PROOF = new FrameKind(7, "PROOF");

  /** The request of a ReadIndex round. */
  public static final FrameKind CONFIRM = new FrameKind(16, "CONFIRM");

  /** The response to {@link #CONFIRM}. */
  public static final FrameKind CONFIRMED = new FrameKind(17, "CONFIRMED");

  /** A replica's request for a read index. */
  public static final FrameKind READ_INDEX_REQUEST = new FrameKind(18, "READ_INDEX_REQUEST");

  /** The response to {@link #READ_INDEX_REQUEST}. */
  public static final FrameKind READ_INDEX_RESPONSE = new FrameKind(19, "READ_INDEX_RESPONSE");

  /** A group's leader, as known to the sender. */
  public static final FrameKind LEADER_HINT = new FrameKind(20, "LEADER_HINT");

  /** Node addresses. */
  public static final FrameKind ADDRESS_GOSSIP = new FrameKind(21, "ADDRESS_GOSSIP");

  /** The applied indexes of a node's replicas. */
  public static final FrameKind PROGRESS = new FrameKind(22, "PROGRESS");

  /** A node's heap usage. */
  public static final FrameKind MEMORY = new FrameKind(23, "MEMORY");

  /** A node's fitness to lead and its unhealthy replicas. */
  public static final FrameKind HEALTH = new FrameKind(28, "HEALTH");

  /** A node's measurements of its disk and links. */
  public static final FrameKind FAULTS = new FrameKind(31, "FAULTS");

  /** A {@link PeerCalls} request. */
  public static final FrameKind REQUEST = new FrameKind(32, "REQUEST");

  /** The response to {@link #REQUEST}. */
  public static final FrameKind RESPONSE = new FrameKind(33, "RESPONSE");

  /** The history of a node's data directory. */
  public static final FrameKind HISTORY = new FrameKind(40, "HISTORY");

  /** Messages for subscribers on other nodes. */
  public static final FrameKind PUBLISH = new FrameKind(48, "PUBLISH");

  /** Requests the position at which to resume sending published messages to a node. */
  public static final FrameKind PUBLISH_POSITION_REQUEST =
      new FrameKind(49, "PUBLISH_POSITION_REQUEST");

  /** The response to {@link #PUBLISH_POSITION_REQUEST}. */
  public static final FrameKind PUBLISH_POSITION = new FrameKind(50, "PUBLISH_POSITION");

  /** Acknowledges published messages. */
  public static final FrameKind PUBLISH_ACK = new FrameKind(51, "PUBLISH_ACK");

  /** The subscriber counts that have changed on a node. */
  public static final FrameKind SUBSCRIPTIONS = new FrameKind(52, "SUBSCRIPTIONS");

  /** The response to {@link #SUBSCRIPTIONS}. */
  public static final FrameKind SUBSCRIPTIONS_ACK = new FrameKind(53, "SUBSCRIPTIONS_ACK");

  /** Small messages between a plain client's node and a shard's leader. */
  public static final FrameKind FORWARD = new FrameKind(64, "FORWARD");

  /** Part of a large message between a plain client's node and a shard's leader. */
  public static final FrameKind FORWARD_PIECE = new FrameKind(65, "FORWARD_PIECE");

  /** The heap size of the message whose first {@link #FORWARD_PIECE} follows. */
  public static final FrameKind FORWARD_SIZE = new FrameKind(66, "FORWARD_SIZE");

  /** A leader's request for memory for results at their origin, or the origin's grant. */
  public static final FrameKind FORWARD_CREDIT = new FrameKind(67, "FORWARD_CREDIT");

  /** A follower's request for a lease. */
  static final FrameKind LEASE_REQUEST = new FrameKind(72, "LEASE_REQUEST");

  /** The response to {@link #LEASE_REQUEST}, unless it is refused. */
  static final FrameKind LEASE_GRANT = new FrameKind(73, "LEASE_GRANT");

  public FrameKind {
    if (number < 1 || number > 255) {
      throw new IllegalArgumentException("frame kind must be 1 to 255, not " + number);
    }
  }
}
