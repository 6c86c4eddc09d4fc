package io.flotilla.node.proposal;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The requests of one shard that have not been handed to the log, gathered into batches.
 *
 * <p>A connection whose requests used up an entry's budget is <i>suspended</i>: its requests wait
 * outside the batches until it has room for more replies, and then go to the end of the queue. So a
 * pipeline of costly commands lets other clients take turns, and cannot pile up replies.
 *
 * <p>Invariant: the waiting requests of a connection are in order, and either all in batches or all
 * suspended. Suspended requests do not count toward the shard's {@link Pressure}, so a client that
 * never reads holds up nobody else.
 *
 * <p>Not thread safe: the proposer's lock guards it.
 */
final class WriteQueue {
  private final ShardProposer proposer;
  private final ProposalSettings settings;
  private final Pressure pressure;
  private final LingerPolicy linger;
  private final ArrayDeque<WriteBatch> full = new ArrayDeque<>();
  private final Map<ShardStrand, List<Request>> suspended = new LinkedHashMap<>();
  private @Nullable WriteBatch gathering;

  WriteQueue(
      ShardProposer proposer, ProposalSettings settings, Pressure pressure, LingerPolicy linger) {
    this.proposer = proposer;
    this.settings = settings;
    this.pressure = pressure;
    this.linger = linger;
  }

  /**
   * Adds a request, whose bytes the shard's pressure holds, at the end. An abandoned blocking
   * command is answered instead.
   */
  void add(Request request, long nowNanos) {
    Reply abandoned = request.replyIfAbandoned();
    if (abandoned != null) {
      BatchSlice.answer(request, abandoned);
      return;
    }
    ShardStrand strand = request.strand();
    List<Request> held = suspended.isEmpty() ? null : suspended.get(strand);
    if (held != null) {
      held.add(request);
      pressure.release(request.bytes);
      return;
    }
    WriteBatch batch = gathering;
    if (batch != null
        && (batch.count >= settings.entryCommands()
            || batch.entryBytes + request.entryBytes() > settings.entryBytes())) {
      closeGathering();
      batch = null;
    }
    if (batch == null) {
      batch = new WriteBatch(proposer, nowNanos);
      gathering = batch;
    }
    batch.add(strand.lane(), request);
    linger.join(strand.inWrites);
  }

  /** Ends the batch that is being gathered, so that it leaves without a linger. */
  void closeGathering() {
    WriteBatch batch = gathering;
    if (batch != null) {
      full.add(batch);
      batch.gathered = linger.left();
      gathering = null;
    }
  }

  /** Answers the abandoned blocking commands in the batches. */
  void removeAbandoned(long nowNanos) {
    putBack(List.of(), Set.of(), nowNanos);
  }

  /** The first batch, which may still be gathering. */
  @Nullable WriteBatch peek() {
    return full.isEmpty() ? gathering : full.peek();
  }

  /** How long the first batch should still wait for more requests. */
  long lingerNanos(long nowNanos) {
    return full.isEmpty() ? linger.waitNanos(nowNanos) : 0;
  }

  /** Removes the first batch, which must exist. */
  WriteBatch remove() {
    if (full.isEmpty()) {
      closeGathering();
    }
    return full.remove();
  }

  /**
   * Puts requests back in front of all that wait, and suspends connections.
   *
   * @param first requests whose bytes the shard's pressure holds
   * @return the connections that were not suspended before
   */
  List<ShardStrand> putBack(List<Request> first, Set<ShardStrand> suspend, long nowNanos) {
    List<Request> all = new ArrayList<>(first);
    for (WriteBatch batch : removeBatches(nowNanos)) {
      all.addAll(batch.requests());
    }
    Map<ShardStrand, List<Request>> before = new LinkedHashMap<>(suspended);
    suspended.replaceAll((strand, later) -> new ArrayList<>());
    List<ShardStrand> added = new ArrayList<>();
    for (ShardStrand strand : suspend) {
      if (suspended.putIfAbsent(strand, new ArrayList<>()) == null) {
        added.add(strand);
      }
    }
    all.forEach(request -> add(request, nowNanos));
    before.forEach((strand, later) -> requireNonNull(suspended.get(strand)).addAll(later));
    closeGathering();
    return added;
  }

  /** Puts a batch of these requests in front of all others; it needs no further screening. */
  void addScreened(List<Request> requests, long nowNanos) {
    if (!requests.isEmpty()) {
      WriteBatch batch = new WriteBatch(proposer, nowNanos);
      for (Request request : requests) {
        batch.add(request.strand().lane(), request);
        linger.join(request.strand().inWrites);
      }
      batch.screened = true;
      batch.gathered = linger.left();
      full.addFirst(batch);
    }
  }

  /** Moves a suspended connection's requests to the end of the queue. */
  void resume(ShardStrand strand, long nowNanos) {
    List<Request> requests = suspended.remove(strand);
    if (requests != null) {
      for (Request request : requests) {
        pressure.hold(request.bytes);
        add(request, nowNanos);
      }
    }
  }

  /** Removes the batches that began at or before this time. */
  List<WriteBatch> removeGatheredBy(long latestNanos, long nowNanos) {
    List<WriteBatch> old = new ArrayList<>();
    for (WriteBatch batch = peek();
        batch != null && latestNanos - batch.gatheredNanos >= 0;
        batch = peek()) {
      old.add(remove());
      linger.answered(batch.gathered, nowNanos);
    }
    return old;
  }

  /** Removes everything, the suspended requests too. */
  List<WriteBatch> removeAll(long nowNanos) {
    List.copyOf(suspended.keySet()).forEach(strand -> resume(strand, nowNanos));
    return removeBatches(nowNanos);
  }

  private List<WriteBatch> removeBatches(long nowNanos) {
    closeGathering();
    List<WriteBatch> batches = new ArrayList<>(full);
    full.clear();
    for (WriteBatch batch : batches) {
      linger.answered(batch.gathered, nowNanos);
    }
    return batches;
  }
}
