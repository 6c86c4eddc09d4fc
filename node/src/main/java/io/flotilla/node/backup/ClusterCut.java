package io.flotilla.node.backup;

import io.flotilla.proto.admin.SlotRange;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.proto.nodes.CutRequest;
import io.flotilla.proto.nodes.MakeCutResponse;
import io.flotilla.statemachine.bytes.HashSlot;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * All shards as they were at one moment.
 *
 * <pre>
 *   a replica of each shard   ── appoint ──────────────────────────── CHECK applied: state kept ── count ─▶
 *   the leader of each shard  ────────── hold ─┐               ┌─ CHECK, then what was held back
 *                                              └─ all hold ────┘
 *                                                 ▲ the moment
 * </pre>
 *
 * <p><b>Why this is exact.</b> Between its hold and its CHECK no leader proposes a client's write,
 * and there is a moment at which all hold. What was acknowledged before that moment is in its
 * shard's log before the CHECK, so it is in the cut. A write that is in the cut was proposed before
 * the moment; so whatever had been acknowledged when its client made it is in the cut too, on
 * whatever shard. A CHECK of another term than the hold's proves nothing: somebody else may have
 * led in between, and the cut is given up.
 *
 * <p>The replica is a follower where there is one, so that reading it is no leader's work.
 */
final class ClusterCut {
  /**
   * How long writes are held at most: a tenth of what it takes until clients that wait for their
   * replies become uneasy. It takes some milliseconds where nothing is wrong.
   */
  private static final Duration HOLD = Duration.ofMillis(500);

  private static final Duration NO_HOLD = Duration.ZERO;

  /** A tenth of the time after which a node forgets a cut. */
  private static final Duration REMIND = Duration.ofMinutes(1);

  private final MetadataState state;
  private final CutNodes nodes;
  private final ExecutorService executor;
  private final List<Part> parts = new ArrayList<>();
  private long cutMillis;
  private long remindedMillis;

  /** One shard's. */
  static final class Part {
    final Shard shard;
    final Node leader;
    final Node exporter;
    final CutRequest request;
    volatile CutCount count = CutCount.getDefaultInstance();
    private long term;

    Part(Shard shard, Node leader, Node exporter, CutRequest request) {
      this.shard = shard;
      this.leader = leader;
      this.exporter = exporter;
      this.request = request;
    }
  }

  /**
   * A cut that is not made yet.
   *
   * @param leaders who leads a shard as far as is known, by id; null for nobody
   * @param attempt 0 at first; each takes other replicas, where there are others
   * @throws IOException if a shard has no leader
   */
  ClusterCut(
      MetadataState state,
      Function<Shard, @Nullable String> leaders,
      long cutId,
      int attempt,
      List<SlotRange> slots,
      CutNodes nodes,
      ExecutorService executor)
      throws IOException {
    this.state = state;
    this.nodes = nodes;
    this.executor = executor;
    for (Shard shard : state.getShardsList()) {
      Node leader = node(leaders.apply(shard));
      if (leader == null) {
        throw new IOException("shard " + shard.getNumber() + " has no leader");
      }
      CutRequest request =
          CutRequest.newBuilder()
              .setGroupId(shard.getGroupId())
              .setCutId(cutId)
              .addAllSlots(slots)
              .build();
      parts.add(new Part(shard, leader, exporter(shard, leader, attempt), request));
    }
  }

  private @Nullable Node node(@Nullable String id) {
    return state.getNodesList().stream().filter(n -> n.getId().equals(id)).findFirst().orElse(null);
  }

  private Node exporter(Shard shard, Node leader, int attempt) {
    List<Node> followers = new ArrayList<>();
    for (String replica : shard.getReplicasList()) {
      Node node = node(replica);
      if (node != null && !node.equals(leader)) {
        followers.add(node);
      }
    }
    // The leader's turn comes too: its followers may all be behind.
    int candidates = followers.size() + (attempt > followers.size() ? 1 : 0);
    int choice = candidates == 0 ? 0 : (shard.getNumber() + attempt) % candidates;
    return choice < followers.size() ? followers.get(choice) : leader;
  }

