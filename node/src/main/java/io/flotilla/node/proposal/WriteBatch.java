package io.flotilla.node.proposal;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.reply.Reply;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Commands of many connections on their way to one log entry: gathered, sealed with a number and
 * the leader's time, proposed, and settled once.
 *
 * <pre>
 *   gathering ──seal──► handed to the log ──► applied      the replies
 *       │                     │    ├─────────► refused,
 *       │                     │    │           overtaken    certainly not done
 *       │                     │    └─────────► deadline     Unknown; a later outcome is not told
 *       └──► leadership lost, waited too long               certainly not done
 * </pre>
 *
 * <p>The parsed commands stay beside the entry, so the leader does not parse its own bytes again,
 * and the riding reads, which are not in the bytes, find their place.
 *
 * <p>Threads: the proposer's lock guards it until it is sealed; then one thread at a time has it,
 * and {@link #settled}, guarded by that lock, decides whose outcome counts.
 */
final class WriteBatch implements Proposal {
  private static final int HEADER_BYTES = 104;

  private final ShardProposer proposer;
  final long gatheredNanos;
  final List<BatchSlice> shares = new ArrayList<>(2);
  int count;
  long entryBytes;
  private boolean hasReads;

  /** Whether the leader has estimated that it fits, which it does below feature level 3. */
  boolean screened;

  private @Nullable BatchId id;
  private Entry.@Nullable Batch entry;
  private @Nullable ByteBuffer encoded;
  long deadlineNanos;

  /** When it was handed to the log, and when its place in flight was free again. */
  long proposedNanos;

  long landedNanos;

  /** Where it stands in the log; set when it is applied. */
  long index;

  /** What {@link LingerPolicy} wants back when the batch is answered. */
  int gathered;

  /** Whether it still takes one of the places in flight; guarded by the proposer's lock. */
  boolean inFlight;

  /** Whether its requests have been told an outcome; guarded by the proposer's lock. */
  boolean settled;

  WriteBatch(ShardProposer proposer, long nowNanos) {
    this.proposer = proposer;
    this.gatheredNanos = nowNanos;
  }

  /** Adds a request to the share of its lane. */
  void add(LoopBatcher lane, Request request) {
    BatchSlice share = null;
    for (int i = shares.size() - 1; i >= 0 && share == null; i--) {
      if (shares.get(i).lane == lane) {
        share = shares.get(i);
      }
    }
    if (share == null) {
      share = new BatchSlice(lane);
      shares.add(share);
    }
    share.add(request);
    count++;
    hasReads |= request.kind != Request.Kind.WRITE;
    entryBytes += request.entryBytes();
  }

  /** The request of the item at this place. */
  Request request(int place) {
    int left = place;
    for (BatchSlice share : shares) {
      if (left < share.count) {
        return share.requests[left];
      }
      left -= share.count;
    }
    throw new IndexOutOfBoundsException(this + " has no item " + place);
  }

  /** The requests in the order of their items. */
  List<Request> requests() {
    List<Request> all = new ArrayList<>(count);
    for (BatchSlice share : shares) {
      all.addAll(Arrays.asList(share.requests).subList(0, share.count));
    }
    return all;
  }

  /** The connections that have a request in it. */
  Set<ShardStrand> strands() {
    Set<ShardStrand> strands = new HashSet<>();
    requests().forEach(request -> strands.add(request.strand()));
    return strands;
  }

  /** Marks the reads that a write of their connection follows, and logs the costly ones. */
  private void markReads(boolean hasBudget) {
    Set<ShardStrand> writers = new HashSet<>();
    for (Request request : requests().reversed()) {
      if (request.kind == Request.Kind.WRITE) {
        writers.add(request.strand());
      } else {
        request.precedesWrite = writers.contains(request.strand());
        request.isLoggedRead = hasBudget && request.precedesWrite && request.mayLogRead();
      }
    }
  }

  /** Gives it its name, and closes it: from here on no request joins. */
  void name(BatchId name) {
    id = name;
  }

  /** Makes the entry; it has a budget from feature level 3 on. */
  void seal(long stampMillis, @Nullable EntryBudget budget) {
    if (hasReads) {
      markReads(budget != null);
    }
    Item[] items = new Item[count];
    int at = 0;
    for (BatchSlice share : shares) {
      for (int i = 0; i < share.count; i++) {
        items[at++] = share.requests[i].item();
      }
    }
    Entry.Batch sealed =
        new Entry.Batch(requireNonNull(id), stampMillis, Arrays.asList(items), budget);
    ByteSink sink = new ByteSink((int) Math.min(Integer.MAX_VALUE / 2, HEADER_BYTES + entryBytes));
    EntryCodec.encode(sealed, sink);
    entry = sealed;
    encoded = ByteBuffer.wrap(sink.array(), 0, sink.size()).asReadOnlyBuffer();
  }

  long number() {
    return requireNonNull(id).number();
  }

  /** The entry with the riding reads at their places. */
  Entry.Batch batch() {
    if (entry == null) {
      throw new IllegalStateException("not sealed");
    }
    return entry;
  }

  /** Gives every share its replies and sends it home. */
  void answer(Reply[] replies) {
    int first = 0;
    for (BatchSlice share : shares) {
      share.index = index;
      share.settle(replies, first);
      first += share.count;
    }
    goBack();
  }

  /** Gives every share the failure and sends it home. */
  void fail(Failure why) {
    for (BatchSlice share : shares) {
      share.settle(why);
    }
    goBack();
  }

  private void goBack() {
    for (BatchSlice share : shares) {
      share.lane.loop.execute(share);
    }
  }

  // ------------------------------------------------------------------------------ Proposal

  @Override
  public ByteBuffer entry() {
    if (encoded == null) {
      throw new IllegalStateException("not sealed");
    }
    return encoded;
  }

  @Override
  public void refused(Refusal why) {
    proposer.refused(this, why);
  }

  @Override
  public void unknown(String why) {
    proposer.unknown(this);
  }

  @Override
  public void overtaken() {
    proposer.overtaken(this);
  }

  /** Short, and free of users' bytes. */
  @Override
  public String toString() {
    return "batch " + (id == null ? "without a name" : id.number()) + " of " + count + " commands";
  }
}
