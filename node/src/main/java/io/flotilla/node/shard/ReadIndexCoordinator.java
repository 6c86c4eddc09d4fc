package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.shard.readindex.ReadIndexResponse;
import io.flotilla.node.shard.readindex.ReadIndexRounds;
import io.flotilla.node.shard.readindex.ReadIndexTransport;
import io.flotilla.node.shard.readindex.ReadPoint;
import io.flotilla.node.shard.readindex.TermCheckRequest;
import io.flotilla.node.shard.readindex.TermCheckResponse;
import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Drives this node's {@link ReadIndexRounds}: queues reads and read index requests, starts rounds,
 * and dispatches the results.
 *
 * <p>A round starts from a task posted to the home loop, so that it covers one pass over all ready
 * sockets, and only for waiting groups that have no round in flight. If several connections are
 * busy, it lingers according to {@link LingerPolicy}: a round's frames cost each node about 20 to
 * 30 µs of CPU, regardless of the number of reads.
 *
 * <p>All groups share rounds: the next one waits until the last has its first confirmation. Groups
 * with slow or lost voters do not hold back the others. The wait is limited, and there is none for
 * a round that consists only of groups whose previous round exceeded that limit, or that usually
 * take several times as long as a waiting group.
 *
 * <p>Confined to the home loop.
 */
final class ReadIndexCoordinator implements ReadIndexRounds.Driver {
  /** Tick interval for in-flight rounds; below the delay before all voters are asked. */
  private static final long TICK_NANOS = 2_000_000;

  /** A group does not wait for others that usually take more than this many times as long. */
  private static final int SLOWER_FACTOR = 4;

  /** Shorter rounds are always awaited, because their differences are scheduling noise. */
  private static final long MIN_SLOW_NANOS = 1_000_000;

  /** Each round moves a group's average by the reciprocal of this toward its own duration. */
  private static final int SMOOTHING = 8;

  private final ConnectionLoop home;
  private final ReadIndexTransport peers;
  private final LongSupplier nanoTime;
  private final ProposalCounters counters;
  private final ReadIndexRounds rounds;
  private final LingerPolicy linger;
  private final List<Queue> waiting = new ArrayList<>();
  private final List<Queue> open = new ArrayList<>();

  /** The rounds that {@link #linger} counts as in flight, oldest first. */
  private final ArrayDeque<StartedRound> unfinished = new ArrayDeque<>();

  private boolean beginPosted;
  private boolean timerArmed;
  private boolean ticking;
  private boolean inResponse;

  ReadIndexCoordinator(
      NodeId self,
      long incarnation,
      ConnectionLoop home,
      ReadIndexTransport peers,
      ProposalSettings settings,
      Clocks clocks,
      ProposalCounters counters) {
    this.home = home;
    this.peers = peers;
    this.nanoTime = clocks.nanoTime();
    this.counters = counters;
    this.rounds =
        new ReadIndexRounds(
            self,
            incarnation,
            settings.roundDeadlineNanos(),
            settings.roundResendNanos(),
            ReadPoint::take,
            this);
    this.linger = new LingerPolicy(settings.readLingerNanos(), nanoTime.getAsLong());
  }

  /**
   * A round as {@link LingerPolicy} sees it: finished when all of its groups are complete, or when
   * a peer has confirmed a group in it or in a later round.
   */
  private static final class StartedRound {
    long startNanos;
    int lingerToken;
    int pendingGroups;
    boolean isWorthAwaiting;

    /** The usual duration of its fastest group. */
    long expectedNanos = Long.MAX_VALUE;
  }

  /**
   * One group's requests: those waiting for its next round and those covered by its in-flight
   * round.
   */
  static final class Queue {
    private final ShardLog log;
    private final @Nullable ShardReader reader;
    private final long readDeadlineNanos;
    private List<BatchSlice> slices = new ArrayList<>(2);
    private List<LongConsumer> callbacks = new ArrayList<>(2);
    private List<BatchSlice> inFlightSlices = List.of();
    private List<LongConsumer> inFlightCallbacks = List.of();
    private boolean isWaiting;
    private boolean isOpen;
    private boolean wasSlow;
    private long usualNanos;
    private StartedRound started = new StartedRound();

    /**
     * Creates an empty queue.
     *
     * @param reader runs the confirmed reads; null for a group that only serves read index requests
     */
    Queue(ShardLog log, @Nullable ShardReader reader, ProposalSettings settings) {
      this.log = log;
      this.reader = reader;
      this.readDeadlineNanos = settings.readDeadlineNanos();
    }

    /** Moves the waiting requests into a round. That round must not confirm later arrivals. */
    private void open(StartedRound round) {
      started = round;
      round.isWorthAwaiting |= !wasSlow;
      round.expectedNanos = Math.min(round.expectedNanos, usualNanos);
      isWaiting = false;
      isOpen = true;
      if (!slices.isEmpty()) {
        inFlightSlices = slices;
        slices = new ArrayList<>(2);
      }
      if (!callbacks.isEmpty()) {
        inFlightCallbacks = callbacks;
        callbacks = new ArrayList<>(2);
      }
    }
  }

  /** Queues reads that run once a read index is confirmed. */
  void read(Queue queue, BatchSlice slice) {
    for (int i = 0; i < slice.count; i++) {
      ShardStrand strand = slice.requests[i].strand;
      if (strand != null) {
        linger.join(strand.inReads);
      }
    }
    linger.recordActivity(nanoTime.getAsLong());
    ReadBatch.merge(queue.slices, slice);
    enqueue(queue);
  }

  /** Records that replies to confirmed reads have just been written. */
  void served() {
    linger.recordActivity(nanoTime.getAsLong());
  }

