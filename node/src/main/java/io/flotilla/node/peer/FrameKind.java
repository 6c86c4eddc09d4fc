package io.flotilla.node.peer;

/**
 * What a frame between nodes is, by the number that stands in it. A kind that the receiver does not
 * know is skipped, so a newer node may send it to an older one.
 *
 * @param number 1 to 255; never given to another kind
 * @param name for people
 */
public record FrameKind(int number, String name) {
  static final FrameKind HELLO = new FrameKind(1, "HELLO");
  static final FrameKind WELCOME = new FrameKind(2, "WELCOME");
  static final FrameKind REFUSED = new FrameKind(3, "REFUSED");
  static final FrameKind PING = new FrameKind(4, "PING");
  static final FrameKind PONG = new FrameKind(5, "PONG");
  static final FrameKind CHALLENGE = new FrameKind(6, "CHALLENGE");
  static final FrameKind PROOF = new FrameKind(7, "PROOF");

  /** A confirmation round's question. */
  public static final FrameKind CONFIRM = new FrameKind(16, "CONFIRM");

  /** Its answer. */
  public static final FrameKind CONFIRMED = new FrameKind(17, "CONFIRMED");

  /** A replica's question for a read index. */
  public static final FrameKind INDEX_ASK = new FrameKind(18, "INDEX_ASK");

  /** Its answer. */
  public static final FrameKind INDEX_ANSWER = new FrameKind(19, "INDEX_ANSWER");

  /** Who leads a group, as the sender knows. */
  public static final FrameKind LEADER_HINT = new FrameKind(20, "LEADER_HINT");

  /** Where nodes are met. */
  public static final FrameKind WHEREABOUTS = new FrameKind(21, "WHEREABOUTS");

  /** How far a node's replicas have applied. */
  public static final FrameKind PROGRESS = new FrameKind(22, "PROGRESS");

  /** How full a node's heap is. */
  public static final FrameKind MEMORY = new FrameKind(23, "MEMORY");

  /** A question of {@link PeerCalls}. */
  public static final FrameKind ASK = new FrameKind(32, "ASK");

  /** Its answer. */
  public static final FrameKind ANSWER = new FrameKind(33, "ANSWER");

  /** Messages for subscribers on other nodes. */
  public static final FrameKind PUBLISH = new FrameKind(48, "PUBLISH");

  /** Asks a node where to go on with them. */
  public static final FrameKind PUBLISH_ASK = new FrameKind(49, "PUBLISH_ASK");

  /** Its answer. */
  public static final FrameKind PUBLISH_STANDING = new FrameKind(50, "PUBLISH_STANDING");

  /** Messages were heard. */
  public static final FrameKind PUBLISH_HEARD = new FrameKind(51, "PUBLISH_HEARD");

  public FrameKind {
    if (number < 1 || number > 255) {
      throw new IllegalArgumentException("a kind's number is 1 to 255, not " + number);
    }
  }
}
