package io.flotilla.node.raft;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.jspecify.annotations.Nullable;

/**
 * Wraps a proposal as a Ratis message and tracks its outcome on this replica.
 *
 * <p>{@link #position} distinguishes "definitely not applied" from "unknown": Ratis calls {@code
 * preAppendTransaction} under the log's lock immediately before it appends, so a submission that
 * fails before that call cannot have reached the log.
 *
 * <p>Each submission has a call id that is unique within this process. The log entry carries it
 * along with the process's client id, so an applied entry is matched to its submission by these ids
 * and not by its index, which another entry of the same term may take if the append failed.
 */
final class ProposalSubmission implements Message {
  final Proposal proposal;
  final long callId;
  private final ByteString content;

  /**
   * The entry's log position; null until it is appended. Written once, by the proposing thread,
   * under Ratis's lock.
   */
  private volatile @Nullable LogPosition position;

  /** Whether an outcome that ends the wait has been reported; accessed on the loop only. */
  boolean settled;

  ProposalSubmission(Proposal proposal, long callId) {
    this.proposal = proposal;
    this.callId = callId;
    this.content = UnsafeByteOperations.unsafeWrap(proposal.entry().duplicate());
  }

  /** The entry's bytes, not copied: a proposal keeps them unchanged until its outcome. */
  @Override
  public ByteString getContent() {
    return content;
  }

  @Override
  public int size() {
    return content.size();
  }

  void appendingAt(LogPosition logPosition) {
    position = logPosition;
    proposal.appended(logPosition);
  }

  /**
   * The position at which the log was about to append the entry; null if it never was, in which
   * case the entry was definitely not appended.
   */
  @Nullable LogPosition position() {
    return position;
  }

  /** Short and free of user data, because Ratis logs it on errors. */
  @Override
  public String toString() {
    return "submission " + callId + " of " + content.size() + " bytes";
  }
}
