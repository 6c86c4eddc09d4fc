package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.GroupId;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Lets an origin wait until it has the invalidations of all writes that have been acknowledged.
 *
 * <p>A leader relays a write's keys before it replies to the writer, and a link keeps its messages
 * in order. One round trip to each leader is therefore enough, and writers never wait. One round is
 * in flight, and all callers that arrive meanwhile share the next.
 *
 * <p>If a leader does not respond, all keys are invalidated instead, and later rounds do not wait
 * for it until it sends something.
 *
 * <p>Confined to the home loop.
 */
final class InvalidationBarrier {
  /** Two seconds, in which a failed leader has normally been replaced. */
  static final int TIMEOUT_TICKS = 8;

  /** Sends the requests of a round. */
  interface Leaders {
    /** Asks the shard's leader to return this number; returns false if there is no link to it. */
    boolean requestEcho(GroupId group, long round);
  }

  private final Supplier<List<GroupId>> groups;
  private final Leaders leaders;
  private final Consumer<GroupId> invalidateAll;
  private final Set<GroupId> awaited = new HashSet<>();
  private final Set<GroupId> silent = new HashSet<>();
  private List<Runnable> current = List.of();
  private List<Runnable> next = new ArrayList<>();
  private long round;
  private int ticks;

  InvalidationBarrier(
      Supplier<List<GroupId>> groups, Leaders leaders, Consumer<GroupId> invalidateAll) {
    this.groups = groups;
    this.leaders = leaders;
    this.invalidateAll = invalidateAll;
  }

  /** Runs the task after a round that starts now or later. The task must not call this barrier. */
  void afterRound(Runnable task) {
    next.add(task);
    advance();
  }

  void onEcho(GroupId group, long echoedRound) {
    onMessage(group);
    if (echoedRound == round && awaited.remove(group)) {
      advance();
    }
  }

  /** Records that the shard's leader responds. */
  void onMessage(GroupId group) {
    silent.remove(group);
  }

  /** Stops waiting for a shard whose keys have been invalidated because its link has changed. */
  void onLinkChanged(GroupId group) {
    onEcho(group, round);
  }

  /** Repeats the open requests, because a node ignores them until it leads. */
  void tick() {
    if (awaited.isEmpty()) {
      return;
    }
    if (++ticks < TIMEOUT_TICKS) {
      List.copyOf(awaited).forEach(group -> leaders.requestEcho(group, round));
    } else {
      awaited.forEach(invalidateAll);
      silent.addAll(awaited);
      awaited.clear();
      advance();
    }
  }

  private void advance() {
    while (awaited.isEmpty()) {
      current.forEach(Runnable::run);
      current = next;
      next = new ArrayList<>();
      if (current.isEmpty()) {
        return;
      }
      round++;
      ticks = 0;
      for (GroupId group : groups.get()) {
        if (leaders.requestEcho(group, round) && !silent.contains(group)) {
          awaited.add(group);
        }
      }
    }
  }
}
