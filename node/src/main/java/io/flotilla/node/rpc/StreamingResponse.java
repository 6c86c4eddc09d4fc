package io.flotilla.node.rpc;

import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;

/**
 * Streaming response that is produced on its own thread at the pace of the caller, so a slow reader
 * applies backpressure instead of using memory.
 */
public final class StreamingResponse<M> implements Consumer<M> {
  /** Produces the messages, one at a time. */
  @FunctionalInterface
  public interface Body<M> {
    void run(Consumer<M> messages) throws IOException;
  }

  private final ServerCallStreamObserver<M> out;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition changed = lock.newCondition();

  private StreamingResponse(ServerCallStreamObserver<M> out) {
    this.out = out;
    out.setOnReadyHandler(this::changed);
    out.setOnCancelHandler(this::changed);
  }

  /** Streams the body's messages as the response; returns immediately. */
  public static <M> void run(
      String selfId, StreamObserver<M> out, ExecutorService executor, Body<M> body) {
    StreamingResponse<M> response = new StreamingResponse<>((ServerCallStreamObserver<M>) out);
    executor.execute(() -> {
      try {
        body.run(response);
        response.out.onCompleted();
      } catch (CancellationException e) {
        return; // The caller is no longer listening.
      } catch (IOException e) {
        RpcHandlers.fail(
            selfId,
            out,
            new AdminException(
                AdminException.Kind.UNAVAILABLE, "broken", String.valueOf(e.getMessage())));
      } catch (RuntimeException e) {
        RpcHandlers.fail(selfId, out, e);
      }
    });
  }

  private void changed() {
    lock.lock();
    try {
      changed.signalAll();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Sends a message once the caller is ready for it.
   *
   * @throws CancellationException if the caller disconnected or the node is shutting down
   */
  @Override
  public void accept(M message) {
    lock.lock();
    try {
      while (!out.isReady() && !out.isCancelled()) {
        changed.await();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CancellationException("the node is shutting down");
    } finally {
      lock.unlock();
    }
    if (out.isCancelled()) {
      throw new CancellationException("the caller disconnected");
    }
    out.onNext(message);
  }
}
