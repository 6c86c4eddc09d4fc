package io.flotilla.node.raft.transport;

import io.flotilla.node.raft.storage.SnapshotFiles;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.security.MessageDigest;
import java.util.ArrayDeque;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.FileChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.server.storage.FileChunkReader;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.apache.ratis.util.MD5FileUtil;
import org.jspecify.annotations.Nullable;

/**
 * One attempt to send a snapshot, on the appender's thread. After a failure, the next attempt
 * resumes at the offset that the follower reports ({@link IncomingSnapshot}).
 *
 * <pre>
 *   an empty chunk   the reply has the number of bytes that the follower holds
 *   the rest         in chunks that the {@link LinkWindow} sizes and admits
 *   an empty chunk   the follower verifies and installs the file
 * </pre>
 *
 * <p>A follower of version 0.3.0 or earlier reports no offset and cannot resume. It gets one chunk
 * at a time, again if its response is lost, and the file's MD5 sum.
 */
final class OutgoingSnapshot {
  /** The longest wait between heartbeat checks. */
  private static final long POLL_MILLIS = 50;

  /** A follower that is unreachable for longer has probably restarted and lost its chunks. */
  private static final long RESEND_NANOS = TimeUnit.MINUTES.toNanos(1);

  private static final long RESEND_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /** Keeps the largest chunks within {@link IncomingSnapshot#MAX_QUEUED_BYTES}. */
  private static final int MAX_IN_FLIGHT = 6;

  /** The follower, as its appender reaches it. */
  interface Recipient {
    CompletableFuture<byte[]> send(SnapshotChunkProto chunk);

    /** Sends a heartbeat if one is due; false if the leadership has ended. */
    boolean keepAlive() throws IOException;

    void onChunkAccepted();

    /** Called repeatedly while a chunk's response is late, but the link is up. */
    void onBusy();

    /** See {@link RaftLinks#isRejection}. */
    boolean isRejection(Throwable failure);
  }

  private record Sent(SnapshotChunkProto chunk, CompletableFuture<byte[]> response) {}

  private final SnapshotInfo snapshot;
  private final FileInfo file;
  private final LinkWindow window;
  private final Recipient recipient;
  private final ArrayDeque<Sent> inFlight = new ArrayDeque<>();
  private final Semaphore events = new Semaphore(0);
  private final Runnable wake = events::release;
  private String requestId = "";
  private int chunks;
  private long offset;
  private long resumedBytes;
  private boolean ended;

  /** Null unless the follower cannot resume. */
  private @Nullable MessageDigest md5;

  OutgoingSnapshot(SnapshotInfo snapshot, LinkWindow window, Recipient recipient) {
    this.snapshot = snapshot;
    this.file = snapshot.getFiles().getFirst();
    this.window = window;
    this.recipient = recipient;
  }

  /** The bytes that the follower already had. */
  long resumedBytes() {
    return resumedBytes;
  }

  /** Whether the follower was asked to verify the file. */
  boolean hasEnded() {
    return ended;
  }

  /**
   * Returns the last chunk's reply, or the first that is no success; null if the leadership ended.
   *
   * @throws IOException if the file cannot be read or is damaged
   * @throws ExecutionException if a request failed
   */
  @Nullable InstallSnapshotReplyProto send()
      throws IOException, ExecutionException, InterruptedException {
    requestId =
        SnapshotFiles.fingerprint(file.getPath())
            + IncomingSnapshot.ATTEMPT_SEPARATOR
            + UUID.randomUUID();
    sendEmptyChunk();
    InstallSnapshotReplyProto reply = awaitReplies();
    if (reply == null || !isSuccess(reply)) {
      return reply;
    }
    md5 = reply.hasSnapshotIndex() ? null : MD5FileUtil.newMD5();
    resumedBytes = reply.getSnapshotIndex();
    offset = resumedBytes;
    try (InputStream in = open()) {
      in.skipNBytes(offset);
      while (offset < file.getFileSize() && isSuccess(reply)) {
        if (inFlight.size() >= (md5 == null ? MAX_IN_FLIGHT : 1)
            || (!inFlight.isEmpty() && inFlight.element().response.isDone())) {
          reply = awaitReply();
        } else if (!recipient.keepAlive()) {
          return null;
        } else if (!trySendChunk(in)) {
          awaitEvent();
        }
      }
    }
    if (isSuccess(reply) && !inFlight.isEmpty()) {
      reply = awaitReplies();
    }
    if (!isSuccess(reply)) {
      return reply;
    }
    ended = true;
    sendEmptyChunk();
    return awaitReplies();
  }

