package io.flotilla.node.shard;

import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the shards that this node leads propose their small batches together, in <i>rounds</i>
 * (decision 0017). The entries of a round share socket writes, and one {@link LingerPolicy} counts
 * the connections of all shards, because a client's next key usually belongs to another shard.
 *
 * <pre>
 *   shards wait ── the last round has ended and the linger is over ──▶ each proposes one batch
 *        ▲                                                                     │
 *        └──────── all those batches have completed, or the round is overdue ──┘
 * </pre>
 *
 * <p><b>Isolation.</b> A round is overdue after a few times as long as its first batch took. A late
 * shard then stays outside the gate until a batch completes within the longest round, which none
 * does with a slow disk or distant followers. A shard that is late while others are on time, or is
 * regularly slower than most, stays outside for many times as long as it delayed them, which bounds
 * the share of time that it can cost them. A shard outside the gate lingers by itself, as does a
 * node's only leader. A round of slow shards alone has no faster batch to compare with, so until
 * its first batch completes, it is judged by the usual duration of the fastest waiting shard.
 *
 * <p>The gate only delays proposals, so no guarantee depends on it.
 *
 * <p>Thread-safe. Its monitor is acquired under a proposer's lock, and is never held while a
 * proposer is called. Rounds start on the home loop, after the tasks that are queued there, so that
 * one round covers a whole pass over the sockets. A node's only busy connection proposes on its own
 * loop instead, which saves it a thread handoff.
 */
final class WriteGate {
  private static final Logger log = LoggerFactory.getLogger(WriteGate.class);

  /** A round is overdue after this many times as long as its first batch, or a waiting shard's. */
  private static final int OVERDUE_FACTOR = 4;

  /** Shorter delays are scheduling noise, however fast rounds are. */
  private static final long MIN_ROUND_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

  /** The longest that shards wait for a round, however slow rounds are. */
  private static final long MAX_ROUND_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /** A shard is slow if its batches take longer than a round's median by this share on average. */
  private static final double MAX_LAG = 0.25;

  /** A late or slow shard stays outside for this many times as long as it delayed a round. */
  private static final int EXCLUSION_FACTOR = 20;

  /** Each round moves an average by the reciprocal of this toward its own value. */
  private static final int SMOOTHING = 8;

  private final ConnectionLoop home;
  private final LongSupplier nanoTime;
  private final boolean enabled;

  // All fields below are guarded by this.
  private final LingerPolicy linger;
  private final Map<ConnectionListener, LingerPolicy.Participant> connections = new WeakHashMap<>();
  private List<Member> waiting = new ArrayList<>();

  /** The members whose batches of the current round have not completed. */
  private final List<Member> inFlight = new ArrayList<>();

  private int leaders;
  private boolean roundActive;
  private boolean proposing;
  private long roundStartNanos;
  private int completions;

  /** How long the round's first batch took, and the batch that completed its first half. */
  private long firstNanos;

  private long medianNanos;

  private boolean checkPosted;
  private boolean timerArmed;
  private long timerDueNanos;

  WriteGate(ConnectionLoop home, ProposalSettings settings, LongSupplier nanoTime) {
    this.home = home;
    this.nanoTime = nanoTime;
    // Several entries in flight suit long round trips, for which shards must not wait for others.
    this.enabled = settings.entriesInFlight() == 1 || settings.hasAutomaticWindow();
    this.linger = new LingerPolicy(settings.lingerNanos(), nanoTime.getAsLong());
  }

  /**
   * Adds a shard.
   *
   * @param propose proposes the shard's batch if it is due; runs on the home loop
   */
  Member newMember(Runnable propose) {
    return new Member(propose, nanoTime.getAsLong());
  }

  /** One shard's side of the gate. */
  final class Member {
    private final Runnable propose;

    // Guarded by the gate.
    private boolean leading;
    private boolean isWaiting;
    private boolean permitted;
    private boolean late;
    private long excludedUntilNanos;
    private long usualLagNanos;

    /** The average duration of the shard's batches. */
    private long usualNanos = MAX_ROUND_NANOS / OVERDUE_FACTOR;

    private Member(Runnable propose, long nowNanos) {
      this.propose = propose;
      this.excludedUntilNanos = nowNanos;
    }

    void setLeading(boolean nowLeading) {
      synchronized (WriteGate.this) {
        if (leading != nowLeading) {
          leading = nowLeading;
          leaders += nowLeading ? 1 : -1;
        }
      }
    }

    /** Whether the shard's small batches go through the gate now. */
    boolean isGated(long nowNanos) {
      synchronized (WriteGate.this) {
        return enabled && leading && leaders > 1 && !late && nowNanos - excludedUntilNanos >= 0;
      }
    }

    /** Records that these requests have joined the shard's open batch, which is small. */
    void joined(BatchSlice slice, long nowNanos) {
      synchronized (WriteGate.this) {
        if (!isGated(nowNanos)) {
          return;
        }
        for (int i = 0; i < slice.count; i++) {
          if (slice.requests[i].mayBeDelayed()) {
            continue; // No further request follows its reply.
          }
          ShardStrand strand = slice.requests[i].strand();
          if (strand.atGate == null) {
            strand.atGate =
                connections.computeIfAbsent(strand.listener, c -> new LingerPolicy.Participant());
          }
          linger.join(strand.atGate);
        }
        linger.recordActivity(nowNanos);
      }
    }

    /** Records that replies have just been written, so their connections may send again soon. */
    void served(long nowNanos) {
      synchronized (WriteGate.this) {
        if (isGated(nowNanos)) {
          linger.recordActivity(nowNanos);
        }
      }
    }

