package io.flotilla.node.clusterwide;

import io.flotilla.statemachine.reply.Reply;
import java.util.Collection;
import java.util.TreeSet;

/** The reply to a command that restricts clients, and is not known to be in force everywhere. */
public final class Unconfirmed {
  private Unconfirmed() {}

  /**
   * Returns the error.
   *
   * @param done what has happened nevertheless
   * @param nodes the names of the nodes that have not confirmed it
   * @param risk what those nodes may still do
   */
  public static Reply.Error error(String done, Collection<String> nodes, String risk) {
    return Reply.error(
        "UNCONFIRMED %s; node %s has not confirmed it and may still %s"
            .formatted(done, String.join(", ", new TreeSet<>(nodes)), risk));
  }
}
