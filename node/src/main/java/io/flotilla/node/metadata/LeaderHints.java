package io.flotilla.node.metadata;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/**
 * Best-effort cache of each group's leader, in which the highest term wins
 * (docs/internals/cluster.md#metadata-group).
 *
 * <p>Hints come from the local replica, from peers' frames and from rejections, so a router learns
 * of a failover without the metadata group. A hint may be wrong; the named node verifies its own
 * leadership. A node that rejected a request at some term is not returned again for that term,
 * unless it confirms its leadership itself. A newer term also restores a leader.
 *
 * <p>Thread-safe. Listeners run on the thread that delivered the hint and must not block.
 */
public final class LeaderHints {
  /** Listener for leader changes. */
  public interface Listener {
    /** Called when the group's presumed leader changes to the hint's node. */
    void leaderChanged(GroupId group, LeaderHint hint);

    /** Called when this node's replica becomes the group's leader and is ready to serve. */
    default void leaderReady(GroupId group) {}
  }

  private record Known(long term, @Nullable LeaderHint hint) {}

  private final ConcurrentMap<GroupId, Known> known = new ConcurrentHashMap<>();
  private final List<Listener> listeners = new CopyOnWriteArrayList<>();

  /** Calls the listener at every change from now on. */
  public void subscribe(Listener listener) {
    listeners.add(listener);
  }

  /**
   * Returns the leader to redirect clients to; null if none is known or the known one has rejected
   * a request.
   */
  public @Nullable LeaderHint leader(GroupId group) {
    Known k = known.get(group);
    return k == null ? null : k.hint;
  }

  /** Returns the highest known term of the group; -1 if none. */
  public long term(GroupId group) {
    Known k = known.get(group);
    return k == null ? -1 : k.term;
  }

  /**
   * Offers a second-hand hint, which is accepted only if its term is higher than all previous ones.
   */
  public void offer(GroupId group, LeaderHint hint) {
    accept(group, hint, false);
  }

  /**
   * Records a node's own report that it leads at this term. Also accepted at the current term,
   * after an early rejection.
   */
  public void confirmed(GroupId group, LeaderHint hint) {
    accept(group, hint, true);
  }

  /**
   * Notifies listeners that this node's replica is leader and ready, so that waiting requests can
   * retry.
   */
  public void ready(GroupId group) {
    for (Listener listener : listeners) {
      listener.leaderReady(group);
    }
  }

  /**
   * Records that the node is not (or not yet) leader at this term, so that no client is redirected
   * there for this term.
   */
  public void rejected(GroupId group, LeaderHint hint) {
    known.compute(
        group,
        (g, old) -> {
          if (old == null || hint.term() > old.term) {
            return new Known(hint.term(), null);
          }
          boolean sameLeader = old.hint != null && old.hint.node().equals(hint.node());
          return hint.term() == old.term && sameLeader ? new Known(old.term, null) : old;
        });
  }

  private void accept(GroupId group, LeaderHint hint, boolean firstHand) {
    boolean[] changed = {false};
    known.compute(
        group,
        (g, old) -> {
          changed[0] =
              old == null
                  || hint.term() > old.term
                  || (firstHand && hint.term() == old.term && old.hint == null);
          return changed[0] ? new Known(hint.term(), hint) : old;
        });
    if (changed[0]) {
      for (Listener listener : listeners) {
        listener.leaderChanged(group, hint);
      }
    }
  }
}
