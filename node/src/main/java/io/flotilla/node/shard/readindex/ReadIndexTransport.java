package io.flotilla.node.shard.readindex;

import io.flotilla.statemachine.ids.NodeId;

/**
 * Transport for the messages that reads send to other nodes; implemented by {@code node.peer}.
 *
 * <p>A frame may be lost, delayed or duplicated. Called on the home loop of {@code LocalShards};
 * never blocks, never waits for a frame and never throws because of a network failure.
 */
public interface ReadIndexTransport {
  /** Queues a term check for a node; {@link #flush} sends it. */
  void sendTermCheck(NodeId to, TermCheckRequest request);

  /** Queues a replica's read index request for the presumed leader. */
  void requestReadIndex(NodeId to, ReadIndexRequest request);

  /** Sends the queued frames. Called once per round, so that a frame costs one socket write. */
  void flush();
}
