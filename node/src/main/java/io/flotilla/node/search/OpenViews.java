package io.flotilla.node.search;

import io.flotilla.node.search.PendingParts.Callee;
import io.flotilla.search.common.DocumentAddress;
import io.flotilla.search.request.Answers;
import io.flotilla.search.request.SearchResult;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/** The {@link HeldViews} of one query, as the client's node knows them. Not thread-safe. */
final class OpenViews implements AutoCloseable {
  /** The error if a shard's node has lost its view. */
  static final Reply.Error LOST = Reply.error("TRYAGAIN A shard's node failed during the search");

  private final SearchCalls calls;

  /** By the positions of their parts. */
  private final Map<Integer, Callee> holders = new TreeMap<>();

  OpenViews(SearchCalls calls) {
    this.calls = calls;
  }

  void add(int part, Callee holder) {
    holders.put(part, holder);
  }

  /** Moves the views to a new owner. */
  OpenViews transfer() {
    OpenViews next = new OpenViews(calls);
    next.holders.putAll(holders);
    holders.clear();
    return next;
  }

  /**
   * Blocks until it has fetched a result's content, and returns its reply. Throws {@link #LOST}.
   *
   * @param isLast whether to release the views that it reads, instead of renewing all leases
   */
  Reply complete(
      SearchResult.Deferred result,
      Map<DocumentAddress, Reply> inlined,
      boolean isLast,
      Attempt attempt,
      Predicate<Callee> isWorthWaiting) {
    List<Reply> contents =
        Answers.contents(
            result.documents(), inlined, wanted -> fetch(wanted, isLast, attempt, isWorthWaiting));
    return attempt.compute(limits -> result.completion().apply(contents, limits));
  }

  private Map<Integer, Reply> fetch(
      Map<Integer, int[]> wanted,
      boolean isLast,
      Attempt attempt,
      Predicate<Callee> isWorthWaiting) {
    Map<Integer, Callee> asked = new TreeMap<>(holders);
    asked.keySet().removeIf(part -> isLast && !wanted.containsKey(part));
    PendingParts parts = new PendingParts(calls, attempt);
    asked.forEach((part, holder) -> {
      int[] documents = wanted.getOrDefault(part, new int[0]);
      ContentCall call = new ContentCall(holder.id(), attempt.remainingNanos(), isLast, documents);
      parts.start(holder, SearchCalls.Service.CONTENT, call.encode());
    });
    Map<Integer, Reply> contents = new HashMap<>();
    asked.forEach((part, holder) -> {
      Reply content = parts.await(holder, isWorthWaiting).result();
      if (content.equals(Reply.NIL)) {
        throw new CommandException(LOST);
      }
      contents.put(part, content);
      if (isLast) {
        holders.remove(part);
      }
    });
    return contents;
  }

  @Override
  public void close() {
    holders.values().forEach(holder -> calls.cancel(holder.node(), holder.id()));
    holders.clear();
  }
}
