package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Proposal of an internal entry (time, sweep, ownership, check, etc.), with callbacks for its
 * outcome. It does not queue behind client batches or count toward the in-flight limit.
 */
abstract class ControlProposal implements Proposal {
  private @Nullable LogEntry entry;
  private @Nullable ByteBuffer encoded;

  /** Builds the entry, given the leader's time at proposal. */
  abstract LogEntry createEntry(long timestampMillis);

  /** Called on the shard loop when the entry has been applied at this position. */
  abstract void applied(LogPosition position);

  /**
   * Called at most once, on the shard loop or the log's loop, if the entry was not applied or its
   * outcome is unknown.
   */
  abstract void failed(Failure cause);

  final void seal(long timestampMillis) {
    LogEntry sealedEntry = createEntry(timestampMillis);
    entry = sealedEntry;
    encoded = ByteBuffer.wrap(EntryCodec.encode(sealedEntry)).asReadOnlyBuffer();
  }

  final LogEntry sealedEntry() {
    if (entry == null) {
      throw new IllegalStateException("not sealed");
    }
    return entry;
  }

  @Override
  public final ByteBuffer entry() {
    if (encoded == null) {
      throw new IllegalStateException("not sealed");
    }
    return encoded;
  }

  @Override
  public final void rejected(Rejection reason) {
    failed(ProposalFailures.failure(reason, null));
  }

  @Override
  public final void unknown(String reason) {
    failed(new Failure.Unknown(reason));
  }
}
