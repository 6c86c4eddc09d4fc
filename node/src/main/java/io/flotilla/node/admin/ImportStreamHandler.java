package io.flotilla.node.admin;

import com.google.protobuf.ByteString;
import io.flotilla.node.rdbimport.ImportException;
import io.flotilla.node.rdbimport.RdbImport;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.RpcHandlers;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportProgress;
import io.flotilla.proto.admin.ImportRequest;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;

/**
 * Exposes a file uploaded as gRPC messages as an input stream that an import reads on its own
 * thread.
 *
 * <p>The next message is requested only when one has been consumed, so at most {@link
 * #PREFETCH_MESSAGES} are buffered and a slow import applies backpressure to its caller instead of
 * using memory.
 */
final class ImportStreamHandler {
  /** Messages prefetched while one is being read; each is a few hundred KiB. */
  private static final int PREFETCH_MESSAGES = 4;

  /** Reads the file and imports it. */
  interface Body {
    void run(ImportBegin begin, InputStream file, RdbImport.Output output) throws IOException;
  }

  /** Stream event: data, end of file, or call failure. */
  private record StreamEvent(ByteString data, boolean end, boolean failed) {}

  private final ServerCallStreamObserver<ImportProgress> out;
  private final ExecutorService executor;
  private final Body body;
  private final BlockingQueue<StreamEvent> events = new LinkedBlockingQueue<>();
  private boolean started;

  ImportStreamHandler(
      ServerCallStreamObserver<ImportProgress> out, ExecutorService executor, Body body) {
    this.out = out;
    this.executor = executor;
    this.body = body;
    out.disableAutoRequest();
    out.request(1);
  }

  StreamObserver<ImportRequest> observer() {
    return new StreamObserver<>() {
      @Override
      public void onNext(ImportRequest request) {
        if (!started) {
          started = true;
          begin(request);
        } else {
          events.add(new StreamEvent(request.getData(), false, false));
        }
      }

      @Override
      public void onError(Throwable cause) {
        events.add(new StreamEvent(ByteString.EMPTY, false, true));
      }

      @Override
      public void onCompleted() {
        events.add(new StreamEvent(ByteString.EMPTY, true, false));
        if (!started) {
          started = true;
          begin(ImportRequest.getDefaultInstance());
        }
      }
    };
  }

  private void begin(ImportRequest first) {
    out.request(PREFETCH_MESSAGES);
    executor.execute(() -> run(first));
  }

  private void run(ImportRequest first) {
    try {
      if (!first.hasBegin()) {
        throw new AdminException(
            Kind.INVALID, "no-beginning", "the first message of an import must be ImportBegin");
      }
      body.run(first.getBegin(), new MessageInputStream(), progress -> out.onNext(progress));
      out.onCompleted();
    } catch (ImportException e) {
      RpcHandlers.fail("", out, failure(e));
    } catch (IOException | RuntimeException e) {
      if (!out.isCancelled()) {
        RpcHandlers.fail("", out, e);
      }
    }
  }

  static AdminException failure(ImportException e) {
    String message = String.valueOf(e.getMessage());
    return switch (e.kind()) {
      case DAMAGED -> new AdminException(Kind.INVALID, "damaged-file", message);
      case KEY_EXISTS -> new AdminException(Kind.FAILED_PRECONDITION, "key-exists", message);
      case KEY_REFUSED -> new AdminException(Kind.FAILED_PRECONDITION, "key-refused", message);
      case NO_PROGRESS -> new AdminException(Kind.UNAVAILABLE, "no-progress", message);
      case INTERRUPTED -> new AdminException(Kind.UNAVAILABLE, "stopping", message);
    };
  }

  /** Input stream over the received messages. */
  private final class MessageInputStream extends InputStream {
    private ByteBuffer current = ByteBuffer.allocate(0);
    private boolean ended;

    @Override
    public int read() throws IOException {
      return awaitData() ? current.get() & 0xff : -1;
    }

    @Override
    public int read(byte[] into, int offset, int length) throws IOException {
      if (length == 0) {
        return 0;
      }
      if (!awaitData()) {
        return -1;
      }
      int count = Math.min(length, current.remaining());
      current.get(into, offset, count);
      return count;
    }

    /** Waits for data; returns false at end of file. */
    @SuppressWarnings("ThreadPriorityCheck") // Virtual threads are not preempted.
    private boolean awaitData() throws IOException {
      while (!current.hasRemaining() && !ended) {
        Thread.yield(); // The tasks that send the previous window may need this carrier thread.
        StreamEvent next;
        try {
          next = events.take();
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
          throw new IOException("the node is shutting down", e);
        }
        if (next.failed()) {
          throw new IOException("the caller disconnected");
        }
        ended = next.end();
        current = next.data().asReadOnlyByteBuffer();
        if (!ended) {
          out.request(1);
        }
      }
      return current.hasRemaining();
    }
  }
}
