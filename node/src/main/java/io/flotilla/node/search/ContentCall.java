package io.flotilla.node.search;

import io.flotilla.node.search.QueryCall.Part;
import io.flotilla.node.search.ResultMemory.Reservation;
import io.flotilla.node.work.WorkQueue;
import io.flotilla.search.index.IndexView;
import io.flotilla.search.request.RequestLimits;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * A request for the content of rows, from a view that an earlier {@link QueryCall} left open.
 *
 * @param id the ID of that call
 * @param isLast whether the view is released afterward
 * @param documents their ascending numbers; without any, the call only renews the lease
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record ContentCall(long id, long timeoutNanos, boolean isLast, int[] documents) {
  ByteSink encode() {
    ByteSink sink = new ByteSink(256).u64(id).varint(timeoutNanos).u8(isLast ? 1 : 0);
    sink.varint(documents.length);
    Arrays.stream(documents).forEach(sink::varint);
    return sink;
  }

  static ContentCall decode(ByteSource source) {
    long id = source.u64();
    long timeoutNanos = source.varint();
    boolean isLast = source.u8() == 1;
    int[] documents = new int[source.count(1)];
    Arrays.setAll(documents, i -> (int) source.varint());
    return new ContentCall(id, timeoutNanos, isLast, documents);
  }

  /** Blocks until it has the content. Returns {@link Part#NONE} if the view is lost. */
  Reply serve(HeldViews views, WorkQueue searchers, SearchCalls calls, Reservation memory) {
    long deadlineNanos = System.nanoTime() + timeoutNanos;
    AtomicBoolean hasEnded = new AtomicBoolean();
    RequestLimits limits =
        new RequestLimits(
            () -> hasEnded.get() ? deadlineNanos : System.nanoTime(), deadlineNanos, memory::add);
    Supplier<Part> work = () -> read(views, limits);
    // A search's only fetch follows a round that the queue has admitted.
    Future<Part> task = isLast ? searchers.submitContinuation(work) : searchers.submit(work);
    Runnable end =
        () -> {
          hasEnded.set(true);
          var unused = searchers.drop(task);
        };
    try {
      return calls.cancellable(
          id,
          end,
          () -> {
            Part part = ShardQuery.poll(task, timeoutNanos);
            return part == null ? RequestLimits.TIMEOUT : part.toReply();
          });
    } finally {
      end.run();
      if (isLast) {
        views.release(id);
      }
    }
  }

  private Part read(HeldViews views, RequestLimits limits) {
    HeldViews.Borrowed held = views.borrow(id);
    if (held == null) {
      return Part.NONE;
    }
    try (IndexView view = held.view()) {
      return new Part(SlotSet.NONE, held.request().fetch(view, documents, limits));
    } catch (IOException | UncheckedIOException | InternalError e) {
      throw SearchCalls.unexpected(e);
    }
  }
}
