package io.flotilla.cli.rdb;

import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportProgress;
import io.flotilla.proto.admin.ImportRequest;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One ImportFile stream to one node. Sends the file as fast as the node accepts it, and receives
 * the positions up to which it has been loaded.
 *
 * <p>For use by one caller thread. gRPC's thread only records responses.
 */
public final class ImportStream implements ClientResponseObserver<ImportRequest, ImportProgress> {
  /** Bytes per message, a few milliseconds of work for a cluster. */
  private static final int CHUNK_BYTES = 256 * 1024;

  /** Longer than the node's own timeout, so a node that sends nothing for this long is hung. */
  private static final Duration IDLE_TIMEOUT = Duration.ofSeconds(90);

  private static final long POLL_MILLIS = 200;

  private final ReentrantLock lock = new ReentrantLock();
  private final Condition changed = lock.newCondition();
  private @Nullable ClientCallStreamObserver<ImportRequest> requests;
  private @Nullable ImportProgress latest;
  private @Nullable StatusRuntimeException failure;
  private boolean ended;
  private long lastActivityNanos = System.nanoTime();

  /**
   * Sends the file from the position in {@code begin} and returns the node's final progress
   * message.
   *
   * @param onProgress receives each progress update on the caller's thread
   * @throws CliException if the call fails
   */
  public ImportProgress run(
      AdminSession session,
      ImportBegin begin,
      DumpSource file,
      Consumer<ImportProgress> onProgress) {
    session.stream().importFile(this);
    ClientCallStreamObserver<ImportRequest> out = Objects.requireNonNull(requests);
    try {
      out.onNext(
          ImportRequest.newBuilder()
              .setBegin(begin.toBuilder().setRereadable(file instanceof DumpFile))
              .build());
      long offset = begin.getFrom().getOffset();
      while (await(out, onProgress)) {
        ByteBuffer bytes = file.read(offset, CHUNK_BYTES);
        if (!bytes.hasRemaining()) {
          out.onCompleted();
          break;
        }
        offset += bytes.remaining();
        out.onNext(
            ImportRequest.newBuilder().setData(UnsafeByteOperations.unsafeWrap(bytes)).build());
      }
      awaitEnd(onProgress);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      out.cancel("interrupted", e);
      throw new CliException(
          ExitCode.PARTIALLY_APPLIED, "interrupted", "The import was interrupted.", e);
    }
    return result(session);
  }

  private void awaitEnd(Consumer<ImportProgress> onProgress) throws InterruptedException {
    if (await(null, onProgress)) {
      throw new AssertionError("no data should remain to be sent");
    }
  }

  private ImportProgress result(AdminSession session) {
    lock.lock();
    try {
      if (failure != null) {
        throw session.failure(failure, true);
      }
      if (latest == null || !latest.getDone()) {
        throw session.failure(
            Status.UNAVAILABLE
                .withDescription("The node closed the stream early")
                .asRuntimeException(),
            true);
      }
      return latest;
    } finally {
      lock.unlock();
    }
  }

  /**
   * Waits until more data can be sent or the stream ends, reporting progress meanwhile. Returns
   * false if the stream has ended.
   */
  private boolean await(
      @Nullable ClientCallStreamObserver<ImportRequest> out, Consumer<ImportProgress> onProgress)
      throws InterruptedException {
    ImportProgress reported = null;
    while (true) {
      ImportProgress next;
      boolean finished;
      lock.lock();
      try {
        next = latest;
        finished = ended;
        if (Objects.equals(next, reported) && !finished && (out == null || !out.isReady())) {
          changed.await(POLL_MILLIS, TimeUnit.MILLISECONDS);
          next = latest;
          finished = ended;
          if (System.nanoTime() - lastActivityNanos > IDLE_TIMEOUT.toNanos() && !finished) {
            failure =
                Status.DEADLINE_EXCEEDED
                    .withDescription("The node stopped responding")
                    .asRuntimeException();
            ended = true;
            finished = true;
            Objects.requireNonNull(requests).cancel("silence", null);
          }
        }
      } finally {
        lock.unlock();
      }
      if (next != null && !next.equals(reported)) {
        reported = next;
        onProgress.accept(next);
      }
      if (finished) {
        return false;
      }
      if (out != null && out.isReady()) {
        return true;
      }
    }
  }

  private void updateAndSignal(Runnable change) {
    lock.lock();
    try {
      lastActivityNanos = System.nanoTime();
      change.run();
      changed.signalAll();
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void beforeStart(ClientCallStreamObserver<ImportRequest> stream) {
    requests = stream;
    stream.setOnReadyHandler(() -> updateAndSignal(() -> {}));
  }

  @Override
  public void onNext(ImportProgress progress) {
    updateAndSignal(() -> latest = progress);
  }

  @Override
  public void onError(Throwable thrown) {
    updateAndSignal(() -> {
      ended = true;
      if (failure == null) {
        Status status = Status.fromThrowable(thrown);
        failure =
            thrown instanceof StatusRuntimeException known ? known : status.asRuntimeException();
      }
    });
  }

  @Override
  public void onCompleted() {
    updateAndSignal(() -> ended = true);
  }
}
