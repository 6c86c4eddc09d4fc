package io.flotilla.node.backup;

import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.proto.nodes.CutPiece;
import io.flotilla.proto.nodes.CutRequest;
import io.flotilla.proto.nodes.MakeCutResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.function.Consumer;

/**
 * The way to the nodes whose replicas a backup is made of.
 *
 * <p>Every call waits for its answer, and fails with the other node's words, or with those about
 * the way there.
 */
public interface CutNodes {
  /** The node's replica will keep its state as of a CHECK entry to come. */
  void appoint(Node node, CutRequest cut) throws IOException;

  /**
   * The node, which leads the group, holds back the writes of clients.
   *
   * @param most for so long at most; zero lets go at once
   * @return the term in which it leads
   */
  long hold(Node node, CutRequest cut, Duration most) throws IOException;

  /** The node ends its hold with the CHECK entry. */
  MakeCutResponse make(Node node, CutRequest cut) throws IOException;

  /** Waits for the state, and has it counted; the whole count comes last. */
  void count(Node node, CutRequest cut, Consumer<CutCount> output) throws IOException;

  /** Fetches the keys. */
  void export(Node node, CutRequest cut, Consumer<CutPiece> output) throws IOException;

  /** The state is still needed: a node forgets what nobody asks for. */
  void keep(Node node, CutRequest cut) throws IOException;

  /** The node lets go of the state; where it does not hear of it, it does so by itself. */
  void drop(Node node, CutRequest cut);
}