  /**
   * Requests a confirmed read index. On failure the callback receives {@link
   * ReadIndexResponse#REJECTED}.
   */
  void requestReadIndex(Queue queue, LongConsumer callback) {
    queue.callbacks.add(callback);
    enqueue(queue);
  }

  private void enqueue(Queue queue) {
    if (!queue.isWaiting) {
      queue.isWaiting = true;
      waiting.add(queue);
    }
    if (!queue.isOpen) {
      postBegin();
    }
  }

  private void postBeginIfWaiting() {
    if (!waiting.isEmpty()) {
      postBegin();
    }
  }

  private void postBegin() {
    if (!beginPosted) {
      beginPosted = true;
      home.execute(this::maybeBegin);
    }
  }

  private void maybeBegin() {
    beginPosted = false;
    long now = nanoTime.getAsLong();
    StartedRound last = unfinished.peekLast();
    if (last != null && last.isWorthAwaiting && !isOverdue(last, now) && !isTooSlow(last)) {
      return; // Its end or a tick checks again.
    }
    List<ShardLog> logs = null;
    StartedRound started = new StartedRound();
    for (int i = 0; i < waiting.size(); ) {
      Queue queue = waiting.get(i);
      if (queue.isOpen) {
        i++;
        continue;
      }
      if (logs == null) {
        long wait = linger.waitNanos(now);
        if (wait > 0) {
          armTimer(wait);
          return;
        }
        logs = new ArrayList<>(waiting.size());
      }
      waiting.remove(i);
      queue.open(started);
      open.add(queue);
      logs.add(queue.log);
    }
    if (logs == null) {
      return;
    }
    started.startNanos = now;
    started.lingerToken = linger.sent();
    started.pendingGroups = logs.size();
    unfinished.add(started);
    counters.round();
    rounds.begin(logs, now);
    peers.flush();
    if (rounds.hasPending() && !ticking) {
      ticking = true;
      home.schedule(this::tick, TICK_NANOS);
    }
  }

  private boolean isOverdue(StartedRound round, long nowNanos) {
    return nowNanos - round.startNanos >= rounds.fallbackNanos();
  }

  /** Whether the round is expected to take much longer than a group that waits for it. */
  private boolean isTooSlow(StartedRound round) {
    return round.expectedNanos > MIN_SLOW_NANOS
        && waiting.stream()
            .anyMatch(
                queue -> !queue.isOpen && round.expectedNanos > SLOWER_FACTOR * queue.usualNanos);
  }

  private void armTimer(long waitNanos) {
    if (!timerArmed) {
      timerArmed = true;
      home.schedule(
          () -> {
            timerArmed = false;
            maybeBegin();
          },
          waitNanos);
    }
  }

  private void tick() {
    ticking = false;
    rounds.tick(nanoTime.getAsLong());
    peers.flush();
    postBeginIfWaiting();
    if (rounds.hasPending()) {
      ticking = true;
      home.schedule(this::tick, TICK_NANOS);
    }
  }

  /** Handles a peer's response. */
  void onResponse(NodeId from, TermCheckResponse response) {
    inResponse = true;
    try {
      rounds.onResponse(from, response);
    } finally {
      inResponse = false;
    }
    peers.flush();
  }

  // ------------------------------------------------------------------------------ outcomes

  @Override
  public void send(NodeId to, TermCheckRequest frame) {
    counters.frameSent();
    peers.sendTermCheck(to, frame);
  }

  @Override
  public void confirmed(ShardLog log, long term, long readIndex) {
    Queue queue = close(log, inResponse);
    List<BatchSlice> slices = queue.inFlightSlices;
    List<LongConsumer> callbacks = queue.inFlightCallbacks;
    queue.inFlightSlices = List.of();
    queue.inFlightCallbacks = List.of();
    long now = nanoTime.getAsLong();
    counters.readIndexTime().record(now - queue.started.startNanos);
    if (!slices.isEmpty() && queue.reader != null) {
      ReadBatch batch = new ReadBatch(slices, readIndex, now + queue.readDeadlineNanos, true);
      counters.confirmed(batch.count());
      queue.reader.read(batch);
    }
    for (LongConsumer callback : callbacks) {
      callback.accept(readIndex);
    }
  }

  @Override
  public void failed(ShardLog log, Failure cause) {
    Queue queue = close(log, false);
    List<BatchSlice> slices = queue.inFlightSlices;
    List<LongConsumer> callbacks = queue.inFlightCallbacks;
    queue.inFlightSlices = List.of();
    queue.inFlightCallbacks = List.of();
    for (BatchSlice slice : slices) {
      counters.unconfirmed(slice.count);
      slice.setOutcome(cause);
      slice.deliver();
    }
    for (LongConsumer callback : callbacks) {
      callback.accept(ReadIndexResponse.REJECTED);
    }
  }

  /** Ends the group's round. Requests that arrived meanwhile may start the next one. */
  private Queue close(ShardLog log, boolean confirmedByPeer) {
    for (int i = 0; i < open.size(); i++) {
      Queue queue = open.get(i);
      if (queue.log.equals(log)) {
        open.remove(i);
        queue.isOpen = false;
        long now = nanoTime.getAsLong();
        StartedRound round = queue.started;
        queue.wasSlow = isOverdue(round, now);
        round.pendingGroups--;
        if (confirmedByPeer) {
          long took = Math.min(now - round.startNanos, rounds.fallbackNanos());
          queue.usualNanos += (took - queue.usualNanos) / SMOOTHING;
          while (unfinished.contains(round)) {
            linger.completed(unfinished.remove().lingerToken, now);
          }
        } else if (round.pendingGroups == 0 && unfinished.remove(round)) {
          linger.completed(round.lingerToken, now);
        }
        postBeginIfWaiting();
        return queue;
      }
    }
    throw new AssertionError("no round in flight for group " + log.group());
  }
}