  List<Part> parts() {
    return parts;
  }

  /** The moment of the cut, Unix milliseconds by the clock of this node. */
  long cutMillis() {
    return cutMillis;
  }

  /** What to do with one shard's part. */
  private interface Work {
    void on(Part part) throws IOException;
  }

  /** Does it for all at once; the first that fails ends the others. */
  private void each(Work work) throws IOException {
    ExecutorCompletionService<Boolean> ends = new ExecutorCompletionService<>(executor);
    List<Future<Boolean>> under = new ArrayList<>();
    for (Part part : parts) {
      under.add(
          ends.submit(() -> {
            try {
              work.on(part);
              return true;
            } catch (IOException e) {
              throw new IOException("shard " + part.shard.getNumber() + ": " + e.getMessage(), e);
            }
          }));
    }
    try {
      for (int i = 0; i < under.size(); i++) {
        boolean unused = ends.take().get();
      }
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException known
          ? known
          : new IOException(String.valueOf(e.getCause()), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted", e);
    } finally {
      under.forEach(each -> each.cancel(true));
    }
  }

  /**
   * Makes the cut.
   *
   * @throws IOException if a node that it takes cannot do its part; nothing is held any more
   */
  void make(LongSupplier wallMillis) throws IOException {
    each(part -> nodes.appoint(part.exporter, part.request));
    // The first call to a node opens the way there, which takes longer than a hold should.
    each(part -> part.term = nodes.hold(part.leader, part.request, NO_HOLD));
    try {
      each(part -> part.term = nodes.hold(part.leader, part.request, HOLD));
    } catch (IOException e) {
      letGo();
      throw e;
    }
    cutMillis = wallMillis.getAsLong();
    remindedMillis = cutMillis;
    each(part -> {
      MakeCutResponse made = nodes.make(part.leader, part.request);
      if (made.getTerm() != part.term) {
        throw new IOException("another leader was elected meanwhile");
      }
    });
  }

  private void letGo() {
    try {
      each(part -> nodes.hold(part.leader, part.request, NO_HOLD));
    } catch (IOException e) {
      return; // Who does not hear of it lets go by itself, in a moment.
    }
  }

  /**
   * Has all shards read and counted where they are kept; {@link Part#count} tells how far it is.
   *
   * @throws IOException if one cannot be, or if a slot is in no shard's cut or in two
   */
  void count() throws IOException {
    each(part -> nodes.count(part.exporter, part.request, count -> part.count = count));
    BitSet seen = new BitSet(HashSlot.COUNT);
    for (Part part : parts) {
      if (!part.count.getDone()) {
        throw new IOException("shard " + part.shard.getNumber() + ": its cut was not counted");
      }
      for (SlotRange range : part.count.getOwnedList()) {
        int again = seen.nextSetBit(range.getFirst());
        if (again >= 0 && again <= range.getLast()) {
          throw new IOException("slot " + again + " was on its way from one shard to another");
        }
        seen.set(range.getFirst(), range.getLast() + 1);
      }
    }
    for (OwnedSlots owned : state.getSlotsList()) {
      int missing = seen.nextClearBit(owned.getRange().getFirst());
      if (missing <= owned.getRange().getLast()) {
        throw new IOException("slot " + missing + " was on its way from one shard to another");
      }
    }
  }

  /**
   * Shards are read one after the other, perhaps for hours: those that wait must not be forgotten.
   * One that cannot be reached fails when its turn comes.
   */
  void maybeRemind(long nowMillis) {
    if (Math.abs(nowMillis - remindedMillis) < REMIND.toMillis()) {
      return;
    }
    remindedMillis = nowMillis;
    for (Part part : parts) {
      Object unused =
          executor.submit(() -> {
            nodes.keep(part.exporter, part.request);
            return true;
          });
    }
  }

  /** Lets go of all that is kept for this. */
  void drop() {
    parts.forEach(part -> {
      Object unused = executor.submit(() -> nodes.drop(part.exporter, part.request));
    });
  }
}
