package io.flotilla.node.metadata;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Barrier;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.statemachine.metadata.MetadataSnapshot;
import io.flotilla.statemachine.metadata.MetadataStateMachine;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This node's replica of the metadata group: its state machine, its log, and the views it
 * publishes.
 *
 * <p>Voters and listeners run the same code; only the leader accepts proposals. The state machine
 * is confined to the group's loop; {@link #state} and the published view are immutable and may be
 * read from any thread.
 */
public final class MetadataGroup implements ReplicatedStateMachine {
  private static final Logger log = LoggerFactory.getLogger(MetadataGroup.class);

  /** No-op entry; a replica that has applied it has applied everything committed before it. */
  public static final MetadataEntry BARRIER =
      MetadataEntry.newBuilder().setBarrier(Barrier.getDefaultInstance()).build();

  private final GroupId group;
  private final ShardLog raft;
  private final ClusterViews views;
  private final LeaderHints hints;
  private final MetadataStateMachine.CheckListener checks;
  private MetadataStateMachine machine;
  private LogPosition applied = LogPosition.NONE;
  private final Supplier<Membership> membership;
  private volatile MetadataState state = MetadataState.getDefaultInstance();

  /** The externally visible state, with the cluster's current id. */
  private volatile MetadataState visibleState = state;

  /**
   * Creates a replica.
   *
   * @param checks receives the digests computed here at CHECK entries
   * @param membership has the id by which nodes recognize each other; after a recovery from quorum
   *     loss, and in a detached copy, it differs from the original id in the state machine
   */
  public MetadataGroup(
      ShardLog raft,
      ClusterViews views,
      LeaderHints hints,
      MetadataStateMachine.CheckListener checks,
      Supplier<Membership> membership) {
    this.membership = membership;
    this.checks = checks;
    this.machine = new MetadataStateMachine(checks);
    this.group = raft.group();
    this.raft = raft;
    this.views = views;
    this.hints = hints;
  }

  /** The group's id. */
  public GroupId id() {
    return group;
  }

  /** The replica's log. */
  public ShardLog log() {
    return raft;
  }

  /** The state as last applied here; empty until the cluster is bootstrapped. */
  public MetadataState state() {
    return visibleState;
  }

  /** Outcome of a proposal. */
  public sealed interface Outcome {
    /**
     * The entry was applied with this result, at this position if it was applied locally. The
     * position is unknown if another node reported the result.
     */
    record Decided(ApplyResult result, LogPosition position) implements Outcome {}

    /** The entry did not reach the log. */
    record NotDone(String reason) implements Outcome {}

    /** The entry may be applied later. */
    record Unknown(String reason) implements Outcome {}
  }

  /**
   * Proposes a change to the local replica. May be called from any thread. The outcome is reported
   * once, on the loop or on one of the log's threads.
   */
  public void propose(MetadataEntry entry, Consumer<Outcome> callback) {
    raft.propose(new Change(entry.toByteString().asReadOnlyByteBuffer(), callback));
  }

  private static final class Change implements Proposal {
    private final ByteBuffer bytes;
    private final Consumer<Outcome> callback;
    private final AtomicBoolean reported = new AtomicBoolean();

    Change(ByteBuffer bytes, Consumer<Outcome> callback) {
      this.bytes = bytes;
      this.callback = callback;
    }

    /**
     * An entry may be applied after its outcome was reported as unknown; only the first report
     * counts.
     */
    void report(Outcome outcome) {
      if (reported.compareAndSet(false, true)) {
        callback.accept(outcome);
      }
    }

    @Override
    public ByteBuffer entry() {
      return bytes;
    }

    @Override
    public void rejected(Rejection reason) {
      report(new Outcome.NotDone(reason.name()));
    }

    @Override
    public void unknown(String reason) {
      report(new Outcome.Unknown(reason));
    }
  }

  @Override
  public void apply(long term, long index, ByteBuffer entry, @Nullable Proposal own) {
    long epochBefore = machine.epoch();
    ApplyResult result = machine.apply(index, entry);
    applied = new LogPosition(term, index);
    if (result instanceof ApplyResult.Applied) {
      publish();
      if (machine.epoch() != epochBefore) {
        log.info(
            "cluster epoch changed: epoch={} previousEpoch={} metadataLogIndex={}",
            machine.epoch(),
            epochBefore,
            index);
      }
    }
    if (own instanceof Change change) {
      change.report(new Outcome.Decided(result, applied));
    }
  }

  @Override
  public void pass(long term, long index) {
    applied = new LogPosition(term, index);
  }

  @Override
  public void leaderChanged(@Nullable LeaderHint leader, boolean selfIsLeader) {
    if (leader == null) {
      return;
    }
    if (selfIsLeader) {
      log.info(
          "this node became leader of the metadata group: node={} term={}",
          raft.self().brief(),
          leader.term());
      hints.confirmed(group, leader);
    } else {
      hints.offer(group, leader);
    }
  }

  @Override
  public PendingSnapshot beginSnapshot() {
    MetadataState snapshotState = state;
    LogPosition position = applied;
    return new PendingSnapshot() {
      @Override
      public LogPosition position() {
        return position;
      }

      @Override
      public void writeTo(OutputStream out) throws IOException {
        out.write(MetadataSnapshot.encode(snapshotState));
      }

      @Override
      public void close() {
        // Nothing to release.
      }
    };
  }

  @Override
  public void restore(LogPosition position, InputStream snapshot) throws IOException {
    byte[] bytes = snapshot.readNBytes(MetadataSnapshot.MAX_BYTES);
    MetadataStateMachine restored;
    try {
      restored = MetadataStateMachine.of(MetadataSnapshot.decode(bytes), checks);
    } catch (MetadataSnapshot.Corrupt e) {
      throw new IOException("metadata snapshot at " + position + ": " + e.getMessage(), e);
    }
    machine = restored;
    applied = position;
    if (machine.formed()) {
      publish();
    }
  }

  private void publish() {
    MetadataState next = machine.state();
    state = next;
    visibleState = CopiedMetadata.visible(next, membership.get());
    views.publish(ClusterViewBuilder.of(visibleState));
  }
}
