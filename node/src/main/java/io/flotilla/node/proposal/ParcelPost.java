package io.flotilla.node.proposal;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.statemachine.log.Entry;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Sends what is too large for an entry ahead through the log, one piece after the other, so that
 * other clients' batches pass between them. The parcel has no effect until an entry names it. Any
 * thread.
 */
final class ParcelPost {
  /** What a piece's entry takes beside its content, at most. */
  private static final int ENVELOPE_BYTES = 64;

  static final Failure LOST =
      new Failure.NotReady("it changed while a large command was on its way");

  private final ShardReplica shard;
  private final LocalShards node;

  /** Parcels end with the term, which no other process leads. */
  private final AtomicLong numbers = new AtomicLong();

  ParcelPost(ShardReplica shard, LocalShards node) {
    this.shard = shard;
    this.node = node;
  }

  private int pieceBytes() {
    return Math.min(ProposalSettings.PIECE_BYTES, node.entryBytesMax() - ENVELOPE_BYTES);
  }

  /** Whether so many bytes go in pieces. */
  boolean isFor(int bytes) {
    return bytes > pieceBytes() + ENVELOPE_BYTES
        && bytes <= node.commandBytesMax
        && shard.takesParcels();
  }

  /** The size above which a command is refused. */
  int commandBytesMax() {
    return Math.max(node.entryBytesMax(), shard.takesParcels() ? node.commandBytesMax : 0);
  }

  /**
   * The number of the parcel, once all of it is applied here; fails with {@link ProposalException}.
   */
  CompletableFuture<Long> send(ByteString content) {
    CompletableFuture<Long> sent = new CompletableFuture<>();
    sendFrom(content, numbers.incrementAndGet(), 0, sent);
    return sent;
  }

  private void sendFrom(ByteString rest, long number, int place, CompletableFuture<Long> sent) {
    ByteString piece = rest.substring(0, Math.min(rest.size(), pieceBytes()));
    var unused =
        shard
            .propose(stamp -> new Entry.Piece(stamp, number, place, piece))
            .whenComplete((position, failure) -> {
              if (failure != null) {
                sent.completeExceptionally(failure);
              } else if (piece.size() == rest.size()) {
                sent.complete(number);
              } else {
                sendFrom(rest.substring(piece.size()), number, place + 1, sent);
              }
            });
  }

  /** Proposes an entry that no client asked for, and which is sealed, by a parcel. */
  void propose(ControlProposal control) {
    long term = shard.term();
    var unused =
        send(UnsafeByteOperations.unsafeWrap(control.entry()))
            .thenCompose(number -> shard.propose(stamp -> new Entry.Unpack(stamp, number)))
            .whenComplete((position, failure) -> {
              if (failure == null && position.term() == term) {
                control.applied(position);
              } else {
                control.failed(new Failure.Unknown("the leader has changed"));
              }
            });
  }
}
