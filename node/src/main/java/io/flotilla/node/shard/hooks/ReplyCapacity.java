package io.flotilla.node.shard.hooks;

/** The capacity that a connection and its node have left for unsent replies. */
public enum ReplyCapacity {
  /** A reply of any size. */
  ANY,
  /** Only a small reply, because other clients' replies fill the node's buffers. */
  SMALL,
  /** No reply until the client has read some. */
  NONE,
  /** The connection has closed, so the reply would never be read. */
  CLOSED
}
