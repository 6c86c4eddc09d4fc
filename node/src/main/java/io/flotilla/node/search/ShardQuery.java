package io.flotilla.node.search;

import io.flotilla.node.search.QueryCall.Part;
import io.flotilla.node.search.ResultMemory.Reservation;
import io.flotilla.node.work.Computation;
import io.flotilla.node.work.WorkQueue;
import io.flotilla.search.replica.IndexStatus;
import io.flotilla.search.replica.ReplicaIndex;
import io.flotilla.search.replica.ShardView;
import io.flotilla.search.request.RequestLimits;
import io.flotilla.search.request.Round;
import io.flotilla.search.request.RowRequest;
import io.flotilla.search.request.SearchRequest;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Stamping;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** One shard's part of a query, on its leader: a read index, then a view, then Lucene. */
final class ShardQuery {

  /** How long a request that can describe an unfinished index waits for it. */
  private static final long BUILD_WAIT_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final QueryCall call;
  private final Stamping stamping;
  private final Reservation memory;
  private final HeldViews views;
  private final long deadlineNanos;

  /** Completes early if the query is cancelled. */
  private final CompletableFuture<Part> part = new CompletableFuture<>();

  private final Queue<Future<?>> queued = new ConcurrentLinkedQueue<>();
  private final AtomicLong requestBytes = new AtomicLong();

  /** What the stages of a query need. */
  private record Plan(
      WorkQueue searchers,
      SearchRequest request,
      ReplicaIndex local,
      CompletableFuture<ShardView> view) {}

  ShardQuery(QueryCall call, Stamping stamping, Reservation memory, HeldViews views) {
    this.stamping = stamping;
    this.views = views;
    this.call = call;
    this.memory = memory;
    this.deadlineNanos = System.nanoTime() + call.timeoutNanos();
  }

  /** Blocks until it has a result, or throws the client's error. */
  Part run(IndexCatalog catalog, LocalIndexes indexes, WorkQueue searchers) {
    CompletableFuture<Long> readIndex = indexes.shards.confirmedIndex(call.group());
    if (!catalog.awaitVersion(call.version(), Duration.ofNanos(call.timeoutNanos()))) {
      return Part.NONE;
    }
    Index index = catalog.find(Ascii.text(call.argv()[1]));
    if (index == null || index.id() != call.indexId()) {
      throw new CommandException(QueryCall.INDEX_CHANGED);
    }
    SearchRequest request =
        Computation.call(
            QueryCall.bytes(call.argv()),
            () ->
                SearchRequest.parse(
                    index.definition(),
                    call.argv(),
                    /* isLevel5= */ call.round() == null,
                    reserving(memory, requestBytes)));
    ReplicaIndex local = indexes.indexOf(call.group(), index.id());
    if (local == null) {
      return Part.NONE;
    }
    // The stages run where the previous one ends, so this thread wakes only for the result.
    CompletableFuture<ShardView> view = new CompletableFuture<>();
    var unused =
        readIndex.whenComplete((confirmed, notLeader) -> {
          if (notLeader == null) {
            start(confirmed, new Plan(searchers, request, local, view));
          } else {
            part.complete(Part.NONE);
          }
        });
    try {
      return await(view, request, local);
    } finally {
      cancel();
      view.cancel(false);
      queued.forEach(searchers::drop);
    }
  }

  /** Static, because a held view's request keeps it, and must not keep the query's result. */
  private static LongConsumer reserving(Reservation memory, AtomicLong totalBytes) {
    return bytes -> {
      memory.add(bytes);
      totalBytes.addAndGet(bytes);
    };
  }

  /** Ends the query at its next check of the time. Does not block. */
  void cancel() {
    if (!part.isDone()) {
      part.completeExceptionally(new CommandException(RequestLimits.TIMEOUT));
    }
  }

