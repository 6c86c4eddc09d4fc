package io.flotilla.node.raft;

import io.flotilla.statemachine.ids.NodeId;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.ratis.util.CodeInjectionForTesting;

/**
 * Simulates partitions between the Raft servers of one JVM, per direction, using Ratis's test
 * hooks: the receiver throws before it processes a message.
 *
 * <p>The hooks are global to the JVM, so only one firewall may exist at a time; {@link #close}
 * removes them.
 */
public final class Firewall implements AutoCloseable {
  private static final String[] HOOKS = {
    "RaftServerImpl.appendEntries",
    "RaftServerImpl.requestVote",
    "RaftServerImpl.installSnapshot",
    "RaftServerImpl.startLeaderElection"
  };

  /** Runs after a follower has appended and flushed, before it responds. */
  private static final String ACKNOWLEDGE = "RaftServerImpl.appendEntries.logComplete";

  private record Link(String from, String to) {}

  private final Set<Link> blocked = ConcurrentHashMap.newKeySet();
  private final Set<String> mute = ConcurrentHashMap.newKeySet();

  public Firewall() {
    for (String hook : HOOKS) {
      CodeInjectionForTesting.put(
          hook,
          (local, remote, args) -> {
            if (blocked.contains(new Link(String.valueOf(remote), String.valueOf(local)))) {
              throw new IllegalStateException(
                  "firewall blocks traffic between " + remote + " and " + local);
            }
            return false;
          });
    }
    CodeInjectionForTesting.put(
        ACKNOWLEDGE,
        (local, remote, args) -> {
          if (mute.contains(String.valueOf(local))) {
            throw new IllegalStateException("the response of " + local + " is lost");
          }
          return false;
        });
  }

  /** Blocks all traffic from one node to the other. */
  public void block(NodeId from, NodeId to) {
    blocked.add(new Link(from.hex(), to.hex()));
  }

  /** Blocks all traffic between a node and the others, in both directions. */
  public void isolate(NodeId node, Iterable<NodeId> others) {
    for (NodeId other : others) {
      if (!other.equals(node)) {
        block(node, other);
        block(other, node);
      }
    }
  }

  /** Whether a message from one node reaches the other; for links outside Ratis. */
  public boolean passes(NodeId from, NodeId to) {
    return !blocked.contains(new Link(from.hex(), to.hex()));
  }

  /** Lets the node append entries, but drops its acknowledgments. */
  public void muteAcknowledgements(NodeId node) {
    mute.add(node.hex());
  }

  /** Opens the links between two nodes. */
  public void join(NodeId one, NodeId other) {
    blocked.remove(new Link(one.hex(), other.hex()));
    blocked.remove(new Link(other.hex(), one.hex()));
  }

  /** Opens all links. */
  public void heal() {
    blocked.clear();
    mute.clear();
  }

  @Override
  public void close() {
    heal();
    for (String hook : HOOKS) {
      CodeInjectionForTesting.remove(hook);
    }
    CodeInjectionForTesting.remove(ACKNOWLEDGE);
  }
}
