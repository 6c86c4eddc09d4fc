package io.flotilla.node.shard;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.node.consensus.Failure;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Replicates a command that is too large for one entry as a sequence of chunks, so that other
 * clients' batches can interleave with them. The chunked command has no effect until an entry
 * references it. Thread-safe.
 */
final class ChunkedCommandSender {
  /** Maximum overhead of a chunk's entry beyond its content. */
  private static final int ENVELOPE_BYTES = 64;

  /** With its entry, a chunk must stay below 1 MiB, or G1 gives it twice as much heap. */
  private static final int MAX_CONTENT_BYTES = ProposalSettings.CHUNK_BYTES - 4096;

  /** A chunk index that is never in sequence, so that the state machine drops the command. */
  private static final int DISCARD = Integer.MAX_VALUE;

  private static final long TURN_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /** A command waits for other shards this long, well before its chunks count as abandoned. */
  private static final long MAX_TURN_WAIT_NANOS = TimeUnit.SECONDS.toNanos(30);

  static final Failure LOST =
      new Failure.NotReady("leadership changed while a large command was being replicated");

  private final ShardReplica shard;
  private final LocalShards node;

  /**
   * IDs need to be unique only within a term: chunks are discarded when it ends, and no other
   * process leads in it.
   */
  private final AtomicLong ids = new AtomicLong();

  /** Accessed only on the shard loop. */
  private long heldBytes;

  ChunkedCommandSender(ShardReplica shard, LocalShards node) {
    this.shard = shard;
    this.node = node;
  }

  /** Records the size of the chunks that the state machine holds. Called on the shard loop. */
  void onApplied(long bytes) {
    if (bytes != heldBytes) {
      heldBytes = bytes;
      node.chunks.changed(shard.group(), bytes, nanoTime());
    }
  }

  private long nanoTime() {
    return node.clocks.nanoTime().getAsLong();
  }

  private int chunkBytes() {
    return Math.min(ProposalSettings.CHUNK_BYTES, node.entryBytesMax() - ENVELOPE_BYTES);
  }

  /** Whether a command of this size is sent in chunks. */
  boolean shouldChunk(int bytes) {
    return bytes <= node.commandBytesMax && needsChunks(bytes);
  }

  /** A COMMIT has no limit here: it is decided, and an earlier leader may have had a higher one. */
  boolean shouldChunk(Request write) {
    return write.step == TransactionStep.Kind.COMMIT
        ? needsChunks(write.logBytes)
        : shouldChunk(write.logBytes);
  }

  private boolean needsChunks(int bytes) {
    return bytes > chunkBytes() + ENVELOPE_BYTES && shard.supportsChunking();
  }

  /** The size above which a command is rejected. */
  int commandBytesMax() {
    return Math.max(node.entryBytesMax(), shard.supportsChunking() ? node.commandBytesMax : 0);
  }

  /**
   * Returns the chunked command's ID once all chunks are applied locally; fails with {@code
   * ProposalException}.
   */
  CompletableFuture<Long> send(ByteString content) {
    CompletableFuture<Long> sent = new CompletableFuture<>();
    sendFrom(content, ids.incrementAndGet(), 0, nanoTime(), sent);
    return sent;
  }

  private void sendFrom(
      ByteString rest,
      long chunkedId,
      int chunkIndex,
      long startNanos,
      CompletableFuture<Long> sent) {
    long now = nanoTime();
    if (now - startNanos < MAX_TURN_WAIT_NANOS && node.chunks.shouldWait(shard.group(), now)) {
      node.home.schedule(
          () -> sendFrom(rest, chunkedId, chunkIndex, startNanos, sent), TURN_POLL_NANOS);
      return;
    }
    ByteString chunk =
        rest.substring(0, Math.min(rest.size(), Math.min(chunkBytes(), MAX_CONTENT_BYTES)));
    var unused =
        shard
            .propose(timestamp -> new LogEntry.Chunk(timestamp, chunkedId, chunkIndex, chunk))
            .whenComplete((position, failure) -> {
              if (failure != null) {
                sent.completeExceptionally(failure);
              } else if (chunk.size() == rest.size()) {
                sent.complete(chunkedId);
              } else {
                sendFrom(rest.substring(chunk.size()), chunkedId, chunkIndex + 1, startNanos, sent);
              }
            });
  }

  /**
   * Releases the chunks of a request that will not run, if it has any. Its retry sends new ones. If
   * the proposal fails, they are dropped as abandoned.
   */
  void discard(Request request) {
    long chunkedId = request.chunkedId;
    if (chunkedId != 0) {
      var unused =
          shard.propose(time -> new LogEntry.Chunk(time, chunkedId, DISCARD, ByteString.EMPTY));
    }
  }

  /** Proposes a sealed internal entry as a chunked command. */
  void propose(ControlProposal control) {
    long term = shard.term();
    var unused =
        send(UnsafeByteOperations.unsafeWrap(control.entry()))
            .thenCompose(
                chunkedId -> shard.propose(timestamp -> new LogEntry.Unpack(timestamp, chunkedId)))
            .whenComplete((position, failure) -> {
              if (failure == null && position.term() == term) {
                control.applied(position);
              } else {
                control.failed(new Failure.Unknown("the leader has changed"));
              }
            });
  }
}