  private void start(long readIndex, Plan plan) {
    Round round = call.round();
    boolean hasBegun = round != null && round.followsAnother();
    if (!plan.local.isUpToDate()) {
      finishWith(plan.view.thenCompose(opened -> enqueue(plan, opened, hasBegun)));
      plan.local.requestView(readIndex, call.slots(), stamping, plan.view);
      return;
    }
    // One thread opens the view and searches it, which saves a handoff.
    var unused =
        submit(
                plan.searchers,
                hasBegun,
                () -> {
                  plan.local.requestViewHere(readIndex, call.slots(), stamping, plan.view);
                  finishWith(
                      plan.view.isDone()
                          ? plan.view.thenApply(opened -> search(plan.request, opened, plan.local))
                          : plan.view.thenCompose(
                              opened -> enqueue(plan, opened, /* hasBegun= */ true)));
                  return true;
                })
            .exceptionally(part::completeExceptionally);
  }

  private void finishWith(CompletableFuture<Part> result) {
    var unused = result.thenApply(part::complete).exceptionally(part::completeExceptionally);
  }

  private <T> CompletableFuture<T> submit(WorkQueue searchers, boolean hasBegun, Supplier<T> work) {
    CompletableFuture<T> task =
        hasBegun ? searchers.submitContinuation(work) : searchers.submit(work);
    queued.add(task);
    return task;
  }

  private CompletableFuture<Part> enqueue(Plan plan, ShardView view, boolean hasBegun) {
    CompletableFuture<Part> task =
        submit(plan.searchers, hasBegun, () -> search(plan.request, view, plan.local));
    return task.whenComplete((result, failure) -> {
      if (failure instanceof RejectedExecutionException || task.isCancelled()) {
        view.close();
      }
    });
  }

  private Part await(Future<ShardView> view, SearchRequest request, ReplicaIndex local) {
    while (true) {
      Part result = poll(part, Math.min(BUILD_WAIT_NANOS, deadlineNanos - System.nanoTime()));
      if (result != null) {
        return result;
      }
      IndexStatus status = local.status();
      boolean isBuilding = !view.isDone() && status.progress() < 1;
      Reply early = isBuilding ? request.whileIndexing(status.stats(), status.progress()) : null;
      if (early != null) {
        return new Part(call.slots(), early);
      }
      if (System.nanoTime() - deadlineNanos >= 0) {
        throw new CommandException(
            isBuilding
                ? Reply.error(
                    "LOADING The index is being built ("
                        + (int) (100 * status.progress())
                        + "% of one shard)")
                : RequestLimits.TIMEOUT);
      }
    }
  }

  /** Waits for a part, and returns null if it takes longer. */
  static @Nullable Part poll(Future<Part> part, long nanos) {
    try {
      return part.get(nanos, TimeUnit.NANOSECONDS);
    } catch (TimeoutException pending) {
      return null;
    } catch (CancellationException dropped) {
      return Part.NONE;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CommandException("CLUSTERDOWN The node is shutting down");
    } catch (ExecutionException e) {
      if (e.getCause() instanceof CancellationException) {
        return Part.NONE;
      }
      throw e.getCause() instanceof CommandException error ? error : SearchCalls.unexpected(e);
    }
  }

  private Reply compute(SearchRequest request, ShardView view, RequestLimits limits)
      throws IOException {
    Round round = call.round();
    if (round == null || !(request instanceof RowRequest rows)) {
      return request.runOnShard(view.index(), view.excluded(), limits);
    }
    Reply answer = round.answer(rows, view.index(), view.excluded(), limits);
    if (Round.holdsView(answer)) {
      views.hold(call.id(), rows, requestBytes.get(), view.index());
      if (part.isDone()) {
        views.release(call.id());
      }
    }
    return answer;
  }

  private Part search(SearchRequest request, ShardView view, ReplicaIndex local) {
    try (view) {
      if (part.isDone()) {
        throw new CommandException(RequestLimits.TIMEOUT);
      }
      RequestLimits limits =
          new RequestLimits(
              () -> part.isDone() ? deadlineNanos : System.nanoTime(), deadlineNanos, memory::add);
      return view.slots().isEmpty()
          ? Part.NONE
          : new Part(view.slots(), compute(request, view, limits), view.stamp());
    } catch (IOException | UncheckedIOException | InternalError e) {
      local.reportUnreadable(new IOException("a query cannot read the index: " + e, e));
      return Part.NONE;
    }
  }
}