    /** Whether the shard may propose a batch now. If not, the next round calls it. */
    boolean mayPropose() {
      synchronized (WriteGate.this) {
        if (permitted || (hasSingleConnection() && !home.isOnLoop())) {
          return true;
        }
        if (!isWaiting) {
          isWaiting = true;
          waiting.add(this);
        }
        postCheck();
        return false;
      }
    }

    /** Records that the shard proposes the batch that {@link #mayPropose} allowed. */
    void proposed(long nowNanos) {
      synchronized (WriteGate.this) {
        if (permitted) {
          permitted = false;
          inFlight.add(this);
        } else if (hasSingleConnection()) {
          if (roundActive) { // The connection's pipeline spans shards.
            linger.clearOpenBatch();
          } else {
            startRound(nowNanos);
            inFlight.add(this);
          }
        }
      }
    }

    /** Records that the shard's batch is no longer in flight, whether or not it was in a round. */
    void completed(long proposedNanos, long nowNanos) {
      synchronized (WriteGate.this) {
        late = nowNanos - proposedNanos > MAX_ROUND_NANOS;
        usualNanos +=
            ((late ? MAX_ROUND_NANOS : nowNanos - proposedNanos) - usualNanos) / SMOOTHING;
        if (!inFlight.remove(this)) {
          return;
        }
        long took = nowNanos - roundStartNanos;
        if (completions++ == 0) {
          firstNanos = took;
          postCheck(); // The round may now be overdue sooner.
        }
        if (completions <= inFlight.size() + 1) {
          medianNanos = took;
        }
        recordLag(took - medianNanos, nowNanos);
        if (inFlight.isEmpty() && !proposing) {
          endRound(nowNanos);
        }
      }
    }

    private void recordLag(long lagNanos, long nowNanos) {
      usualLagNanos += (lagNanos - usualLagNanos) / SMOOTHING;
      if (Math.min(lagNanos, usualLagNanos) > MAX_LAG * medianNanos) {
        excludedUntilNanos = nowNanos + EXCLUSION_FACTOR * Math.min(lagNanos, MAX_ROUND_NANOS);
      }
    }
  }

  private boolean hasSingleConnection() {
    return waiting.isEmpty() && linger.hasSingleConnection();
  }

  /** The usual duration of the fastest of these members; 0 if there are none. */
  private static long fastestNanos(List<Member> members) {
    return members.stream().mapToLong(member -> member.usualNanos).min().orElse(0);
  }

  private void postCheck() {
    if (!checkPosted && !waiting.isEmpty()) {
      checkPosted = true;
      home.execute(() -> {
        synchronized (this) {
          checkPosted = false;
        }
        maybeStartRound();
      });
    }
  }

  private void maybeStartRound() {
    List<Member> members = takeDueMembers();
    if (members.isEmpty()) {
      return;
    }
    for (Member member : members) {
      try {
        member.propose.run();
      } catch (RuntimeException | Error e) {
        log.error("a shard failed unexpectedly to propose its writes. Report this as a bug", e);
      }
    }
    synchronized (this) {
      proposing = false;
      members.forEach(member -> member.permitted = false);
      if (inFlight.isEmpty()) {
        endRound(nanoTime.getAsLong());
      }
    }
  }

  /** Starts a round and returns its members if one is due; otherwise arms the timer. */
  private synchronized List<Member> takeDueMembers() {
    if (waiting.isEmpty()) {
      return List.of();
    }
    long now = nanoTime.getAsLong();
    if (roundActive) {
      long expected = completions > 0 ? firstNanos : fastestNanos(waiting);
      long limit = Math.clamp(OVERDUE_FACTOR * expected, MIN_ROUND_NANOS, MAX_ROUND_NANOS);
      long remaining = roundStartNanos + limit - now;
      boolean willBeOverdue = completions == 0 && fastestNanos(inFlight) > limit;
      if (remaining > 0 && !willBeOverdue) {
        armTimer(remaining, now);
        return List.of();
      }
      excludeLateMembers(limit, now);
      endRound(now); // No linger follows, because the missing connections wait for late shards.
    } else {
      long wait = linger.waitNanos(now);
      if (wait > 0) {
        armTimer(wait, now);
        return List.of();
      }
    }
    List<Member> members = waiting;
    waiting = new ArrayList<>();
    for (Member member : members) {
      member.isWaiting = false;
      member.permitted = true;
    }
    startRound(now);
    proposing = true;
    return members;
  }

  private void startRound(long nowNanos) {
    var unused = linger.sent();
    roundActive = true;
    completions = 0;
    roundStartNanos = nowNanos;
  }

  private void excludeLateMembers(long waitedNanos, long nowNanos) {
    for (Member member : inFlight) {
      member.late = true;
      if (completions > 0) { // Otherwise the cause is probably the node's, such as a slow fsync.
        member.excludedUntilNanos = nowNanos + EXCLUSION_FACTOR * waitedNanos;
      }
    }
    inFlight.clear();
  }

  private void endRound(long nowNanos) {
    roundActive = false;
    linger.completedAll(nowNanos);
    postCheck();
  }

  /** Timers cannot be canceled, so a new one is needed only for an earlier time. */
  private void armTimer(long delayNanos, long nowNanos) {
    long due = nowNanos + delayNanos;
    if (timerArmed && due - timerDueNanos >= 0) {
      return;
    }
    timerArmed = true;
    timerDueNanos = due;
    home.schedule(
        () -> {
          synchronized (this) {
            timerArmed &= timerDueNanos != due;
          }
          maybeStartRound();
        },
        delayNanos);
  }
}
