package io.flotilla.node.shard;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.ProposalException;
import io.flotilla.node.heap.HeapSize;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.proto.text.ProtocolMessage;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;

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

  private static final Failure NO_MEMORY =
      new Failure.Overloaded(ProtocolMessage.LEADER_MEMORY_FULL.text());

  private static final int UNRESERVED_FRACTION = 16;

  private final ShardReplica shard;
  private final LocalShards node;

  /**
   * IDs need to be unique only within a term: chunks are discarded when it ends, and no other
   * process leads in it.
   */
  private final AtomicLong ids = new AtomicLong();

  /** The chunks that the state machine holds. Changed only on the shard loop. */
  private final Reservation held;

  /** This leader's commands, until their chunks are consumed or dropped. */
  private final Set<Transfer> transfers = ConcurrentHashMap.newKeySet();

  private boolean closed;

  ChunkedCommandSender(ShardReplica shard, LocalShards node) {
    this.shard = shard;
    this.node = node;
    this.held = node.heap().pool().open(MemoryUse.APPLYING);
  }

  /** Records the size of the chunks that the state machine holds. Called on the shard loop. */
  void onApplied(ShardStateMachine machine) {
    long bytes = machine.chunkBytes();
    if (bytes != held.bytes() && !closed) {
      held.set(bytes);
      node.chunks.changed(shard.group(), bytes, nanoTime());
    }
    if (!transfers.isEmpty()) {
      transfers.stream()
          .filter(each -> each.sent.isDone() && !machine.hasChunks(each.id))
          .forEach(Transfer::end);
    }
  }

  /** The size of the chunks that the state machine holds. */
  long heldBytes() {
    return held.bytes();
  }

  /** Called on the shard loop. */
  void close() {
    closed = true;
    held.close();
    transfers.forEach(Transfer::end);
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
    return bytes > chunkBytes() + ENVELOPE_BYTES && shard.features().supportsChunking();
  }

  /** The size above which a command is rejected. */
  int commandBytesMax() {
    return Math.max(
        node.entryBytesMax(), shard.features().supportsChunking() ? node.commandBytesMax : 0);
  }

  /**
   * Returns the chunked command's ID once all chunks are applied locally; fails with {@code
   * ProposalException}.
   */
  CompletableFuture<Long> send(Request write) {
    BatchItem item = write.item();
    ByteString content = EntryCodec.pack(item);
    // The copy exists only within one task, so the heap above the pool covers a part of it.
    long bytes =
        content.size()
            + Math.max(0, decodedBytes(item) - node.heap().heapBytes() / UNRESERVED_FRACTION);
    if (write.step == TransactionStep.Kind.COMMIT) {
      return sendAtOnce(content, bytes);
    }
    Transfer transfer = new Transfer();
    Runnable start = () -> sendFrom(transfer, content, 0);
    if (transfer.memory.tryAdd(bytes)) {
      start.run();
    } else if (bytes > node.heap().pool().maxReservationBytes()) {
      transfer.reject();
    } else {
      transfer.memory.await(bytes, () -> node.home.execute(start));
      node.home.schedule(transfer::timeOut, node.settings.outcomeDeadlineNanos());
    }
    return transfer.sent;
  }

  /** The failure to report for a command that was not sent. */
  static Failure failureOf(Throwable cause) {
    return cause instanceof ProposalException e && e.failure().equals(NO_MEMORY) ? NO_MEMORY : LOST;
  }

  /** Sends what cannot be refused. Its coordinator or its slot move has bounded it. */
  private CompletableFuture<Long> sendAtOnce(ByteString content, long bytes) {
    Transfer transfer = new Transfer();
    transfer.memory.add(bytes);
    sendFrom(transfer, content, 0);
    return transfer.sent;
  }

  private static long decodedBytes(BatchItem item) {
    return switch (item) {
      case BatchItem.Single single -> decodedBytes(single.argv());
      case BatchItem.Transaction transaction ->
          transaction.commands().stream().mapToLong(ChunkedCommandSender::decodedBytes).sum();
      case BatchItem.Forwarded forwarded -> decodedBytes(forwarded.item());
      case BatchItem.LocalRead read -> 0;
      case BatchItem.Chunked chunked -> 0;
    };
  }

  private static long decodedBytes(byte[][] argv) {
    return Stream.of(argv).mapToLong(each -> HeapSize.ofArray(each.length) + Long.BYTES).sum();
  }

  /** A command that is being sent. Its reservation covers its further chunks and its copy. */
  private final class Transfer {
    final long id = ids.incrementAndGet();
    final long startNanos = nanoTime();
    final Reservation memory = node.heap().pool().open(MemoryUse.APPLYING);
    final CompletableFuture<Long> sent = new CompletableFuture<>();

    void timeOut() {
      if (memory.cancel()) {
        reject();
      }
    }

    void reject() {
      sent.completeExceptionally(new ProposalException("the command was not sent", NO_MEMORY));
    }

    void end() {
      transfers.remove(this);
      memory.close();
    }
  }

  private void sendFrom(Transfer transfer, ByteString rest, int chunkIndex) {
    transfers.add(transfer);
    long now = nanoTime();
    if (now - transfer.startNanos < MAX_TURN_WAIT_NANOS
        && node.chunks.shouldWait(shard.group(), now)) {
      node.home.schedule(() -> sendFrom(transfer, rest, chunkIndex), TURN_POLL_NANOS);
      return;
    }
    ByteString chunk =
        rest.substring(0, Math.min(rest.size(), Math.min(chunkBytes(), MAX_CONTENT_BYTES)));
    var unused =
        shard
            .propose(timestamp -> new LogEntry.Chunk(timestamp, transfer.id, chunkIndex, chunk))
            .whenComplete((position, failure) -> {
              if (failure != null) {
                transfer.end();
                transfer.sent.completeExceptionally(failure);
                return;
              }
              // The state machine holds it, unless the replica has closed.
              transfer.memory.add(-Math.min(chunk.size(), transfer.memory.bytes()));
              if (chunk.size() < rest.size()) {
                sendFrom(transfer, rest.substring(chunk.size()), chunkIndex + 1);
              } else {

                transfer.sent.complete(transfer.id);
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
        sendAtOnce(UnsafeByteOperations.unsafeWrap(control.entry()), control.entry().remaining())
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
