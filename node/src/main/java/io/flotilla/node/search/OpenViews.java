package io.flotilla.node.search;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.search.PendingParts.Callee;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/** The client's node's side of the {@link HeldViews} of one query. Not thread-safe. */
final class OpenViews implements AutoCloseable {
  /** The error if a shard's node has lost its view. */
  static final Reply.Error LOST = Reply.error("TRYAGAIN A shard's node failed during the search");

  private final SearchCalls calls;
  private final byte[][] argv;

  /** By the positions of their parts. */
  private final Map<Integer, Callee> holders = new TreeMap<>();

  OpenViews(SearchCalls calls, byte[][] argv) {
    this.calls = calls;
    this.argv = argv;
  }

  void add(int part, Callee holder) {
    holders.put(part, holder);
  }

  /** Moves the views to a new owner. */
  OpenViews transfer() {
    OpenViews next = new OpenViews(calls, argv);
    next.holders.putAll(holders);
    holders.clear();
    return next;
  }

  /**
   * Returns the content of these documents of each part, or throws {@link #LOST}.
   *
   * @param isLast whether to release the views that it reads, instead of renewing all
   */
  Map<Integer, Reply> fetch(
      Map<Integer, int[]> wanted,
      boolean isLast,
      PendingParts parts,
      Predicate<Callee> isWorthWaiting) {
    holders.forEach((part, holder) -> {
      int[] documents = wanted.getOrDefault(part, new int[0]);
      ContentCall call =
          new ContentCall(holder.id(), parts.remainingNanos(), isLast, documents, argv);
      if (documents.length > 0) {
        parts.start(holder, SearchCalls.Service.CONTENT, call.encode());
      } else if (!isLast) {
        calls.renew(holder.node(), holder.id());
      }
    });
    Map<Integer, Reply> contents = new HashMap<>();
    for (int part : wanted.keySet()) {
      Reply content = parts.await(requireNonNull(holders.get(part)), isWorthWaiting).result();
      if (content.equals(Reply.NIL)) {
        throw new CommandException(LOST);
      }
      contents.put(part, content);
      if (isLast) {
        holders.remove(part);
      }
    }
    return contents;
  }

  @Override
  public void close() {
    holders.values().forEach(holder -> calls.cancel(holder.node(), holder.id()));
    holders.clear();
  }
}