  /** A follower that cannot resume relies on the sender to verify the file. */
  private InputStream open() throws IOException {
    return offset == 0 && file instanceof FileChunkReader.SelfVerifying verifying
        ? verifying.open()
        : Files.newInputStream(file.getPath());
  }

  private static boolean isSuccess(@Nullable InstallSnapshotReplyProto reply) {
    return reply != null && reply.getResult() == InstallSnapshotResult.SUCCESS;
  }

  private void sendEmptyChunk() {
    SnapshotChunkProto chunk = nextChunk(ByteString.EMPTY);
    track(chunk, recipient.send(chunk));
  }

  private boolean trySendChunk(InputStream in) throws IOException {
    LinkWindow.Permit permit = window.tryAcquire(LinkWindow.CHUNK_DELAY_NANOS, wake);
    if (permit == null) {
      return false;
    }
    SnapshotChunkProto chunk;
    CompletableFuture<byte[]> response;
    try {
      byte[] data = new byte[(int) Math.min(permit.bytes(), file.getFileSize() - offset)];
      if (in.readNBytes(data, 0, data.length) < data.length) {
        throw new EOFException("unexpected end of file " + file.getPath());
      }
      if (md5 != null) {
        md5.update(data);
      }
      chunk = nextChunk(UnsafeByteOperations.unsafeWrap(data));
      permit.sending(data.length);
      response = recipient.send(chunk);
    } catch (IOException | RuntimeException | Error e) {
      permit.release(false);
      throw e;
    }
    track(chunk, response.whenComplete((reply, failure) -> permit.release(failure == null)));
    return true;
  }

  private SnapshotChunkProto nextChunk(ByteString data) {
    FileChunkProto.Builder part =
        FileChunkProto.newBuilder()
            .setFilename("sm/" + file.getPath().getFileName())
            .setChunkIndex(chunks)
            .setOffset(offset)
            .setData(data)
            .setDone(ended);
    if (ended && md5 != null) {
      part.setFileDigest(ByteString.copyFrom(md5.digest()));
    }
    offset += data.size();
    return SnapshotChunkProto.newBuilder()
        .setRequestId(requestId)
        .setRequestIndex(chunks++)
        .setTermIndex(snapshot.getTermIndex().toProto())
        .setTotalSize(file.getFileSize())
        .addFileChunks(part)
        .setDone(ended)
        .build();
  }

  private void track(SnapshotChunkProto chunk, CompletableFuture<byte[]> response) {
    inFlight.add(new Sent(chunk, response));
    var unused = response.whenComplete((reply, failure) -> wake.run());
  }

  private @Nullable InstallSnapshotReplyProto awaitReplies()
      throws IOException, ExecutionException, InterruptedException {
    InstallSnapshotReplyProto reply;
    do {
      reply = awaitReply();
    } while (isSuccess(reply) && !inFlight.isEmpty());
    return reply;
  }

  /** Returns the reply to the oldest chunk in flight; null if the leadership has ended. */
  private @Nullable InstallSnapshotReplyProto awaitReply()
      throws IOException, ExecutionException, InterruptedException {
    long startNanos = System.nanoTime();
    while (recipient.keepAlive()) {
      if (!inFlight.element().response.isDone()) {
        awaitEvent();
        continue;
      }
      Sent oldest = inFlight.remove();
      try {
        InstallSnapshotReplyProto reply =
            InstallSnapshotReplyProto.parseFrom(oldest.response.get());
        if (isSuccess(reply)) {
          recipient.onChunkAccepted();
        }
        return reply;
      } catch (InvalidProtocolBufferException e) {
        throw new ExecutionException(e);
      } catch (ExecutionException e) {
        if (md5 == null
            || recipient.isRejection(Causes.rootOf(e))
            || System.nanoTime() - startNanos > RESEND_NANOS) {
          throw e;
        }
        TimeUnit.NANOSECONDS.sleep(RESEND_PAUSE_NANOS);
        track(oldest.chunk, recipient.send(oldest.chunk));
      }
    }
    return null;
  }

  private void awaitEvent() throws InterruptedException {
    if (events.tryAcquire(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
      events.drainPermits();
    } else if (!inFlight.isEmpty()) {
      recipient.onBusy();
    }
  }
}
