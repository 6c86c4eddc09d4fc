package io.flotilla.node.proposal;

/** What a connection and its node have room for among their unsent replies. */
public enum ReplyRoom {
  /** A reply of any size. */
  ANY,
  /** A small reply only: other clients' replies fill the node. */
  SMALL,
  /** No reply until the client has read some. */
  NONE,
  /** Nobody will read the reply: the connection has closed. */
  CLOSED
}
