package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.node.shard.readindex.ReadIndexRequest;
import io.flotilla.node.shard.readindex.ReadIndexResponse;
import io.flotilla.node.shard.readindex.ReadIndexTransport;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * Serves linearizable reads on a follower: it requests a confirmed read index from the leader,
 * waits until that index is applied, and reads (docs/internals/replication.md#reads).
 *
 * <p>A shard has at most one request in flight. Reads that arrive meanwhile wait for the next
 * request, whose index is confirmed after it is sent. Without a response, the request is resent to
 * the current presumed leader until the deadline. If this replica is the leader, the reads take the
 * leader's path.
 *
 * <p>Confined to the home loop.
 */
final class ReplicaReads {
  private final ShardLog log;
  private final ShardReader reader;
  private final ReadIndexCoordinator rounds;
  private final ReadIndexCoordinator.Queue queue;
  private final ReadIndexTransport peers;
  private final long incarnation;
  private final LongSupplier numbers;
  private final LongSupplier nanoTime;
  private final ProposalSettings settings;
  private final ProposalCounters counters;

  private List<BatchSlice> waiting = new ArrayList<>(2);
  private List<BatchSlice> inFlight = List.of();
  private long number;
  private long sentNanos;
  private long deadlineNanos;
  private boolean closed;

  ReplicaReads(
      ShardLog log,
      ShardReader reader,
      ReadIndexCoordinator rounds,
      ReadIndexCoordinator.Queue queue,
      ReadIndexTransport peers,
      long incarnation,
      LongSupplier numbers,
      Clocks clocks,
      ProposalSettings settings,
      ProposalCounters counters) {
    this.log = log;
    this.reader = reader;
    this.rounds = rounds;
    this.queue = queue;
    this.peers = peers;
    this.incarnation = incarnation;
    this.numbers = numbers;
    this.nanoTime = clocks.nanoTime();
    this.settings = settings;
    this.counters = counters;
  }

  void read(BatchSlice slice) {
    if (log.isLeader()) {
      rounds.read(queue, slice);
      return;
    }
    ReadBatch.merge(waiting, slice);
    maybeSendRequest();
  }

  private void maybeSendRequest() {
    if (!inFlight.isEmpty() || waiting.isEmpty()) {
      return;
    }
    inFlight = waiting;
    waiting = new ArrayList<>(2);
    number = numbers.getAsLong();
    deadlineNanos = nanoTime.getAsLong() + settings.roundDeadlineNanos();
    sendRequest();
  }

  private void sendRequest() {
    if (closed) {
      fail(ProposalFailures.failure(Proposal.Rejection.CLOSED, null));
      return;
    }
    sentNanos = nanoTime.getAsLong();
    LeaderHint leader = log.leader();
    if (leader == null || leader.node().equals(log.self())) {
      fail(new Failure.NotLeader(leader));
      return;
    }
    peers.requestReadIndex(leader.node(), new ReadIndexRequest(incarnation, number, log.group()));
    peers.flush();
  }

  /** Handles the leader's response; ignores it if it matches no pending request. */
  void onResponse(ReadIndexResponse response) {
    if (inFlight.isEmpty() || response.number() != number) {
      return;
    }
    if (response.index() == ReadIndexResponse.REJECTED) {
      fail(new Failure.NotLeader(log.leader()));
      return;
    }
    ReadBatch batch =
        new ReadBatch(
            inFlight, response.index(), nanoTime.getAsLong() + settings.readDeadlineNanos(), false);
    inFlight = List.of();
    counters.confirmed(batch.count());
    reader.read(batch);
    maybeSendRequest();
  }

  private void fail(Failure cause) {
    List<BatchSlice> failed = inFlight;
    inFlight = List.of();
    for (BatchSlice slice : failed) {
      counters.unconfirmed(slice.count);
      slice.setOutcome(cause);
      slice.deliver();
    }
    maybeSendRequest();
  }

  /**
   * Fails the waiting reads and all later ones, because a closed replica gets no responses and no
   * ticks.
   */
  void close() {
    closed = true;
    fail(ProposalFailures.failure(Proposal.Rejection.CLOSED, null));
  }

  /** Called periodically to resend the request or time it out. */
  void tick(long nowNanos) {
    if (inFlight.isEmpty()) {
      return;
    }
    if (nowNanos - deadlineNanos >= 0) {
      fail(new Failure.Unconfirmed("the shard's leader did not respond in time"));
    } else if (nowNanos - sentNanos >= settings.roundResendNanos()) {
      sendRequest();
    }
  }
}
