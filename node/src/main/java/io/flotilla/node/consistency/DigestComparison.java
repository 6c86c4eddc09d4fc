package io.flotilla.node.consistency;

import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.statemachine.ids.NodeId;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Compares the digests of one CHECK to determine whether the replicas agree and which differ from a
 * majority. Has no side effects.
 *
 * <p>A replica is <em>outvoted</em> if a strict majority of all voters, counting those that did not
 * respond, reported one identical digest that differs from its own. Outvoted replicas are therefore
 * always a minority. Unclear cases never outvote a replica: a membership change in progress, a
 * non-voting replica, and digests from a different version, which may encode equal states
 * differently.
 *
 * @param voters the group's voters; other nodes' digests are ignored
 * @param byNode the digest of each node that responded
 */
record DigestComparison(Voters voters, Map<NodeId, VersionedDigest> byNode) {
  /** A replica's digest and the Flotilla version that computed it. */
  record VersionedDigest(String digest, String version) {}

  /** Result of a CHECK. */
  enum Outcome {
    /** All voters reported the same digest. */
    AGREED,
    /** Some voters did not respond, and the rest reported the same digest. */
    INCOMPLETE,
    /** Two voters reported different digests. */
    DISAGREED
  }

  DigestComparison {
    byNode = Map.copyOf(byNode);
  }

  Outcome outcome() {
    Set<String> digests = new HashSet<>();
    int responded = 0;
    for (NodeId voter : voters.current()) {
      VersionedDigest reported = byNode.get(voter);
      if (reported != null) {
        digests.add(reported.digest);
        responded++;
      }
    }
    if (digests.size() > 1) {
      return Outcome.DISAGREED;
    }
    return responded > 0 && responded == voters.current().size()
        ? Outcome.AGREED
        : Outcome.INCOMPLETE;
  }

  boolean isOutvoted(NodeId voter) {
    return !opposingMajority(voter).isEmpty();
  }

  /** Returns all outvoted voters, sorted. */
  Set<NodeId> outvoted() {
    Set<NodeId> outvoted = new TreeSet<>(voters.current());
    outvoted.removeIf(voter -> !isOutvoted(voter));
    return outvoted;
  }

  /**
   * Returns the majority that agrees on a digest different from this voter's, sorted; empty if
   * there is none.
   */
  Set<NodeId> opposingMajority(NodeId voter) {
    VersionedDigest own = byNode.get(voter);
    if (own == null || !voters.old().isEmpty() || !voters.current().contains(voter)) {
      return Set.of();
    }
    for (VersionedDigest other : byNode.values()) {
      if (!other.digest.equals(own.digest) && other.version.equals(own.version)) {
        Set<NodeId> same = new TreeSet<>(voters.current());
        same.removeIf(each -> !isSame(byNode.get(each), other));
        if (2 * same.size() > voters.current().size()) {
          return same;
        }
      }
    }
    return Set.of();
  }

  private static boolean isSame(@Nullable VersionedDigest one, VersionedDigest other) {
    return other.equals(one);
  }
}
