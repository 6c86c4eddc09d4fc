package io.flotilla.node.backup;

import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.proto.nodes.CutEffects;
import io.flotilla.proto.nodes.CutPiece;
import io.flotilla.proto.nodes.CutRequest;
import io.flotilla.proto.nodes.MakeCutResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.function.Consumer;

/**
 * RPCs to the nodes whose replicas supply a backup.
 *
 * <p>Every call blocks until the response arrives, and fails with the remote node's error message
 * or a transport error.
 */
public interface BackupRpc {
  /** Schedules a snapshot of the node's replica at an upcoming CHECK entry. */
  void schedule(Node node, CutRequest request) throws IOException;

  /**
   * Makes the group's leader hold client writes.
   *
   * @param maxHold the maximum hold time; zero releases the hold immediately
   * @return the leader's term
   */
  long hold(Node node, CutRequest request, Duration maxHold) throws IOException;

  /** Makes the leader append the CHECK entry, which ends its hold. */
  MakeCutResponse take(Node node, CutRequest request) throws IOException;

  /** Waits for the snapshot and fetches the effects in its commit records. */
  void readEffects(Node node, CutRequest request, Consumer<CutEffects> output) throws IOException;

  /** Sends effects for the snapshot's shard, before its keys are counted. */
  void addEffects(Node node, CutRequest request, CutEffects effects) throws IOException;

  /** Waits for the snapshot and counts its keys; the last result is the total. */
  void count(Node node, CutRequest request, Consumer<CutCount> output) throws IOException;

  /** Fetches the keys. */
  void export(Node node, CutRequest request, Consumer<CutPiece> output) throws IOException;

  /** Sends a keep-alive; a node discards a snapshot that goes unused. */
  void keepAlive(Node node, CutRequest request) throws IOException;

  /** Releases the snapshot. A node that misses this call releases it automatically. */
  void release(Node node, CutRequest request);
}
