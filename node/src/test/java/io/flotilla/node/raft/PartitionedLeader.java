package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.statemachine.ids.NodeId;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The classic stale read scenario: the leader is partitioned, the others elect a new leader that
 * acknowledges a write, and then a client that knows of that write reads from the old leader.
 * Returning the old value is a stale read.
 *
 * <pre>
 *   old leader   ──write a──read a──✂────────────────────────── read? ── a is stale; an error or no reply is correct
 *   the others                      ✂──elect──write b, acknowledged
 * </pre>
 *
 * <p>Each read path that claims to be linearizable is tested through a {@link Register}. The
 * servers must run with {@link RaftCluster#stable}, so that the old leader cannot step down before
 * the read.
 */
public final class PartitionedLeader {
  /** The second read would reveal a leadership confirmation left over from the first. */
  private static final int READS = 2;

  private static final String OLD_VALUE = "before";

  /** The value that the new leader acknowledges. */
  static final String NEW_VALUE = "after";

  private PartitionedLeader() {}

  /** A cluster's register, written and read at a node of the caller's choice. */
  public interface Register {
    /** Waits for a leader that is ready to serve and is not this node. */
    NodeId leaderOtherThan(@Nullable NodeId not);

    /** Whether the node considers itself the leader. */
    boolean leads(NodeId node);

    /** Writes at the node; whether the write was acknowledged. */
    boolean write(NodeId at, String value);

    /** Reads at the node and waits for the outcome; null if the read failed. */
    @Nullable String read(NodeId at);
  }

  /**
   * The old leader's read results after another leader acknowledged the new value.
   *
   * @param stale reads that returned the old value
   * @param current reads that returned the new value
   * @param failed failed reads
   */
  public record ReadResults(int stale, int current, int failed) {}

  /** Runs the scenario once. */
  public static ReadResults run(Register register, Firewall firewall, List<NodeId> nodes) {
    NodeId old = register.leaderOtherThan(null);
    assertThat(register.write(old, OLD_VALUE)).as("the first write at %s", old).isTrue();
    for (int i = 0; i < 3; i++) {
      await("a read before the partition").until(() -> OLD_VALUE.equals(register.read(old)));
    }
    firewall.isolate(old, nodes);
    try {
      NodeId next = register.leaderOtherThan(old);
      assertThat(register.write(next, NEW_VALUE))
          .as("the write at the new leader %s", next)
          .isTrue();
      int stale = 0;
      int current = 0;
      int failed = 0;
      for (int i = 0; i < READS; i++) {
        assertThat(register.leads(old)).as("the old leader still believes that it leads").isTrue();
        String result = register.read(old);
        if (OLD_VALUE.equals(result)) {
          stale++;
        } else if (NEW_VALUE.equals(result)) {
          current++;
        } else {
          failed++;
        }
      }
      return new ReadResults(stale, current, failed);
    } finally {
      firewall.heal();
    }
  }
}
