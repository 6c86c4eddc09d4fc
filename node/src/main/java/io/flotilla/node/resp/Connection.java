package io.flotilla.node.resp;

import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/**
 * The session's interface to a client socket. Accepts replies; requests are delivered to the {@link
 * ConnectionHandler}.
 *
 * <p>All methods must be called on the connection's event loop unless stated otherwise. None
 * blocks.
 */
public interface Connection {
  /** Appends a reply, which is sent with the next {@link #flush}. */
  void reply(Reply reply, Protocol protocol);

  /** Like {@link #reply}, for bytes that are not RESP. They are copied. */
  void sendRaw(byte[] bytes);

  /**
   * Sends the encoded replies. This happens automatically after each {@link ConnectionHandler} call
   * triggered by the socket; code that replies at any other time must call it once when done.
   */
  void flush();

  /**
   * Releases the bytes of a request of this cost, once its reply has been encoded (or it needs
   * none).
   */
  void releaseRequest(long cost);

  /**
   * Adjusts the bytes that the session retains from released requests, so that they still count
   * toward the node's request memory.
   */
  void retain(long deltaBytes);

  /**
   * Adjusts the heap that the session's requests occupy beyond their costs and retained bytes. It
   * takes effect with the next change of those.
   */
  void addHeap(long deltaBytes);

  /** Whether there is memory for its current requests and this much more, without a wait. */
  boolean tryReserve(long moreBytes);

  /** Stops decoding requests, and soon stops reading the socket, until {@link #resume}. */
  void stall();

  /** Ends {@link #stall}. Has no effect if the connection is not stalled. */
  void resume();

  /**
   * Sets whether the client is in a blocking command. A missed disconnect would then lose an
   * element, so the stalled connection reads further ahead.
   */
  void blocked(boolean value);

  /** Sets whether the client is authenticated. Until it is, only short requests are accepted. */
  void authenticated(boolean value);

  /**
   * Sends the encoded replies, then closes so that the client can still read them: the output
   * immediately, the input when the client closes too or after a short timeout. No further request
   * is decoded.
   */
  void closeAfterReplies();

  /** Closes immediately, discarding unsent replies. */
  void abort();

  /** The connection's event loop; the same object for all connections on that loop. Thread-safe. */
  ConnectionLoop loop();

  /**
   * Approximate reply bytes not yet written to the socket. Thread-safe; other threads see the value
   * as of the last flush.
   */
  long outputBytes();

  /**
   * The memory used by unsent replies, including an equal share of replies shared with other
   * connections. Thread-safe.
   */
  long heldOutputBytes();

  /**
   * For how many {@link ConnectionHandler#tick}s in a row the client has left replies unread
   * without adding to a long pipeline.
   */
  int stalledTicks();

  /**
   * Bytes read that have not become a request yet. Thread-safe; other threads see the value as of
   * the last read.
   */
  long inputBytes();

  /** Bytes of the requests currently held: partial, pending or retained. */
  long requestBytes();

  /** Approximate bytes received since the connection was opened. Thread-safe. */
  long bytesIn();

  /** How many of {@link #bytesIn} have been decoded. */
  long decodedBytes();

  /** The number of socket reads so far. Call on the connection's loop. */
  long reads();

  /** Approximate bytes sent since the connection was opened. Thread-safe. */
  long bytesOut();

  /** The client's address, as {@code ip:port}. Thread-safe. */
  String remote();

  /** The local address, as {@code ip:port}. Thread-safe. */
  String local();

  /** The socket's file descriptor, or -1 if it is unknown. Thread-safe. */
  int fileDescriptor();

  /** The common name of the client's verified certificate; null unless it has exactly one. */
  default @Nullable String certificateName() {
    return null;
  }

  /** Whether it uses TLS. */
  default boolean isEncrypted() {
    return false;
  }
}
